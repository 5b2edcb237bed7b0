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
import { type Method, unary, unaryLarge } from "../grpc.ts";
import { rangeStream } from "./range-stream.ts";
import { encodeDeletion, encodeRange, encodeTxn } from "./responses.ts";

export const kvMethods = (context: EtcdContext): readonly (readonly [string, Method])[] => {
  const { kv, header } = context;
  return [
    [
      "/etcdserverpb.KV/Range",
      unaryLarge(rangeRequest, rangeResponse, async (request, encoded) =>
        encodeRange(context, await kv.range(request, undefined, encoded)),
      ),
    ],
    ["/etcdserverpb.KV/RangeStream", rangeStream(context)],
    [
      "/etcdserverpb.KV/Put",
      unary(putRequest, putResponse, async (request, encoded) => {
        const { prevKv, header: at } = await kv.put(request, undefined, encoded);
        return { header: header(at.revision), prevKv };
      }),
    ],
    [
      "/etcdserverpb.KV/DeleteRange",
      unaryLarge(deleteRangeRequest, deleteRangeResponse, async (request, encoded) =>
        encodeDeletion(context, await kv.deleteRange(request, undefined, encoded)),
      ),
    ],
    [
      "/etcdserverpb.KV/Txn",
      unaryLarge(txnRequest, txnResponse, async (request, encoded) =>
        encodeTxn(context, await kv.txn(request, undefined, encoded)),
      ),
    ],
    [
      "/etcdserverpb.KV/Compact",
      unary(compactionRequest, compactionResponse, async ({ revision }) => {
        const at = await kv.compact(revision);
        return { header: header(at.revision) };
      }),
    ],
  ];
};
