/**
 * Detects a Lease that was rolled back, for example after etcd was restored from a snapshot or a saved object was
 * applied. Its in-sync set may name a member that has fallen behind since. So the set is trusted only if no reachable
 * member has ever seen a newer Lease. Members persist the newest one that they saw.
 *
 * One case is not detected: the copy was made after a member last noted the Lease but before that member was removed,
 * and it is rolled back while nobody else can be asked.
 */
import type { ObservedLease } from "../types.ts";
import { type LeaseVersion, newerVersion, readRecord } from "./in-sync-record.ts";
import type { StatusReport } from "./messages.ts";
import type { NodeState, Step } from "./node.ts";
import { setMetaInBackground } from "./node.ts";
import type { Meta } from "./types.ts";

/** The newest Lease that this disk knows of. A seen epoch counts even if no Lease was noted in it. */
export const leaseVersionOnDisk = ({ lease, epochSeen }: Meta): LeaseVersion =>
  newerVersion({ epoch: epochSeen, renewal: 0 }, lease);

/** Notes the newest Lease seen, and since when its in-sync set can't be trusted. */
export function observeLease(node: NodeState, observed: ObservedLease | undefined, now: number): void {
  const record = readRecord(observed, node.config.annotation);
  const isOwn = record?.dataId === node.meta.dataId;
  if (observed && record && isOwn) node.lease = newerVersion(node.lease, versionOf(observed));
  const isGone = !record || (isOwn && isRolledBack(node, observed));
  const state = observed && `${observed.epoch}/${observed.renewal}`;
  if (!isGone) node.recordLost = undefined;
  else if (!node.recordLost || node.recordLost.state !== state) node.recordLost = { since: now, state };
}

export function isRolledBack({ lease }: NodeState, observed: ObservedLease | undefined): boolean {
  if (!observed || observed.epoch > lease.epoch) return false;
  const { epoch, renewal = Infinity } = observed;
  return epoch < lease.epoch || renewal < lease.renewal;
}

const versionOf = ({ epoch, renewal = 0 }: ObservedLease): LeaseVersion => ({ epoch, renewal });

export function learnFromReport(node: NodeState, { dataId, epochSeen, lease }: StatusReport): void {
  if (dataId === undefined || dataId !== node.meta.dataId) return;
  node.lease = newerVersion(newerVersion(node.lease, { epoch: epochSeen, renewal: 0 }), lease);
}

/** Makes the newest known Lease durable. Not called at every renewal, because disks have other work. */
export function persistLeaseVersion(step: Step): void {
  if (step.node.meta.dataId !== undefined) setMetaInBackground(step, { lease: step.node.lease });
}
