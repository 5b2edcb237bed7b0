/**
 * What the witness in the cluster records of a node: the chain, which all nodes share, and the node's own wallets.
 *
 * @format blockchain: `missing-blocks.json`, `missing-wallets.json` and `restored-at`
 * While a node lacks blocks, it saves the witness's record in `missing-blocks.json`, in the data folder. For missing
 * wallets, it uses `wallets.dat.lock/missing-wallets.json`. In both folders, `restored-at` contains the time of the
 * last restore.
 * @since 0.3.0: the files, which older releases ignore.
 */
import { createHash } from "node:crypto";
import { existsSync, readFileSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { replaceFile } from "@coracle/base/files";
import type { WitnessedData } from "@coracle/pod";
import type { Chain } from "../chain/types.ts";
import type { WalletRecord } from "../wallet/file/document.ts";
import { decodeWallets } from "../wallet/file/format.ts";

const RESTORED_FILE = "restored-at";
/** In `notesDirOf`, while the node knows that it lacks wallets. */
export const MISSING_WALLETS_FILE = "missing-wallets.json";

/** The folder of the wallet file's lock. It is on the wallets' volume, and in no backup. */
export const notesDirOf = (walletFile: string): string => `${resolve(walletFile)}.lock`;

/** Tells the next start that the data has gone back on purpose. */
export const noteRestore = (dir: string): Promise<void> =>
  replaceFile(join(dir, RESTORED_FILE), `${new Date().toISOString()}\n`);

function restoredAtMsIn(dir: string): number | undefined {
  const file = join(dir, RESTORED_FILE);
  return (existsSync(file) && Date.parse(readFileSync(file, "utf8").trim())) || undefined;
}

/** A reorg that replaces more blocks than this counts as another chain. */
export const REORG_DEPTH = 6;

/**
 * A node that serves follows the branch with most work, and the record follows it. One that starts must have the recorded
 * branch, or its peer's blocks: a longer one from old volumes would otherwise take the place of blocks that nobody has.
 */
export function witnessedChain(
  dir: string,
  openChain: () => Pick<Chain, "network" | "tip" | "at" | "makeDurable"> | undefined,
): WitnessedData {
  const restoredAtMs = restoredAtMsIn(dir);
  return {
    record: "store",
    mayGoBack: true,
    lossFile: join(dir, "missing-blocks.json"),
    read() {
      const chain = openChain();
      const hashAt = (height: number) => chain?.at(Math.max(0, height - REORG_DEPTH))?.hash.toString("hex");
      return chain && { store: chain.network.name, position: chain.tip.height, hashAt, restoredAtMs };
    },
    async settle(height) {
      await openChain()?.makeDurable();
      return height;
    },
  };
}

/** Call this before the node opens its wallets. `isOpen` says whether it has. */
export function witnessedWallets(pod: string, walletFile: string, isOpen: () => boolean): WitnessedData {
  const dir = notesDirOf(walletFile);
  const facts = { store: "wallets", position: 0, isEmpty: !existsSync(dir), restoredAtMs: restoredAtMsIn(dir) };
  let last = { version: "", wallets: [] as readonly WalletRecord[], holds: [] as readonly string[] };
  let released: readonly string[] = [];
  return {
    record: `keys.${pod}`,
    isOnlyCopy: true,
    lossFile: join(dir, MISSING_WALLETS_FILE),
    read() {
      if (!isOpen()) return undefined;
      try {
        const info = statSync(walletFile, { throwIfNoEntry: false });
        const version = info ? `${info.ino}/${info.mtimeMs}/${info.size}` : "";
        if (version !== last.version) {
          const { wallets } = info ? decodeWallets(readFileSync(walletFile, "utf8")) : { wallets: [] };
          const holds = namesOf(wallets);
          released = [...released, ...revocableNames(last.wallets, wallets)].filter((name) => !holds.includes(name));
          last = { version, wallets, holds };
        }
        return { ...facts, holds: last.holds, released };
      } catch {
        // The scrubber reports the damage, and writes the file anew.
        return undefined;
      }
    },
  };
}

/**
 * Names the wallets by their public keys, since a node that finds no `default` makes another. Whoever
 * may read the ConfigMap learns nothing from a hash.
 */
function namesOf(wallets: readonly WalletRecord[]): readonly string[] {
  return wallets
    .flatMap(({ accounts, descriptors }) => accounts?.["84"] ?? descriptors?.[0]?.descriptor ?? [])
    .map((key) => `wallet ${createHash("sha256").update(key).digest("hex").slice(0, 8)}`);
}

/** A blank wallet is named by its first descriptor. An import that fails takes that back, and leaves the wallet. */
const revocableNames = (before: readonly WalletRecord[], now: readonly WalletRecord[]): readonly string[] =>
  namesOf(before.filter(({ name, accounts }) => !accounts && now.some((each) => each.name === name && !each.accounts)));
