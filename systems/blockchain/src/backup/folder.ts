/**
 * Reads and checks a backup's folder.
 *
 * @format blockchain: The folder of a backup
 * It contains `secret.json` and `chain`. The file `chain` begins with `coracle-chain 1`. Each node adds
 * `POD.wallets.dat` and `POD.idempotency-keys.json`, if it has these files. `contents.json` (format 1) lists the files.
 * A backup of only the keys lacks `chain` and `contents.json`.
 * @since 0.2.0: the folder. Older releases have no restore.
 */
import { createReadStream } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { BackupError } from "@coracle/backup";
import { parseCheckedJson } from "@coracle/base/integrity";
import { readText } from "@coracle/base/text";
import { type ChainStream, type ChainTip, readChain } from "../copies/chain-stream.ts";
import { blockHash, decodeBlock } from "../primitives/block.ts";
import { hashText } from "../primitives/hash.ts";
import type { WalletRecord } from "../wallet/file/document.ts";
import { decodeWallets } from "../wallet/file/format.ts";
import { areAnswersDamaged } from "../web/idempotency.ts";
import { type Passphrases, passphrasesIn } from "./passphrases.ts";
import { ANSWERS, WALLETS } from "./wallet-volumes.ts";

export const FILES = { chain: "chain", contents: "contents.json", secret: "secret.json" };

export interface SavedWallets {
  readonly pod: string;
  readonly network: string;
  readonly wallets: readonly WalletRecord[];
  readonly answers: string | undefined;
}

export interface Backup {
  readonly network: string;
  /** Undefined if only wallets are to be restored. */
  readonly tip: ChainTip | undefined;
  readonly volumes: readonly SavedWallets[];
  /** The nodes whose wallet volumes were not read. */
  readonly skipped: readonly string[];
  readonly passphrases: Passphrases;
}

/** Checks everything but the blocks. With `only`, it has just that pod's wallets. */
export async function readBackup(folder: string, only?: string): Promise<Backup> {
  const names = await readdir(folder).catch((): string[] => []);
  const hasChain = names.includes(FILES.chain) || names.includes(FILES.contents);
  const skipped = hasChain ? await checkContents(folder, names) : [];
  const tip = hasChain && only === undefined ? await withChain(folder, async (copy) => copy.tip) : undefined;
  const pods = names.flatMap((name) => /^([\w-]+-\d+)\.wallets\.dat$/.exec(name)?.[1] ?? []);
  const wanted = pods.filter((pod) => only === undefined || pod === only);
  const volumes = await Promise.all(wanted.map((pod) => readVolume(folder, pod, names)));
  const network = tip?.network ?? volumes[0]?.network;
  if (network === undefined)
    throw new BackupError(
      "missing",
      only === undefined
        ? `${folder} is not a backup of blockchain: it has neither a chain nor wallets.`
        : `${folder} has no wallets of ${only}, but of: ${pods.join(", ") || "none"}.`,
    );
  const foreign = volumes.find((volume) => volume.network !== network);
  if (foreign) throw new BackupError("damaged", `The wallets of ${foreign.pod} are not of the network ${network}.`);
  const passphrases = names.includes(FILES.secret) ? await readSecret(join(folder, FILES.secret)) : {};
  return { network, tip, volumes, skipped, passphrases };
}

/** Validates all blocks, in a temporary folder within `scratch`. `diskBytes` is what they take on a node that keeps all. */
export const checkBlocks = (
  folder: string,
  scratch: string,
  log: (line: string) => void,
): Promise<{ readonly tip: ChainTip; readonly diskBytes: number }> =>
  withChain(folder, async (copy) => {
    const { checkChain } = await import("../copies/load-chain.ts");
    log(`validating ${copy.tip.height} blocks`);
    return { tip: copy.tip, diskBytes: await checkChain(copy, scratch, log) };
  });

/** The hashes of the chain's blocks at these heights. The genesis is not in the file. */
export const hashesAt = (folder: string, heights: readonly number[]): Promise<ReadonlyMap<number, string>> =>
  withChain(folder, async ({ blocks }) => {
    const hashes = new Map<number, string>();
    let height = 0;
    for await (const bytes of blocks)
      if (heights.includes(++height)) hashes.set(height, hashText(blockHash(decodeBlock(bytes).header)));
    return hashes;
  });

export function walletsText({ volumes, skipped }: Pick<Backup, "volumes" | "skipped">): string {
  const count = volumes.reduce((sum, { wallets }) => sum + wallets.length, 0);
  const gap = skipped.length > 0 ? `, WITHOUT any on the volumes of ${skipped.join(", ")} (scaled away)` : "";
  const damaged = volumes.filter(({ answers }) => answers !== undefined && areAnswersDamaged(answers));
  const damage = damaged.length > 0 ? `, and a DAMAGED ${ANSWERS} of ${damaged.map(({ pod }) => pod).join(", ")}` : "";
  return `${count} ${count === 1 ? "wallet" : "wallets"}${gap}${damage}`;
}

async function withChain<T>(folder: string, work: (copy: ChainStream) => Promise<T>): Promise<T> {
  const input = createReadStream(join(folder, FILES.chain));
  try {
    return await work(await readChain(input));
  } finally {
    input.destroy();
  }
}

/** Resolves with the nodes that were skipped. */
async function checkContents(folder: string, names: readonly string[]): Promise<readonly string[]> {
  const path = join(folder, FILES.contents);
  const requireFile = (name: string): void => {
    if (!names.includes(name)) throw new BackupError("missing", `${folder} lacks ${name}. Use another backup.`);
  };
  requireFile(FILES.contents);
  const { format, files, skipped } = parseCheckedJson(await readText(path), path);
  if (format !== 1 || !Array.isArray(files) || !Array.isArray(skipped))
    throw new BackupError("damaged", `${path} is damaged, or was written by a later release.`);
  for (const name of files) requireFile(String(name));
  return skipped.map(String);
}

async function readVolume(folder: string, pod: string, names: readonly string[]): Promise<SavedWallets> {
  const walletFile = `${pod}.${WALLETS}`;
  const answersFile = `${pod}.${ANSWERS}`;
  // An unreadable file counts as a damaged one, which must not hold back the wallets.
  const answers = names.includes(answersFile) ? await readText(join(folder, answersFile)).catch(() => "") : undefined;
  return { pod, ...decodeWallets(await readText(join(folder, walletFile)), walletFile), answers };
}

async function readSecret(path: string): Promise<Passphrases> {
  const { data } = parseCheckedJson(await readText(path), path);
  return passphrasesIn(data ?? {});
}
