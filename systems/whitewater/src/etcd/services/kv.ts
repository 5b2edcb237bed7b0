/** etcd's gRPC service for reading and writing keys (etcdserverpb.KV). */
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
import { type Service, service, unary, unaryLarge } from "../grpc.ts";
import { rangeStream } from "./range-stream.ts";
import { encodeDeletion, encodeRange, encodeTxn } from "./responses.ts";

export const kvMethods = (context: EtcdContext): Service => {
  const { kv, header } = context;
  return service("etcdserverpb.KV", {
    Range: unaryLarge(rangeRequest, rangeResponse, async (request, encoded) =>
      encodeRange(context, await kv.range(request, undefined, encoded)),
    ),
    RangeStream: rangeStream(context),
    Put: unary(putRequest, putResponse, async (request, encoded) => {
      const { prevKv, header: storeHeader } = await kv.put(request, undefined, encoded);
      return { header: header(storeHeader.revision), prevKv };
    }),
    DeleteRange: unaryLarge(deleteRangeRequest, deleteRangeResponse, async (request, encoded) =>
      encodeDeletion(context, await kv.deleteRange(request, undefined, encoded)),
    ),
    Txn: unaryLarge(txnRequest, txnResponse, async (request, encoded) =>
      encodeTxn(context, await kv.txn(request, undefined, encoded)),
    ),
    Compact: unary(compactionRequest, compactionResponse, async ({ revision, physical }) => {
      const storeHeader = await kv.compact(revision);
      if (physical) await kv.waitForReclaim();
      return { header: header(storeHeader.revision) };
    }),
  });
};
