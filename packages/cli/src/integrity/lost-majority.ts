/** What `coracle status` and `coracle verify` advise when too few members are intact to elect a leader. */
import type { LostMajority } from "@coracle/base/integrity";
import { nameOr } from "@coracle/base/quote";
import { nameOf } from "@coracle/kube";
import type { DataPod } from "../connection/data-pods.ts";
import { type ClusterRef, kubectlCommand } from "../hints.ts";

export interface SalvageCommands {
  /** Restarts all members, and lets the damaged ones cut their logs. */
  readonly begin: string;
  readonly end: string;
}

/** Undefined unless the pods belong to a StatefulSet. */
export function salvageCommands(pods: readonly DataPod[], clusterRef: ClusterRef): SalvageCommands | undefined {
  const { namespace, ownerReferences } = pods[0]?.pod.metadata ?? {};
  const owner = ownerReferences?.find(({ kind }) => kind === "StatefulSet");
  if (!owner) return undefined;
  const kubectl = `${kubectlCommand(clusterRef)} --namespace ${namespace}`;
  const setEnv = `${kubectl} set env statefulset ${nameOr(owner.name, "NAME")}`;
  const names = pods.map(({ pod }) => nameOf(pod)).join(" ");
  // With the long wait, no member votes before it has heard of the best log. A rollout would wait for unready pods.
  return {
    begin: `${setEnv} IGNORE_DAMAGE=true START_WAIT=10m && ${kubectl} delete pod ${names}`,
    end: `${setEnv} IGNORE_DAMAGE- START_WAIT-`,
  };
}

const WITHOUT_COMMANDS: SalvageCommands = {
  begin: "restart all members with IGNORE_DAMAGE=true and START_WAIT=10m",
  end: "restart them one by one without IGNORE_DAMAGE and START_WAIT",
};

export function lostMajorityLines(lost: LostMajority, { begin, end } = WITHOUT_COMMANDS): string[] {
  const { intact, damaged, silent, canSilentHelp } = lost;
  const voters = intact.length + damaged.length + silent.length;
  const names = silent.join(", ");
  const found =
    intact.length === 0
      ? `None of the ${voters} voters is known to be intact.`
      : `Intact: ${intact.join(", ")}. That is no majority of the ${voters} voters.`;
  const first = canSilentHelp
    ? "First bring them back: with an intact majority, the others repair themselves and nothing is lost. Go on only if that fails."
    : "Bring them back first if you can: they may hold the newest writes, and the step below waits 10 minutes for them.";
  return [
    `${found} So they elect no leader, and no repair begins. Delete no volume.`,
    ...(silent.length > 0 ? [`No report from ${names}. ${first}`] : []),
    `${outcomeOf(lost)} The damaged members cut their logs at the damage and keep the originals, and the best log wins:`,
    `  ${begin}`,
    "Once all members are ready, remove both settings:",
    `  ${end}`,
  ];
}

function outcomeOf({ intact, complete }: LostMajority): string {
  if (complete.length > 0) return `Every acknowledged write is on ${complete.join(", ")}, so this step loses nothing.`;
  if (intact.length === 0) return "This step loses the writes after the damage; a backup may have more.";
  return `This step keeps all that is on ${intact.join(", ")}. It may lose the last writes, if only the other voters had them.`;
}
