/** Encodes responses with key-value pairs (rows): small ones at once, large ones in chunks while they are sent. */
import { rowsOf } from "../../kv/rows.ts";
import type { KeyValue } from "../../kv/types.ts";
import type { LazyDraft } from "../../proto/chunked.ts";
import { deleteRangeResponse, type ResponseOp, rangeResponse, txnResponse } from "../../proto/kv.ts";
import { encodeRows, valueBytesOf } from "../../proto/rows.ts";
import type { DeleteRangeResult, OpResult, RangeResult, TxnResult } from "../../store/results.ts";
import type { EtcdContext } from "../context.ts";
import { LargeResponse, MAX_SMALL_BYTES, MAX_SMALL_ROWS } from "../large-response.ts";

type Context = Pick<EtcdContext, "kv" | "header">;

/** For more rows, `encodeRows` is faster, although its result is copied once more. */
const FEW_ROWS = 8;
const KVS_FIELD = 2;

export function encodeRange({ kv, header }: Context, result: RangeResult): Buffer | LargeResponse {
  const { kvs, more, count } = result;
  const head = { header: header(result.header.revision), more, count };
  const size = new ResponseSize().addRange(result);
  if (size.isLarge) return LargeResponse.of(rangeResponse, [{ ...head, kvs: rowsOf(result) }], kv, size.rows);
  if (kvs.length <= FEW_ROWS) return rangeResponse.encode({ ...head, kvs });
  return Buffer.concat([rangeResponse.encode(head), encodeRows(KVS_FIELD, kvs)]);
}

export function encodeDeletion({ kv, header }: Context, { header: storeHeader, deleted, prevKvs }: DeleteRangeResult) {
  const draft = { header: header(storeHeader.revision), deleted, prevKvs };
  const size = new ResponseSize().add(prevKvs);
  return size.isLarge
    ? LargeResponse.of(deleteRangeResponse, [draft], kv, size.rows)
    : deleteRangeResponse.encode(draft);
}

export function encodeTxn(
  { kv, header }: Context,
  { header: storeHeader, succeeded, responses }: TxnResult,
): Buffer | LargeResponse {
  const head = { header: header(storeHeader.revision), succeeded };
  const size = new ResponseSize().addOps(responses);
  if (!size.isLarge) return txnResponse.encode({ ...head, responses });
  return LargeResponse.of(txnResponse, [{ ...head, responses: responses.map(lazyOp) }], kv, size.rows);
}

function lazyOp(op: OpResult): LazyDraft<ResponseOp> {
  const { responseRange: range, responseTxn: txn } = op;
  if (range !== undefined) return { responseRange: { ...range, kvs: rowsOf(range) } };
  return txn === undefined ? op : { responseTxn: { ...txn, responses: txn.responses.map(lazyOp) } };
}

/** Adds up an answer's rows, and their bytes until it is known to be large. */
class ResponseSize {
  rows = 0;
  #bytes = 0;

  get isLarge(): boolean {
    return this.rows > MAX_SMALL_ROWS || this.#bytes > MAX_SMALL_BYTES;
  }

  add(rows: readonly KeyValue[]): this {
    this.rows += rows.length;
    if (!this.isLarge) for (const row of rows) this.#bytes += row.key.length + valueBytesOf(row);
    return this;
  }

  addRange({ kvs, mustOmitValues }: RangeResult): this {
    if (mustOmitValues === true) this.#bytes = Number.POSITIVE_INFINITY;
    return this.add(kvs);
  }

  addOps(ops: readonly OpResult[]): this {
    this.rows += ops.length;
    for (const { responseRange, responsePut, responseDeleteRange, responseTxn } of ops) {
      if (responseRange !== undefined) this.addRange(responseRange);
      if (responsePut?.prevKv !== undefined) this.add([responsePut.prevKv]);
      if (responseDeleteRange !== undefined) this.add(responseDeleteRange.prevKvs);
      if (responseTxn !== undefined) this.addOps(responseTxn.responses);
    }
    return this;
  }
}
