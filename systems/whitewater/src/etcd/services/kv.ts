/** etcd's gRPC service for reading and writing keys (etcdserverpb.KV). */
import { cpuPressure } from "@coracle/base/cpu-pressure";
import {
  compactionRequest,
  compactionResponse,
  deleteRangeRequest,
  deleteRangeResponse,
  putRequest,
  putResponse,
  rangeRequest,
  rangeResponse,
  txnRequest,
  txnResponse,
} from "../../proto/kv.ts";
import type { EtcdContext } from "../context.ts";
import { type CallContext, type Service, service, unary, unaryLarge } from "../grpc.ts";
import { rangeStream } from "./range-stream.ts";
import { encodeDeletion, encodeRange, encodeTxn } from "./responses.ts";

export const kvMethods = (context: EtcdContext): Service => {
  const { kv, header, hasLeader } = context;
  // A signal drops the work of a client that has left. It is too dear for calls that won't wait, or have little to save.
  const signalOf = (call: CallContext, mayBeLarge = false): AbortSignal | undefined =>
    !hasLeader() || (mayBeLarge && cpuPressure.isStarved) ? call.signal() : undefined;
  return service("etcdserverpb.KV", {
    Range: unaryLarge(rangeRequest, rangeResponse, async (request, encoded, call) =>
      encodeRange(context, await kv.range(request, signalOf(call, request.rangeEnd.length > 0), encoded)),
    ),
    RangeStream: rangeStream(context),
    Put: unary(putRequest, putResponse, async (request, encoded, call) => {
      const { prevKv, header: storeHeader } = await kv.put(request, signalOf(call), encoded);
      return { header: header(storeHeader.revision), prevKv };
    }),
    DeleteRange: unaryLarge(deleteRangeRequest, deleteRangeResponse, async (request, encoded, call) =>
      encodeDeletion(context, await kv.deleteRange(request, signalOf(call), encoded)),
    ),
    Txn: unaryLarge(txnRequest, txnResponse, async (request, encoded, call) =>
      encodeTxn(context, await kv.txn(request, signalOf(call), encoded)),
    ),
    Compact: unary(compactionRequest, compactionResponse, async ({ revision, physical }) => {
      const storeHeader = await kv.compact(revision);
      if (physical) await kv.waitForReclaim();
      return { header: header(storeHeader.revision) };
    }),
  });
};
