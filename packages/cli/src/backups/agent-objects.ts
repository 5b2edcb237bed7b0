/** The objects that `up` adds to a system's backup-agent.yaml, and its changes to the Deployment there. Pure. */
import { createHash } from "node:crypto";
import { fileURLToPath } from "node:url";
import { defined } from "@coracle/base";
import type { Deployment } from "kubernetes-types/apps/v1.js";
import type { Container, PodTemplateSpec, Volume } from "kubernetes-types/core/v1.js";
import { agentName } from "../installations/labels.ts";
import type { Manifest } from "../objects/manifests.ts";
import { parseImage } from "../releases.ts";
import { type AgentSettings, annotationsOf, CA_FILE, CA_PATH, MOUNT_PATH } from "./settings.ts";
import { standbyObjects, withStandbyAccess } from "./standby-objects.ts";
import { withTrial } from "./trial.ts";

export interface AgentInputs {
  readonly system: { readonly name: string; readonly shards?: { readonly lease: string } };
  readonly namespace: string;
  readonly settings: AgentSettings;
  /** The Secret's `data`. One that is not new is left alone, since another tool may manage it. */
  readonly secret: { readonly data: Readonly<Record<string, string>>; readonly isNew: boolean };
  readonly members: readonly Container[];
  /** The text of a standby's private key, which has a Secret of its own. */
  readonly standbyKey?: { readonly text: string | undefined; readonly isNew: boolean };
}

/** Marks the PV and PVC that stand for a folder of this machine. Its value is the system's name. */
export const FOLDER_LABEL = "coracle.dev/backup-folder-of";

const hashOf = (value: unknown): string =>
  createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, 12);

/** A volume's path can't be changed, so each folder has its own PV and PVC, both of this name. */
const folderVolumeName = ({ system, namespace, settings }: AgentInputs): string =>
  `${system.name}-backups-${hashOf([namespace, settings.folder])}`;

export function agentObjects(manifests: readonly Manifest[], inputs: AgentInputs): Manifest[] {
  const { system, namespace, settings, secret } = inputs;
  const metadata = { name: agentName(system), namespace, labels: { app: agentName(system) } };
  const annotations = annotationsOf(settings);
  const files = settings.caBundle && { binaryData: { [CA_FILE]: btoa(settings.caBundle) } };
  const added = [
    { apiVersion: "v1", kind: "ConfigMap", metadata: { ...metadata, annotations }, data: settings.variables, ...files },
    ...(secret.isNew ? [{ apiVersion: "v1", kind: "Secret", metadata, data: secret.data }] : []),
    ...(settings.folder === undefined ? [] : folderVolume(settings.folder, inputs)),
  ];
  const own = manifests.map((object) => {
    const { spec } = object as Deployment;
    if (object.kind !== "Deployment" || !spec) return object;
    return { ...object, spec: { ...spec, template: podTemplate(spec.template, inputs) } };
  });
  const schedule = settings.variables.BACKUP_TRIAL_SCHEDULE;
  const all = [...added, ...(schedule ? withTrial(own, schedule) : own)];
  if (!settings.variables.STANDBY_URL) return all;
  const newKey = inputs.standbyKey?.isNew ? inputs.standbyKey.text : undefined;
  return [...standbyObjects(system, namespace, newKey), ...all.map((object) => withStandbyAccess(system, object))];
}

/** Pod Security forbids `hostPath` in a pod, but not in a PV. */
function folderVolume(folder: string, inputs: AgentInputs) {
  const { system, namespace } = inputs;
  const name = folderVolumeName(inputs);
  const metadata = { name, labels: { [FOLDER_LABEL]: system.name } };
  const common = { accessModes: ["ReadWriteOnce"], storageClassName: "" };
  // Required, but no limit for a folder.
  const size = { storage: "1Gi" };
  const volume = {
    ...common,
    capacity: size,
    persistentVolumeReclaimPolicy: "Retain",
    hostPath: { path: folder, type: "Directory" },
    claimRef: { name, namespace },
  };
  const claim = { ...common, volumeName: name, resources: { requests: size } };
  return [
    { apiVersion: "v1", kind: "PersistentVolume", metadata, spec: volume },
    { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { ...metadata, namespace }, spec: claim },
  ];
}

function podTemplate({ metadata, spec }: PodTemplateSpec, inputs: AgentInputs): PodTemplateSpec {
  const { settings, secret, members } = inputs;
  const mounts = [...destinationMounts(inputs), ...caMounts(inputs)];
  const containers = (spec?.containers ?? []).map((container) => {
    const member = members.find(({ image }) => parseImage(image).name === parseImage(container.image).name);
    return {
      ...container,
      ...defined({ image: member?.image, imagePullPolicy: member?.imagePullPolicy }),
      volumeMounts: [
        ...(container.volumeMounts ?? []),
        ...mounts.map(({ volume: { name }, mountPath }) => ({ name, mountPath })),
      ],
    };
  });
  const volumes = mounts.map(({ volume }) => volume);
  // A pod reads its environment once, so other settings need another pod.
  const others = defined({ ca: settings.caBundle, key: inputs.standbyKey?.text });
  const checksum = hashOf(Object.entries({ ...settings.variables, ...secret.data, ...others }).sort());
  return {
    metadata: { ...metadata, annotations: { ...metadata?.annotations, "coracle.dev/settings-checksum": checksum } },
    spec: { ...spec, containers, volumes: [...(spec?.volumes ?? []), ...volumes] },
  };
}

interface Mount {
  readonly volume: Volume;
  readonly mountPath: string;
}

function destinationMounts(inputs: AgentInputs): Mount[] {
  const { folder, claim, variables } = inputs.settings;
  const volumeOf = (claimName: string) => ({ name: "destination", persistentVolumeClaim: { claimName } });
  if (claim !== undefined) return [{ volume: volumeOf(claim), mountPath: fileURLToPath(variables.BACKUP_URL ?? "") }];
  if (folder === undefined) return [];
  return [{ volume: volumeOf(folderVolumeName(inputs)), mountPath: MOUNT_PATH }];
}

function caMounts({ system, settings }: AgentInputs): Mount[] {
  const configMap = { name: agentName(system), items: [{ key: CA_FILE, path: CA_FILE }] };
  return settings.caBundle ? [{ volume: { name: "backup-ca", configMap }, mountPath: CA_PATH }] : [];
}
