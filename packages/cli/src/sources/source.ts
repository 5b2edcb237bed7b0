/** Where a system's objects come from: manifests, a chart, or the cluster itself. */

import type { ScopedClient } from "../namespaces/choose.ts";
import { type Manifest, readManifests } from "../objects/manifests.ts";
import { type Chart, chartObjects, renderChart } from "./chart.ts";
import { runningObjects, type WorkloadRef } from "./running.ts";

export interface Source {
  /** The file or folder with the manifests. */
  readonly manifests: string;
  readonly chart?: Chart;
  /** Set if there are no manifests. */
  readonly running?: WorkloadRef;
  /** The default of `--namespace`, from a user's settings. */
  readonly namespace?: string;
  /** Set by `withObjects`, so that nothing is rendered twice. */
  readonly objects?: readonly Manifest[];
}

/** Whether its objects depend on the cluster. They are then in the right namespace already. */
export const needsCluster = ({ chart, running }: Source): boolean => chart !== undefined || running !== undefined;

export async function withObjects<T extends Source>(kube: ScopedClient, source: T) {
  return { ...source, objects: source.objects ?? (await objectsOn(kube, source)) };
}

function objectsOn(kube: ScopedClient, source: Source): Promise<readonly Manifest[]> {
  const namespace = kube.flagNamespace ?? source.namespace ?? kube.namespace;
  if (source.running) return runningObjects(kube, source.running, namespace);
  return source.chart ? chartObjects(kube, source.chart, namespace) : readManifests(source.manifests);
}

/** What can be known without asking a cluster. */
export async function knownObjects({ objects, running, chart, manifests }: Source): Promise<readonly Manifest[]> {
  if (objects || running) return objects ?? [];
  return chart ? renderChart(chart) : readManifests(manifests);
}
