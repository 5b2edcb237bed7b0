/** Decides which of a client's pipelined calls are executed together (connection.ts). */
import { hasFlag } from "./command.ts";
import { type Call, mayBlock } from "./session/call.ts";
import type { MixedPipeline } from "./session/mixed-pipeline.ts";
import type { Session } from "./session/session.ts";

const MAX_GROUP_CALLS = 1024;
/** A group also ends once its ACL checks have cost this many steps of work (about a microsecond each). */
export const MAX_GROUP_ACL_STEPS = 5000;

export interface CallGroup {
  kind: Call["kind"];
  readonly calls: Call[];
  /** Set if the calls are of several kinds, or scripts (mixed-groups.ts). */
  readonly pipeline?: MixedPipeline;
}

export const maxGroupCalls = ({ server }: Session): number =>
  Math.min(MAX_GROUP_CALLS, server.backend.store.maxOperations);

/**
 * Collects the next calls of one kind. A session command has a group of its own, since it may change how later
 * requests are understood. Only the calls of one blocking command share a group, and with it a log entry.
 *
 * If `next` is given a name, it must leave a request for any other command unchecked: the client may be blocked for
 * long before that one runs. A call that does not fit is pushed onto `deferred`.
 */
export function collectGroup(
  session: Session,
  next: (name?: string) => Call | undefined,
  deferred: Call[],
): CallGroup | undefined {
  const { client, server } = session;
  const maxCalls = maxGroupCalls(session);
  let group: CallGroup | undefined;
  let blockingName: string | undefined;
  let onlyName: string | undefined;
  client.checkSteps = 0;
  while (group === undefined || (group.calls.length < maxCalls && client.checkSteps < MAX_GROUP_ACL_STEPS)) {
    const call = next(onlyName);
    if (!call) break;
    const isAlone = needsOwnGroup(call);
    const name = call.kind === "session" && mayBlock(call) ? call.name : undefined;
    const isOtherKind = call.kind !== group?.kind && call.kind !== "reply" && group?.kind !== "reply";
    if (group && (isAlone || isOtherKind || name !== blockingName)) {
      deferred.push(call);
      break;
    }
    blockingName = name;
    // A write that a full store accepts may make room for the next command.
    onlyName = call.kind === "write" && server.eviction.isFull ? call.name : name;
    group ??= { kind: call.kind, calls: [] };
    if (group.kind === "reply") group.kind = call.kind;
    group.calls.push(call);
    // CLIENT CACHING applies to one command only, and MONITOR shows a whole group before it runs.
    if (isAlone || (call.kind === "session" && (client.tracking?.isCachingSet || server.monitors.isOn))) break;
  }
  return group;
}

const needsOwnGroup = (call: Call): boolean =>
  call.kind === "session" ? !mayBlock(call) : call.kind === "read" && !hasFlag(call.command, "fast");
