/** Checks whether one mistake could cost a running system its data. */
import { nameOf } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { ClusterFacts, DataFacts, Finding, Rule } from "./types.ts";

type Warning = Omit<Finding, "level"> | false;

const forSystems =
  (check: (name: string, data: DataFacts, facts: ClusterFacts) => Warning | Warning[]): Rule<ClusterFacts> =>
  (facts) =>
    facts.systems
      .flatMap(({ name, data }) => (data ? check(name, data, facts) : []))
      .flatMap((warning) => (warning ? { level: "warning", ...warning } : []));

const forStatefulSets = (check: (title: string, set: StatefulSet) => Warning): Rule<ClusterFacts> =>
  forSystems((_, { statefulSets }) => statefulSets.map((set) => check(`statefulset/${nameOf(set)}`, set)));

const containersOf = ({ spec }: StatefulSet) => spec?.template.spec?.containers ?? [];
const variableOf = (set: StatefulSet, name: string) => containersOf(set)[0]?.env?.find((each) => each.name === name);

const hasDisk = ({ spec }: StatefulSet): boolean =>
  (spec?.volumeClaimTemplates ?? []).length > 0 ||
  (spec?.template.spec?.volumes ?? []).some((volume) => volume.persistentVolumeClaim ?? volume.hostPath);

export const dataRules: Readonly<Record<string, Rule<ClusterFacts>>> = {
  disks: forStatefulSets(
    (title, set) =>
      !hasDisk(set) && {
        what: `${title} has no PVCs`,
        means: "each deleted pod loses its data, and all is lost when too many are deleted at once",
        fix: "take a backup, create the StatefulSet again with volumeClaimTemplates, and restore",
      },
  ),
  probes: forStatefulSets(
    (title, set) =>
      (set.spec?.replicas ?? 1) > 1 &&
      !containersOf(set).some(({ readinessProbe }) => readinessProbe) && {
        what: `${title} has no readiness probe`,
        means: `a rolling restart does not wait for members to catch up, and can ${hasDisk(set) ? "stop the service" : "lose all data"}`,
        fix: "add a readinessProbe to its server's container",
      },
  ),
  loneFounder: forStatefulSets(
    (title, set) =>
      (set.spec?.replicas ?? 1) > 1 &&
      variableOf(set, "INITIAL_CLUSTER_SIZE")?.value === "1" &&
      variableOf(set, "PEERS_FILE") !== undefined && {
        what: `${title} has INITIAL_CLUSTER_SIZE=1, and finds its peers in a file`,
        means: "if its first pod loses its disk and reaches no other, it forms a second, empty cluster",
        fix: `set INITIAL_CLUSTER_SIZE=${set.spec?.replicas}`,
      },
  ),
  backups: forSystems(
    (name, { lacksBackups, namespace }) =>
      lacksBackups && {
        what: `${name} in namespace ${namespace} schedules no backups outside the cluster`,
        means: "its data does not survive the loss of the cluster or the namespace",
        fix: `add --backup-to URL to your coracle up ${name}`,
      },
  ),
  reclaimPolicy: forSystems(
    (name, { unretainedVolumes }, { isEmbedded, kubectl }) =>
      !isEmbedded &&
      unretainedVolumes.length > 0 && {
        what: `volumes of ${name} have the reclaim policy Delete`,
        means: "deleting a PVC or the namespace, also by kubectl delete -k, destroys their data",
        fix: `${kubectl} patch pv ${unretainedVolumes.join(" ")} -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'`,
      },
  ),
};
