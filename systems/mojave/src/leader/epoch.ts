/**
 * The epoch of a block's leader, stored in the block's `extraData`. The seal covers it, so nobody can forge it. In a
 * valid chain the epoch never decreases, so a former leader can't continue it.
 */
import { type Bytes, fromInteger, type Header, toInteger } from "@coracle/evm";

const MAX_BYTES = 6;

/** The `extraData` for a new block. */
export const epochData = (epoch: number): Bytes => fromInteger(BigInt(epoch));

/** 0 for blocks that name no epoch, such as genesis, whose `extraData` may be anything. */
export const epochOf = ({ number, extraData }: Pick<Header, "number" | "extraData">): number =>
  number > 0n && extraData.length <= MAX_BYTES ? Number(toInteger(extraData)) : 0;
