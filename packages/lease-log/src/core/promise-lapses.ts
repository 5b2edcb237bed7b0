/**
 * For fast failover: counts how often a replica's promise not to take the Lease (promises.ts) expires before it is
 * renewed. On overloaded machines that happens so often that reads would rarely be answered, and replicas could not
 * join. So the primary then turns fast failover off, and the group relies on the Lease until promises hold again.
 */
import type { ReplicaProgress } from "./node.ts";

const WINDOW_MS = 30_000;
const MAX_LAPSES = 10;
/** Lapses this close together count as one: a replica that was busy answers all queued heartbeats too late. */
const BURST_MS = 250;

export const NO_LAPSES = { count: 0, since: Number.NEGATIVE_INFINITY, lastAt: Number.NEGATIVE_INFINITY };

/** Call this when a promise arrives after the previous one has run out. */
export function countLapse(replica: ReplicaProgress, now: number): void {
  const { count, since, lastAt } = replica.lapses;
  if (now - lastAt < BURST_MS) return;
  const counted = now - since > WINDOW_MS ? { count: 1, since: now } : { count: count + 1, since };
  replica.lapses = { ...counted, lastAt: now };
}

export const lapsesOften = ({ lapses }: Pick<ReplicaProgress, "lapses">, now: number): boolean =>
  lapses.count >= MAX_LAPSES && now - lapses.since <= 2 * WINDOW_MS;
