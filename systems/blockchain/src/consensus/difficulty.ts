/**
 * Determines the target that a block must have.
 *
 * On regtest it never changes. On devnet it follows the hash rate from block to block: a block that came too fast
 * raises the difficulty a little, and one that came too slowly lowers it. This is like ASERT, with two differences:
 *
 * - Time is measured by the median of eleven blocks, which never decreases. So no single clock can change it much,
 *   and setting a time back gains nothing.
 * - ASERT counts from its start. A network that was switched off overnight would then produce all missed blocks at
 *   once. Here each step counts separately, and at most `maxStepSeconds`, so after a pause blocks come at their
 *   normal rate.
 *
 * The median lags six blocks behind. A half-life of 20 blocks is slow enough to avoid swings: see the simulation in the
 * tests.
 */
import type { Network } from "./params.ts";
import { bitsOf, targetOf } from "./target.ts";

/** A header with its ancestors. */
export interface ChainNode {
  readonly height: number;
  readonly time: number;
  readonly bits: number;
  /** Undefined for genesis only. */
  readonly parent: ChainNode | undefined;
  /** Finds an ancestor (or the node itself) faster than by following `parent`. Optional. */
  ancestor?(height: number): ChainNode | undefined;
}

const MEDIAN_SPAN = 11;

/** The median time of a header and its ten ancestors. The time of a child must be later (BIP 113). */
export function medianTimePast(node: ChainNode): number {
  const times: number[] = [];
  for (let at: ChainNode | undefined = node; at !== undefined && times.length < MEDIAN_SPAN; at = at.parent) {
    times.push(at.time);
  }
  times.sort((a, b) => a - b);
  return times[times.length >> 1] as number;
}

/** The compact target of the child of `parent`. */
export function nextBits(network: Network, parent: ChainNode): number {
  const { difficulty, powLimitBits } = network;
  if (difficulty.kind === "fixed") return powLimitBits;
  // The second block would count the long time since genesis. It needs no calculation: the first already has the
  // easiest target.
  const grandparent = parent.parent;
  if (grandparent === undefined) return powLimitBits;
  const seconds = Math.min(medianTimePast(parent) - medianTimePast(grandparent), difficulty.maxStepSeconds);
  const halfLives =
    (seconds - network.targetSpacingSeconds) / (network.targetSpacingSeconds * difficulty.halfLifeBlocks);
  return scaled(parent.bits, halfLives, powLimitBits);
}

const FRACTION_BITS = 32n;

/** Multiplies a target by two to the power of `exponent`, but never makes it easier than `limitBits`. */
function scaled(bits: number, exponent: number, limitBits: number): number {
  const limit = targetOf(limitBits) as bigint;
  const factor = BigInt(Math.round(2 ** exponent * 2 ** Number(FRACTION_BITS)));
  const target = ((targetOf(bits) as bigint) * factor) >> FRACTION_BITS;
  return target >= limit ? limitBits : bitsOf(target > 0n ? target : 1n);
}
