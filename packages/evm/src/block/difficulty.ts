/** The difficulty adjustment of proof-of-work blocks. */
import { areEqual } from "../bytes/bytes.ts";
import type { ChainRules } from "../forks/rules.ts";
import { ommersHashOf } from "./block.ts";
import type { Header } from "./header.ts";

const MIN_DIFFICULTY = 131_072n;
/** The difficulty bomb doubles every 100,000 blocks. */
const BOMB_PERIOD = 100_000n;
const emptyOmmersHash = ommersHashOf([]);

const max = (a: bigint, b: bigint): bigint => (a > b ? a : b);

/**
 * Returns the required difficulty of the mined block after `parent`. It rises or falls in steps of 1/2048 of the
 * parent's, depending on how fast blocks come. The difficulty bomb, which was meant to end mining, is added to it
 * (EIP-2, EIP-100 and the EIPs that delayed the bomb). Proof-of-stake blocks have no difficulty.
 */
export function nextDifficulty(parent: Header, timestamp: bigint, rules: ChainRules): bigint {
  const step = parent.difficulty / 2048n;
  const adjusted = max(parent.difficulty + step * steps(parent, timestamp - parent.timestamp, rules), MIN_DIFFICULTY);
  const period = max(parent.number + 1n - BigInt(rules.bombDelay), 0n) / BOMB_PERIOD;
  return period > 1n ? adjusted + 2n ** (period - 2n) : adjusted;
}

function steps(parent: Header, seconds: bigint, rules: ChainRules): bigint {
  if (!rules.isHomestead) return seconds < 13n ? 1n : -1n;
  if (!rules.isByzantium) return max(1n - seconds / 10n, -99n);
  // If the parent has ommers, blocks are found faster than the chain's timestamps show.
  const from = areEqual(parent.ommersHash, emptyOmmersHash) ? 1n : 2n;
  return max(from - seconds / 9n, -99n);
}
