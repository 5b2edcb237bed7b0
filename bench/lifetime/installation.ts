/** A system that runs on a cluster of its own, with its users. */
import { createSerialQueue } from "@coracle/base/async";
import { apply, type Cluster, type ClusterOptions, settle, startCluster, waitFor } from "./cluster.ts";
import { Members, type Observer } from "./members.ts";
import type { System, Workload } from "./system.ts";

export interface Installation {
  readonly system: System;
  readonly cluster: Cluster;
  readonly members: Members;
  readonly workload: Workload;
  /** Whether the checkout has `coracle compact` for this system. */
  readonly canCompact: boolean;
  /** Runs `work` while the workload takes no step. */
  betweenSteps<T>(work: () => Promise<T>): Promise<T>;
}

export async function install(
  system: System,
  options: Omit<ClusterOptions, "namespace">,
  observer: Observer,
): Promise<Installation> {
  const cluster = await startCluster({ ...options, namespace: system.namespace });
  const members = new Members(cluster, observer);
  await apply(cluster, await system.manifests(cluster));
  await settle(cluster, system.lease);
  const workload = await waitFor(cluster, "the first users", () => system.connect(cluster));
  const canCompact = system.canCompact === true && /^ +compact /m.test(await cluster.coracle("--help").done);
  return { system, cluster, members, workload, canCompact, betweenSteps: createSerialQueue() };
}

/** Waits until all members serve, and rejects if the data is wrong. */
export async function checkData({ system, cluster, workload, betweenSteps }: Installation): Promise<void> {
  await settle(cluster, system.lease);
  const problem = await betweenSteps(() => waitFor(cluster, "a check of the data", () => workload.check()));
  if (problem !== undefined) throw new RangeError(`The data is wrong: ${problem}.`);
}
