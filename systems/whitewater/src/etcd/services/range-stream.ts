/**
 * KV.RangeStream, with which clients of etcd 3.7 read long ranges, and Kubernetes 1.37 its lists. All parts are of one
 * revision.
 */

import type { Kv } from "../../kv/types.ts";
import { type RangeRequest, rangeRequest, rangeStreamResponse } from "../../proto/kv.ts";
import { refuse } from "../../refusals.ts";
import type { EtcdContext } from "../context.ts";
import type { Streaming } from "../grpc.ts";
import { serverStream } from "./server-stream.ts";

export const rangeStream = ({ kv, header, onFault }: EtcdContext): Streaming =>
  serverStream(rangeRequest, rangeStreamResponse, onFault, (request, signal) => parts(kv, header, request, signal));

async function* parts(
  kv: Kv,
  header: EtcdContext["header"],
  request: RangeRequest,
  signal: AbortSignal,
): AsyncGenerator<Buffer, void, void> {
  refuseSortAndFilters(request);
  if (request.countOnly) {
    const { count, header: storeHeader } = await kv.range(request, signal);
    yield rangeStreamResponse.encode({ rangeResponse: { header: header(storeHeader.revision), count } });
    return;
  }
  let part = await kv.rangePart(request, signal);
  const { revision } = part.header;
  for (let sent = part.kvs.length; ; sent += part.kvs.length) {
    const { kvs, more } = part;
    const restRequest = {
      ...request,
      key: `${kvs.at(-1)?.key ?? request.key}\0`,
      revision: request.revision > 0 ? request.revision : revision,
      limit: request.limit - sent,
      serializable: true,
    };
    if (!more || sent === request.limit) {
      const unsentCount = more ? (await kv.range({ ...restRequest, limit: 0, countOnly: true }, signal)).count : 0;
      const last = { header: header(revision), kvs, more, count: sent + unsentCount };
      yield rangeStreamResponse.encode({ rangeResponse: last });
      return;
    }
    yield rangeStreamResponse.encode({ rangeResponse: { kvs } });
    part = await kv.rangePart(restRequest, signal);
  }
}

/** As in etcd, a streamed range supports neither sorting nor revision filters. */
function refuseSortAndFilters(request: RangeRequest): void {
  const { sortOrder, sortTarget, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  const isInOrder = sortOrder === 0 || (sortOrder === 1 && sortTarget === 0);
  if (!isInOrder) throw refuse("stream-sorted");
  if (minModRevision !== 0 || maxModRevision !== 0 || minCreateRevision !== 0 || maxCreateRevision !== 0)
    throw refuse("stream-filtered");
}
