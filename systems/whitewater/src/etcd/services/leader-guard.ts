/** Implements etcd's `WithRequireLeader`: ends a stream if the member has no leader, instead of leaving it silent. */
import { refuse } from "../../refusals.ts";
import type { EtcdContext } from "../context.ts";
import { refuseCall, type Streaming } from "../grpc.ts";
import type { CallHandler, ServerCall } from "../http2/call.ts";

/** The metadata with which etcd's clients ask for this. */
const METADATA = "hasleader";

export const requiringLeader = (context: EtcdContext, streaming: Streaming): Streaming => ({
  ...streaming,
  open(call) {
    const handler = streaming.open(call);
    return call.headers.get(METADATA) === "true" ? guard(context, call, handler) : handler;
  },
});

function guard({ raft, leaderlessMs, onFault }: EtcdContext, call: ServerCall, handler: CallHandler): CallHandler {
  let timer: NodeJS.Timeout | undefined;
  const unsubscribe = raft.subscribe(({ leader }) => {
    if (leader !== undefined) {
      clearTimeout(timer);
      timer = undefined;
    } else timer ??= setTimeout(() => refuseCall(call, refuse("no-leader"), onFault), leaderlessMs);
  });
  return {
    message: (body) => handler.message(body),
    ended: () => handler.ended(),
    drained: () => handler.drained?.(),
    closed() {
      clearTimeout(timer);
      unsubscribe();
      handler.closed();
    },
  };
}
