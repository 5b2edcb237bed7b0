/**
 * @format blockchain: `confirmed-words.json`, beside the wallets
 * Remembers for which wallets the user has confirmed a backup of the recovery phrase. If the file is lost, the web UI
 * just asks again.
 * @since preview 2: the file, which older releases ignore.
 */
import { dirname, join, resolve } from "node:path";
import { createSerialQueue } from "@coracle/base/async";
import { readText } from "@coracle/base/text";
import { replaceFile } from "../wallet/file/durable.ts";

export interface ConfirmedMnemonics {
  /** `fingerprint` is that of the wallet's master key, so it identifies the mnemonic. */
  has(fingerprint: string): boolean;
  /** Resolves once it is on disk. */
  add(fingerprint: string): Promise<void>;
}

/** The maximum number of wallets to remember. The oldest are dropped first. */
const MAX_WALLETS = 1000;

export const confirmedMnemonicsPath = (walletFile: string): string =>
  join(dirname(resolve(walletFile)), "confirmed-words.json");

/** A missing or damaged file counts as empty. */
export async function openConfirmedMnemonics(path: string): Promise<ConfirmedMnemonics> {
  const known = new Set(await readText(path).then(fingerprintsIn, () => []));
  const enqueue = createSerialQueue();
  return {
    has: (fingerprint) => known.has(fingerprint),
    add: (fingerprint) => {
      known.add(fingerprint);
      const content = JSON.stringify({ format: 1, wallets: [...known].slice(-MAX_WALLETS) });
      return enqueue(() => replaceFile(path, `${content}\n`));
    },
  };
}

function fingerprintsIn(text: string): readonly string[] {
  try {
    const { format, wallets } = JSON.parse(text) as { readonly format?: unknown; readonly wallets?: unknown };
    return format === 1 && Array.isArray(wallets) ? wallets.filter((each) => typeof each === "string") : [];
  } catch {
    return [];
  }
}
