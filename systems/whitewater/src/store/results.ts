/** What the store answers to reads and writes. */
import type { KeyValue } from "../proto/kv.ts";

/** Every answer contains the store's revision at which it was given. */
export interface Header {
  readonly revision: number;
}

export interface RangeResult {
  readonly header: Header;
  readonly kvs: readonly KeyValue[];
  /** Whether the range contains more than `limit` allowed. */
  readonly more: boolean;
  /** Number of keys in the range, whatever the limit. */
  readonly count: number;
  /** Set for a large keys-only result: to save a copy, `kvs` still have their values, which must not be sent. */
  readonly mustOmitValues?: boolean;
}

export interface PutResult {
  readonly header: Header;
  readonly prevKv?: KeyValue | undefined;
}

export interface DeleteRangeResult {
  readonly header: Header;
  readonly deleted: number;
  readonly prevKvs: readonly KeyValue[];
}

/** There is one result per operation, in order. The field that is set tells which kind of operation it was. */
export interface OpResult {
  readonly responseRange?: RangeResult;
  readonly responsePut?: PutResult;
  readonly responseDeleteRange?: DeleteRangeResult;
  readonly responseTxn?: TxnResult;
}

export interface TxnResult {
  readonly header: Header;
  readonly succeeded: boolean;
  readonly responses: readonly OpResult[];
}

export interface Alarm {
  readonly memberId: bigint;
  /** 1: no space; 2: corrupt. */
  readonly alarm: number;
}
