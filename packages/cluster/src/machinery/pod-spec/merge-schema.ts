/** How the lists and maps of pods and pod templates merge, in strategic merge patches and server-side apply. */
import { atomic, listBy, type MergeSchema, metadata } from "../merge-schema/merge-schema.ts";

const environment = listBy(["name"], {
  fields: {
    valueFrom: {
      fields: {
        configMapKeyRef: atomic,
        secretKeyRef: atomic,
        fieldRef: atomic,
        resourceFieldRef: atomic,
        fileKeyRef: atomic,
      },
    },
  },
});

const container: MergeSchema = {
  fields: {
    env: environment,
    ports: listBy(["containerPort", "protocol"]),
    volumeMounts: listBy(["mountPath"]),
    volumeDevices: listBy(["devicePath"]),
    resources: { fields: { claims: listBy(["name"]) } },
  },
};

const containers = listBy(["name"], container);

const withSecretRef: MergeSchema = { fields: { secretRef: atomic, nodePublishSecretRef: atomic } };

const volume: MergeSchema = {
  fields: {
    csi: withSecretRef,
    flexVolume: withSecretRef,
    iscsi: withSecretRef,
    cephfs: withSecretRef,
    rbd: withSecretRef,
    scaleIO: withSecretRef,
  },
};

const nodeAffinity: MergeSchema = { fields: { requiredDuringSchedulingIgnoredDuringExecution: atomic } };

export const podSpec: MergeSchema = {
  fields: {
    containers,
    initContainers: containers,
    ephemeralContainers: containers,
    volumes: listBy(["name"], volume),
    imagePullSecrets: listBy(["name"], atomic),
    hostAliases: listBy(["ip"]),
    topologySpreadConstraints: listBy(["topologyKey", "whenUnsatisfiable"], { fields: { labelSelector: atomic } }),
    nodeSelector: atomic,
    schedulingGates: listBy(["name"]),
    resourceClaims: listBy(["name"]),
    affinity: { fields: { nodeAffinity } },
  },
};

export const podTemplate: MergeSchema = { fields: { metadata, spec: podSpec } };
