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
import { type Method, unary, unaryLong } from "../grpc.ts";
import { deletionAnswer, rangeAnswer, txnAnswer } from "./answers.ts";
import { rangeStream } from "./range-stream.ts";

export const kvMethods = (context: EtcdContext): readonly (readonly [string, Method])[] => {
  const { kv, header } = context;
  return [
    [
      "/etcdserverpb.KV/Range",
      unaryLong(rangeRequest, rangeResponse, async (request, encoded) =>
        rangeAnswer(context, await kv.range(request, undefined, encoded)),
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
      unaryLong(deleteRangeRequest, deleteRangeResponse, async (request, encoded) =>
        deletionAnswer(context, await kv.deleteRange(request, undefined, encoded)),
      ),
    ],
    [
      "/etcdserverpb.KV/Txn",
      unaryLong(txnRequest, txnResponse, async (request, encoded) =>
        txnAnswer(context, await kv.txn(request, undefined, encoded)),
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
