/** Defaults of pods and of the pod templates in workloads. */

import { checkQuantity, items, setDefaults } from "../defaulting.ts";
import { pick } from "../resource-list.ts";
import type { ApiObject } from "../types.ts";
import { defaultContainer, defaultFieldRef, defaultRequests } from "./container-defaults.ts";
import { containersTotal } from "./total.ts";

export function defaultPod(pod: ApiObject): void {
  pod.spec ??= {};
  const spec = pod.spec;
  defaultPodSpec(spec);
  setDefaults(spec, { enableServiceLinks: true });
  for (const container of containersOf(spec)) defaultRequests(container);
  if (spec.resources?.limits) defaultPodLevelRequests(spec);
}

/** Pod-level requests default to the sum of the containers' requests, or else to the pod-level limits. */
function defaultPodLevelRequests(spec: ApiObject): void {
  const { limits, requests } = spec.resources;
  const ofContainers = pick(containersTotal(spec, "requests"), ["cpu", "memory"]);
  spec.resources.requests = { ...limits, ...ofContainers, ...requests };
}

/** Defaults of `spec.template`. */
export function defaultTemplate(template: ApiObject | undefined): void {
  if (!template) return;
  template.metadata ??= {};
  if (template.spec) defaultPodSpec(template.spec);
}

export const containersOf = (spec: ApiObject): ApiObject[] => [
  ...items(spec.initContainers),
  ...items(spec.containers),
  ...items(spec.ephemeralContainers),
];

function defaultPodSpec(spec: ApiObject): void {
  setDefaults(spec, {
    restartPolicy: "Always",
    terminationGracePeriodSeconds: 30,
    dnsPolicy: "ClusterFirst",
    securityContext: {},
    schedulerName: "default-scheduler",
  });
  if (spec.terminationGracePeriodSeconds < 0) spec.terminationGracePeriodSeconds = 1;
  for (const name of ["serviceAccountName", "serviceAccount"]) if (spec[name] === "") delete spec[name];
  if (spec.serviceAccountName ?? spec.serviceAccount) mirrorServiceAccount(spec);
  containersOf(spec).forEach(defaultContainer);
  if (spec.hostNetwork) for (const container of containersOf(spec)) defaultHostPorts(container);
  items(spec.volumes).forEach(defaultVolume);
}

/** Keeps the deprecated `serviceAccount` equal to `serviceAccountName`. */
function mirrorServiceAccount(spec: ApiObject): void {
  spec.serviceAccountName ??= spec.serviceAccount;
  spec.serviceAccount = spec.serviceAccountName;
}

function defaultHostPorts(container: ApiObject): void {
  for (const port of items(container.ports)) setDefaults(port, { hostPort: port.containerPort });
}

const FILE_MODE = 0o644;

const volumeDefaults: Readonly<Record<string, (source: ApiObject) => void>> = {
  // Checked but not canonicalized: that would change stored templates, and so replace all their pods.
  emptyDir: ({ sizeLimit }) => {
    if (sizeLimit !== undefined) checkQuantity(sizeLimit);
  },
  secret: (source) => setDefaults(source, { defaultMode: FILE_MODE }),
  configMap: (source) => setDefaults(source, { defaultMode: FILE_MODE }),
  hostPath: (source) => setDefaults(source, { type: "" }),
  downwardAPI: defaultDownwardApi,
  projected: defaultProjected,
  ephemeral: (source) => {
    if (source.volumeClaimTemplate?.spec) setDefaults(source.volumeClaimTemplate.spec, { volumeMode: "Filesystem" });
  },
};

function defaultVolume(volume: ApiObject): void {
  const sources = Object.keys(volume).filter((key) => key !== "name");
  if (sources.length === 0) volume.emptyDir = {};
  for (const source of sources) if (volume[source]) volumeDefaults[source]?.(volume[source]);
}

function defaultDownwardApi(source: ApiObject): void {
  setDefaults(source, { defaultMode: FILE_MODE });
  items(source.items).forEach(defaultFieldRef);
}

function defaultProjected(source: ApiObject): void {
  setDefaults(source, { defaultMode: FILE_MODE });
  for (const { serviceAccountToken, downwardAPI } of items(source.sources)) {
    if (serviceAccountToken) setDefaults(serviceAccountToken, { expirationSeconds: 3600 });
    if (downwardAPI) items(downwardAPI.items).forEach(defaultFieldRef);
  }
}
