/** Gathers what the default plan depends on, and has the members' volumes copied before any fault. */

import { nameOf } from "@coracle/kube";
import { shardOfPod } from "@coracle/kube/shards";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { DrillContext } from "./context.ts";
import { isDrillError } from "./errors.ts";
import { isEmbeddedCluster } from "./faults/fault-objects.ts";
import type { Members } from "./members.ts";
import type { PlanFacts } from "./plan.ts";
import { type DrillPlugin, isCounter } from "./plugin.ts";
import type { Round } from "./rounds.ts";
import type { DataChecks } from "./storage/data-watch.ts";

/** The kubelet's back-off is 0, 10, 20 and then 40 s. It starts again once a container has run for ten minutes. */
const MAX_QUICK_RESTARTS = 3;
const BACKOFF_RESET_MS = 600_000;

interface PlanOptions extends Pick<Round, "endsAtMs"> {
  readonly context: DrillContext;
  readonly plugin: DrillPlugin;
  readonly dataChecks?: DataChecks | undefined;
}

export async function preparePlan(
  { context, plugin, dataChecks, endsAtMs }: PlanOptions,
  pods: readonly Pod[],
): Promise<PlanFacts> {
  const isEmbedded = await isEmbeddedCluster(context);
  return {
    isEmbedded,
    replicas: pods.filter((pod) => !shardOfPod(pod)).length,
    dataOutlives: lifetimeOfData(pods),
    hasLongBackoff: pods.some(hasLongBackoff),
    isCounter: isCounter(plugin),
    allowsWipe: plugin.allowWipe === true,
    isCrashSafe: plugin.isCrashSafe,
    hasSnapshots: plugin.snapshots !== undefined,
    hasSwitchover: plugin.handOver !== undefined,
    checksData: dataChecks !== undefined,
    isLong: endsAtMs !== undefined,
    whyNoCopy: isEmbedded ? await context.keepVolumes?.(pods).then(() => undefined, reasonIfImpossible) : undefined,
  };
}

/**
 * Whether the leader is known to keep its writes only in memory, although it may have a volume: it says so, or it has
 * acknowledged writes since `loadStartedAt`, a time of day, without changing a file.
 */
export async function isInMemory(context: DrillContext, plugin: DrillPlugin, members: Members, loadStartedAt: number) {
  const leader = members.members().find(({ name }) => name === members.leader?.());
  const pod = members.pods().find((each) => nameOf(each) === leader?.name);
  if (!leader || !pod) return false;
  const isPersistent = await plugin.isPersistent?.(members, leader);
  return !(isPersistent ?? (await context.hasWrittenSince?.(pod, loadStartedAt)) ?? true);
}

function reasonIfImpossible(error: unknown): string {
  if (isDrillError(error, "impossible")) return error.message;
  throw error;
}

function lifetimeOfData(pods: readonly Pod[]): PlanFacts["dataOutlives"] {
  const volumes = pods.flatMap(({ spec }) => spec?.volumes ?? []);
  if (volumes.some(({ persistentVolumeClaim }) => persistentVolumeClaim)) return "pod";
  return volumes.some(({ emptyDir, hostPath, ephemeral }) => emptyDir ?? hostPath ?? ephemeral) ? "process" : "nothing";
}

const hasLongBackoff = ({ status }: Pod): boolean =>
  (status?.containerStatuses ?? []).some(
    ({ restartCount, state }) =>
      restartCount >= MAX_QUICK_RESTARTS && Date.now() - Date.parse(state?.running?.startedAt ?? "") < BACKOFF_RESET_MS,
  );
