/**
 * A member's view of its replication group for the Redis Sentinel port, and the events to publish when it changes.
 * Pure.
 *
 * Members don't watch each other as Sentinels do: the Lease decides who is the primary, and a member only tells what it
 * knows of that. Like a Sentinel, it goes on naming the last primary while the next one is being chosen.
 */
import type { LogStatus, PeerDirectory } from "@coracle/lease-log";

/** A member that has not heard from a primary for this long reports none, since it may itself be partitioned. */
export const DOWN_AFTER_MS = 5000;

export interface Primary {
  readonly id: string;
  readonly epoch: number;
  /** When this member last learned of a change of the primary, or of its end. */
  readonly changedAtMs: number;
  /** False from the time it steps down until another primary is known. */
  readonly isLeading: boolean;
}

export interface GroupView {
  /** The member that has this view. */
  readonly self: string;
  /** Undefined until this member has known one. */
  readonly primary: Primary | undefined;
  /** Whether each member is ready, by id. */
  readonly members: ReadonlyMap<string, boolean>;
}

export const CHANNELS = ["+switch-master", "+slave", "+sentinel", "+sdown", "-sdown"] as const;

export type SentinelEvent =
  | { readonly channel: "+switch-master"; readonly from: string }
  | {
      readonly channel: Exclude<(typeof CHANNELS)[number], "+switch-master">;
      readonly kind: "slave" | "sentinel";
      readonly id: string;
    };

type Status = Pick<LogStatus, "id" | "primary" | "epoch">;
type Peer = ReturnType<PeerDirectory["peers"]>[number] & { readonly ready?: boolean; readonly terminating?: boolean };

export function nextView(
  before: GroupView | undefined,
  status: Status,
  peers: readonly Peer[],
  nowMs: number,
): GroupView {
  const members = new Map(peers.map(({ id, ready, terminating }) => [id, ready !== false && !terminating]));
  if (!members.has(status.id)) members.set(status.id, true);
  return { self: status.id, primary: nextPrimary(before?.primary, status, nowMs), members };
}

function nextPrimary(last: Primary | undefined, { primary: id, epoch }: Status, nowMs: number): Primary | undefined {
  if (id === undefined) return last?.isLeading ? { ...last, isLeading: false, changedAtMs: nowMs } : last;
  const isSame = last?.isLeading && last.id === id;
  return { id, epoch, isLeading: true, changedAtMs: isSame ? last.changedAtMs : nowMs };
}

/** `staleMs` is the time since the primary last confirmed this member's data. */
export const isDown = ({ changedAtMs, isLeading }: Primary, staleMs: number, nowMs: number): boolean =>
  nowMs - changedAtMs > DOWN_AFTER_MS && (!isLeading || staleMs > DOWN_AFTER_MS);

/**
 * After `+switch-master`, a Sentinel finds the new primary's replicas, and reports each with `+slave`. node-redis
 * listens only to these.
 */
export function eventsBetween(before: GroupView, after: GroupView): readonly SentinelEvent[] {
  const { primary, members, self } = after;
  if (!primary) return [];
  const isSwitch = before.primary?.id !== primary.id;
  const events: SentinelEvent[] = [];
  if (isSwitch) events.push({ channel: "+switch-master", from: before.primary?.id ?? primary.id });
  // A former primary may have left already.
  for (const id of new Set([...members.keys(), ...before.members.keys()])) {
    const [wasReady, isReady] = [before.members.get(id), members.get(id) ?? false];
    const change = wasReady === undefined || wasReady === isReady ? undefined : isReady ? "-sdown" : "+sdown";
    const replicaChannel = isSwitch || wasReady === undefined ? "+slave" : change;
    const sentinelChannel = wasReady === undefined ? "+sentinel" : change;
    if (replicaChannel && id !== primary.id) events.push({ channel: replicaChannel, kind: "slave", id });
    if (sentinelChannel && id !== self) events.push({ channel: sentinelChannel, kind: "sentinel", id });
  }
  return events;
}
