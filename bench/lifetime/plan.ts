/** Chooses the order of a run's operations, and which of them are interrupted. Pure. */
import type { Random } from "@coracle/sim";

/** Each round has every operation once. In any three rounds in a row, each one is interrupted once. */
export function planRounds<T>(operations: readonly T[], rounds: number, random: Random) {
  return Array.from({ length: rounds }, (_, round) =>
    operations
      .map((operation, at) => ({ operation, isInterrupted: (at + round) % 3 === 0, rank: random.next() }))
      .sort((a, b) => a.rank - b.rank),
  ).flat();
}
