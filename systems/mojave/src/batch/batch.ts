/** A batch: blocks that are proven together. A commitment on Bitcoin covers one or more. */
import { areEqual, type Bytes, decodeRlp, encodeRlp, type Hash, keccak256, toInteger } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";

export interface Batch {
  /** Counted from 1 without gaps. */
  readonly number: bigint;
  /** The heights of the first and the last block. The first follows the last block of the previous batch. */
  readonly first: bigint;
  readonly last: bigint;
  /** The hash of the block before the first one. */
  readonly parentHash: Hash;
  readonly hash: Hash;
  readonly stateRoot: Hash;
}

export const encodeBatch = ({ number, first, last, parentHash, hash, stateRoot }: Batch): Bytes =>
  encodeRlp([number, first, last, parentHash, hash, stateRoot]);

/** Throws `invalid`. */
export function decodeBatch(bytes: Bytes): Batch {
  const items = decodeRlp(bytes);
  if (!Array.isArray(items) || items.length !== 6 || items.some((item) => !(item instanceof Uint8Array)))
    throw new MojaveError("invalid", "This is not a batch: it does not have six fields.");
  const [number, first, last, parentHash, hash, stateRoot] = items as [Bytes, Bytes, Bytes, Bytes, Bytes, Bytes];
  if ([parentHash, hash, stateRoot].some(({ length }) => length !== 32))
    throw new MojaveError("invalid", "This is not a batch: a hash in it does not have 32 bytes.");
  return { number: toInteger(number), first: toInteger(first), last: toInteger(last), parentHash, hash, stateRoot };
}

/** The hash that a prover signs and that goes to Bitcoin. It is unique to this batch on this chain. */
export const batchId = (batch: Batch, chainId: bigint): Hash => keccak256(encodeRlp([chainId, encodeBatch(batch)]));

export function lastBatch(records: Records): Batch | undefined {
  for (const [, value] of records.list("batch/", { isReversed: true, limit: 1 })) return decodeBatch(value);
  return undefined;
}

export function batchOf(records: Records, number: bigint): Batch | undefined {
  const found = records.get(recordNames.batch(number));
  return found && decodeBatch(found);
}

/** False for a batch of another branch, such as one that was lost when an old backup was restored. */
export function hasBatch(records: Records, { number, hash }: Batch): boolean {
  const own = batchOf(records, number);
  return own !== undefined && areEqual(own.hash, hash);
}
