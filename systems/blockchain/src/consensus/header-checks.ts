/** Checks whether a header may follow another. */
import { type BlockHeader, blockHash } from "../primitives/block.ts";
import { type ChainNode, medianTimePast, nextBits } from "./difficulty.ts";
import type { Network } from "./params.ts";
import { type Rejection, rejection } from "./rejection.ts";
import { isActiveAt } from "./soft-forks.ts";
import { meetsTarget } from "./target.ts";

/** The lowest version from a soft fork on. A lower one means that the miner did not support it. */
const MIN_VERSIONS = [
  ["cltv", 4],
  ["dersig", 3],
  ["bip34", 2],
] as const;

const lowestVersion = ({ softForks }: Network, height: number): number =>
  MIN_VERSIONS.find(([fork]) => isActiveAt(softForks, fork, height))?.[1] ?? Number.NEGATIVE_INFINITY;

/**
 * Checks that the header has the proof of work that it claims. This needs no other data, so a flood of headers costs
 * its sender that work.
 */
export const checkWork = (network: Network, header: BlockHeader): Rejection | undefined =>
  meetsTarget(blockHash(header), header.bits, network.powLimitBits)
    ? undefined
    : rejection("high-hash", "proof of work failed", "header");

/** Checks target, time and version of a header whose parent is `parent`. `nowSeconds` is this node's clock. */
export function checkHeaderOn(
  network: Network,
  header: BlockHeader,
  parent: ChainNode,
  nowSeconds: number,
): Rejection | undefined {
  if (header.bits !== nextBits(network, parent)) return rejection("bad-diffbits", "incorrect proof of work", "header");
  if (header.time <= medianTimePast(parent)) {
    return rejection("time-too-old", "the time is not above the median of the eleven blocks before", "header");
  }
  if (header.time > nowSeconds + network.maxFutureSeconds) {
    return rejection("time-too-new", `the time is ${header.time - nowSeconds} s ahead of this node's clock`, "future");
  }
  if (header.version < lowestVersion(network, parent.height + 1)) {
    const version = (header.version >>> 0).toString(16).padStart(8, "0");
    return rejection(`bad-version(0x${version})`, "outdated version", "header");
  }
  return undefined;
}

export const checkHeader = (
  network: Network,
  header: BlockHeader,
  parent: ChainNode,
  nowSeconds: number,
): Rejection | undefined => checkWork(network, header) ?? checkHeaderOn(network, header, parent, nowSeconds);
