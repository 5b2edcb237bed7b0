/** Builds an idle pod with a stopped member's volume, settings and image, in which restore commands can run. */
import { mainContainer, nameOf } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { PersistentVolumeClaim, Pod } from "kubernetes-types/core/v1.js";
import { BackupError } from "../errors.ts";
import { JSON_LINES_VARIABLE } from "./lines.ts";

/** Ends by itself after a day, in case nobody deletes it. */
const IDLE_COMMAND = ["node", "-e", "setTimeout(() => {}, 86_400_000)"];

/** `app` is the pod's label. With the members' label, Services and the StatefulSet would take it for a member. */
export function volumePodOf(set: StatefulSet, app: string, ordinal = 0): Pod {
  const spec = set.spec?.template.spec;
  const container = mainContainer(set.spec?.template);
  if (!spec || !container) throw new BackupError("bad-setting", `statefulset/${nameOf(set)} has no container`);
  const { args: _args, readinessProbe: _ready, livenessProbe: _live, startupProbe: _startup, ...rest } = container;
  const claimName = nameOf(claimOf(set, ordinal));
  const volume = { name: nameOf(templateOf(set)), persistentVolumeClaim: { claimName } };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: `${nameOf(set)}-restore`, labels: { app } },
    spec: {
      ...spec,
      restartPolicy: "Never",
      containers: [{ ...rest, command: IDLE_COMMAND, env: [...(rest.env ?? []), JSON_LINES_VARIABLE] }],
      volumes: [...(spec.volumes ?? []), volume],
    },
  };
}

/** The member's own volume claim, as its StatefulSet would make it. */
export const claimOf = (set: StatefulSet, ordinal = 0): PersistentVolumeClaim => ({
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: {
    name: `${nameOf(templateOf(set))}-${nameOf(set)}-${ordinal}`,
    labels: { ...set.spec?.selector.matchLabels },
  },
  spec: { ...templateOf(set).spec },
});

function templateOf(set: StatefulSet): PersistentVolumeClaim {
  const [claim] = set.spec?.volumeClaimTemplates ?? [];
  if (!claim) throw new BackupError("bad-setting", `statefulset/${nameOf(set)} has no volume`);
  return claim;
}
