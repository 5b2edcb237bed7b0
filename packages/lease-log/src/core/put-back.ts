/**
 * Detects a Lease that was rolled back, for example after etcd was restored from a snapshot or a saved object was
 * applied. Its in-sync set may name a member that has fallen behind since. So the set is trusted only if no reachable
 * member has ever seen a newer Lease. Members persist the newest one that they saw.
 *
 * One case is not detected: the copy was made after a member last noted the Lease but before that member was removed,
 * and it is put back while nobody else can be asked.
 */
import type { ArbiterRecord } from "../types.ts";
import type { Report } from "./messages.ts";
import type { Node, Step } from "./node.ts";
import { noteMeta } from "./node.ts";
import { type LeaseMark, newerMark, readRecord } from "./record.ts";
import type { Meta } from "./types.ts";

/** The newest Lease that this disk knows of. A seen epoch counts even if no Lease was noted in it. */
export const markOnDisk = ({ lease, epochSeen }: Meta): LeaseMark => newerMark({ epoch: epochSeen, renewal: 0 }, lease);

/** Notes the newest Lease seen, and since when its in-sync set can't be trusted. */
export function observeLease(node: Node, observed: ArbiterRecord | undefined, now: number): void {
  const record = readRecord(observed, node.config.annotation);
  const isOwn = record?.dataId === node.meta.dataId;
  if (observed && record && isOwn) node.lease = newerMark(node.lease, markOf(observed));
  const isGone = !record || (isOwn && isPutBack(node, observed));
  const state = observed && `${observed.epoch}/${observed.renewal}`;
  if (!isGone) node.gone = undefined;
  else if (!node.gone || node.gone.state !== state) node.gone = { since: now, state };
}

export function isPutBack({ lease }: Node, observed: ArbiterRecord | undefined): boolean {
  if (!observed || observed.epoch > lease.epoch) return false;
  const { epoch, renewal = Infinity } = observed;
  return epoch < lease.epoch || renewal < lease.renewal;
}

const markOf = ({ epoch, renewal = 0 }: ArbiterRecord): LeaseMark => ({ epoch, renewal });

export function learnFromReport(node: Node, { dataId, epochSeen, lease }: Report): void {
  if (dataId === undefined || dataId !== node.meta.dataId) return;
  node.lease = newerMark(newerMark(node.lease, { epoch: epochSeen, renewal: 0 }), lease);
}

/** Makes the newest known Lease durable. Not called at every renewal, because disks have other work. */
export function rememberLease(step: Step): void {
  if (step.node.meta.dataId !== undefined) noteMeta(step, { lease: step.node.lease });
}
