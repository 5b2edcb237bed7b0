/** The CronJob of the trial restore. It has a pod of its own, so that the agent never has the private key. Pure. */
import type { Deployment } from "kubernetes-types/apps/v1.js";
import type { CronJob } from "kubernetes-types/batch/v1.js";
import type { Manifest } from "../objects/manifests.ts";

const VOLUMES = ["scratch", "destination", "backup-ca"];

/** The label `app` of its pods, and the name of the operator's Secret with the private key. */
export const trialName = (agent: string): string => agent.replace(/-agent$/, "-trial");

/** Adds the CronJob to the agent's objects. It has the agent's name, settings and way to the destination. */
export function withTrial(objects: readonly Manifest[], schedule: string): Manifest[] {
  return objects.flatMap((object) => {
    const { name } = object.metadata;
    if (object.kind === "Deployment") return [object, cronJobFrom(object, schedule) as Manifest];
    if (object.kind !== "NetworkPolicy") return [object];
    const podSelector = { matchExpressions: [{ key: "app", operator: "In", values: [name, trialName(name)] }] };
    return [{ ...object, spec: { ...(object as { spec?: object }).spec, podSelector } }];
  });
}

function cronJobFrom(agent: Manifest, schedule: string): CronJob {
  const { name } = agent.metadata;
  const { tolerations: _, containers = [], volumes = [], ...pod } = (agent as Deployment).spec?.template.spec ?? {};
  const key = {
    name: "BACKUP_KEY",
    valueFrom: { secretKeyRef: { name: trialName(name), key: "key", optional: true } },
  };
  const besideAgent = { topologyKey: "kubernetes.io/hostname", labelSelector: { matchLabels: { app: name } } };
  const spec = {
    ...pod,
    automountServiceAccountToken: false,
    restartPolicy: "Never",
    // The destination's PVC may be ReadWriteOnce.
    ...(volumes.some((volume) => volume.name === "destination") && {
      affinity: { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [besideAgent] } },
    }),
    containers: containers.map(
      ({ ports, livenessProbe, readinessProbe, env = [], volumeMounts = [], ...container }) => ({
        ...container,
        name: "trial",
        args: ["backups", "verify"],
        env: [...env, key],
        volumeMounts: volumeMounts.filter((mount) => VOLUMES.includes(mount.name)),
      }),
    ),
    volumes: volumes.filter((volume) => VOLUMES.includes(volume.name)),
  };
  const template = { metadata: { labels: { app: trialName(name) } }, spec };
  return {
    apiVersion: "batch/v1",
    kind: "CronJob",
    metadata: agent.metadata,
    spec: {
      schedule,
      timeZone: "Etc/UTC",
      concurrencyPolicy: "Forbid",
      jobTemplate: { spec: { backoffLimit: 1, activeDeadlineSeconds: 86_400, template } },
    },
  };
}
