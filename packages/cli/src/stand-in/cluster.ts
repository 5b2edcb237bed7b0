/** Starts and deletes the embedded cluster for Coracle's imitations of `minikube`, `kind` and `gcloud`. */
import { existsSync } from "node:fs";
import { ensureDaemon } from "../cluster/daemon-control.ts";
import type { DaemonRecord } from "../cluster/daemon-record.ts";
import { coracleCommand } from "../hints.ts";
import { numberOption } from "../terminal/options.ts";
import { addContextName, keepContextNames, namesOf } from "./context.ts";
import type { Invocation, Values } from "./types.ts";

/** The value of an option for the number of nodes. Undefined if it is not given. */
export const nodeCount = (flag: string, value: Values[string]): number | undefined =>
  value === undefined ? undefined : numberOption(flag, String(value), { min: 1, max: 100, otherwise: 1 });

/** Starts the cluster unless it runs, and lets kubectl call it `context`. */
export async function startWithContext(
  { home, note }: Invocation,
  context: string,
  nodes?: number,
): Promise<DaemonRecord> {
  const isNewCluster = !existsSync(home.clusterDir);
  const { started, ...record } = await ensureDaemon(home, nodes === undefined ? {} : { nodes });
  if (!started && nodes !== undefined && nodes !== record.nodes.length)
    note(`the cluster runs already, with ${record.nodes.length} nodes`);
  await addContextName(home, context, isNewCluster);
  return record;
}

/**
 * Deletes the cluster if `context` is its only kubectl context name. Otherwise removes just the name, because the
 * cluster is also in use as another tool's, or as Coracle's own. Returns what was done.
 */
export async function deleteWithContext(
  { home }: Invocation,
  context: string,
  shouldDelete = (name: string): boolean => name === context,
): Promise<string> {
  const advice = `To delete the embedded cluster: ${coracleCommand(home)} cluster delete --yes`;
  const names = await namesOf(home);
  const others = names.filter((name) => !shouldDelete(name));
  if (others.length === names.length) return `No cluster is called ${context} here, so nothing was deleted. ${advice}`;
  if (others.length > 0) {
    await keepContextNames(home, others);
    return `Only the name ${context} was deleted, because the same cluster is also called ${others.join(", ")}. ${advice}`;
  }
  const kept = await (await import("../removal/cluster.ts")).deleteCluster(home);
  return [`Deleted the cluster ${context} with all its objects and volumes.`, ...kept.map(({ text }) => text)].join(
    "\n",
  );
}
