/** The parts of etcd's transactions and watches that several workloads use. */
import { DrillError } from "../../errors.ts";
import type { EtcdChannel } from "../etcd.ts";
import type { Compare, Event, KeyRange, KeyValue, RequestOp, Response } from "../etcd-messages.ts";
import { NO_LEASE } from "../etcd-messages.ts";

export const get = (key: string): RequestOp => ({ range: { key } });
export const put = (key: string, value: string, lease = NO_LEASE): RequestOp => ({ put: { key, value, lease } });
/** Revision 0 stands for a key that does not exist. */
export const isUnchanged = (key: string, modRevision: number): Compare => ({
  key,
  target: "MOD",
  result: "equal",
  modRevision,
});

/** All keys that begin with `prefix`. */
export const rangeOf = (prefix: string): Required<KeyRange> => ({
  key: prefix,
  rangeEnd: prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1),
});

export const revisionOf = ({ header }: Response<"KV/Compact">): number => header?.revision ?? 0;

export const COMPACTED = "the revision is compacted";

/** Throws if the reply ends the watch. */
export function eventsIn(reply: Response<"Watch/Watch">): readonly Event[] {
  if (reply.compactRevision > 0) throw new DrillError("not-settled", COMPACTED);
  if (reply.canceled) throw new DrillError("not-settled", `the watch was canceled: ${reply.cancelReason}`);
  return reply.events;
}

/**
 * Rejects with `impossible` if the member's version of etcd has this bug, which is mended in 3.4.36 and 3.5.18. Every
 * drill of such a version would end with it, before any fault.
 */
export async function requireMended(etcd: EtcdChannel, issue: number): Promise<void> {
  const { version } = await etcd.call("Maintenance/Status", {});
  const [major, minor = 0, patch = 0] = version.split(".").map((part) => Number.parseInt(part, 10));
  if (major === 3 && (minor < 4 || (minor === 4 && patch < 36) || (minor === 5 && patch < 18)))
    throw new DrillError("impossible", `etcd ${version} may have the known bug etcd-io/etcd#${issue}`);
}

interface TxnResult {
  readonly hasSucceeded: boolean;
  readonly revision: number;
  readonly term: number;
  /** For each request: the pair that it has read, if any. */
  readonly pairs: readonly (KeyValue | undefined)[];
}

export async function txn(
  etcd: EtcdChannel,
  success: readonly RequestOp[],
  compare: readonly Compare[] = [],
): Promise<TxnResult> {
  const reply = await etcd.call("KV/Txn", { compare, success });
  return {
    hasSucceeded: reply.succeeded,
    revision: revisionOf(reply),
    term: reply.header?.raftTerm ?? 0,
    pairs: reply.responses.map(({ range }) => range?.kvs[0]),
  };
}
