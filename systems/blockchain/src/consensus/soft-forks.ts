/**
 * From which height on each soft fork applies. All networks have them from their first block, so that nobody needs to
 * think of older rules; only tests of an activation set a later height.
 */
import { consensusFlags, scriptFlag } from "../script/flags.ts";

export const SOFT_FORKS = ["bip34", "dersig", "cltv", "csv", "segwit"] as const;
export type SoftFork = (typeof SOFT_FORKS)[number];

/** A fork that is not listed applies from the first block on. */
export type SoftForkHeights = Readonly<Partial<Record<SoftFork, number>>>;

export const isActiveAt = (heights: SoftForkHeights | undefined, fork: SoftFork, height: number): boolean =>
  height >= (heights?.[fork] ?? 0);

const FLAGS: Readonly<Partial<Record<SoftFork, number>>> = {
  dersig: scriptFlag.DERSIG,
  cltv: scriptFlag.CHECKLOCKTIMEVERIFY,
  csv: scriptFlag.CHECKSEQUENCEVERIFY,
  // Scripts with witnesses are checked at every height, as in Bitcoin Core. This fork also brought BIP 147.
  segwit: scriptFlag.NULLDUMMY,
};

/** The rules for scripts in a block of this height. */
export function scriptFlagsAt(heights: SoftForkHeights | undefined, height: number): number {
  if (heights === undefined) return consensusFlags;
  const missing = SOFT_FORKS.filter((fork) => !isActiveAt(heights, fork, height));
  return missing.reduce((flags, fork) => flags & ~(FLAGS[fork] ?? 0), consensusFlags);
}
