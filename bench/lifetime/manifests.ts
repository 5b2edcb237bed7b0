/** Reads a checkout's manifests, and changes them as an operator would before applying them. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Container } from "kubernetes-types/core/v1.js";
import { parse, parseAllDocuments } from "yaml";

export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string; readonly annotations?: object };
  readonly [field: string]: unknown;
}

export type Variables = Readonly<Record<string, string>>;

export const ARCHIVE_CLAIM = "archive";

export const parseManifests = (text: string): Manifest[] =>
  parseAllDocuments(text)
    .flatMap((document) => document.toJS() ?? [])
    .flatMap((object) => (object.kind === "List" ? object.items : object));

export const readManifests = (file: string): Manifest[] => parseManifests(readFileSync(file, "utf8"));

export function readKustomization(dir: string, isWanted = (_file: string) => true): Manifest[] {
  const { resources } = parse(readFileSync(join(dir, "Kustomization"), "utf8")) as { resources: string[] };
  return resources.filter(isWanted).flatMap((file) => readManifests(join(dir, file)));
}

function workloadIn(manifests: readonly Manifest[], name: string) {
  const found = manifests.find(({ kind, metadata }) => /StatefulSet|Deployment/.test(kind) && metadata.name === name);
  const { spec } = (found ?? {}) as StatefulSet;
  const pod = spec?.template.spec;
  if (!pod) throw new RangeError(`The manifests have no workload ${name}.`);
  return { spec, pod, container: pod.containers[0] as Container };
}

export interface Adjustment {
  readonly replicas?: number;
  readonly env?: Variables;
  readonly args?: readonly string[];
}

/** Changes a StatefulSet among the manifests, and its first container. */
export function adjust(manifests: readonly Manifest[], name: string, { replicas, env = {}, args }: Adjustment): void {
  const { spec, container } = workloadIn(manifests, name);
  if (replicas !== undefined) spec.replicas = replicas;
  if (args) container.args = [...(container.args ?? []), ...args];
  container.env = [
    ...(container.env ?? []).filter((variable) => !(variable.name in env)),
    ...Object.entries(env).map(([variable, value]) => ({ name: variable, value })),
  ];
}

/** The backup agent, with a PVC for its destination. */
export function agentManifests(checkout: string, system: string, settings: Variables): Manifest[] {
  const name = `${system}-backup-agent`;
  const manifests = readManifests(join(checkout, "systems", system, "backup-agent.yaml"));
  const { pod, container } = workloadIn(manifests, name);
  pod.volumes = [...(pod.volumes ?? []), { name: "archive", persistentVolumeClaim: { claimName: ARCHIVE_CLAIM } }];
  container.volumeMounts = [...(container.volumeMounts ?? []), { name: "archive", mountPath: "/backups" }];
  const metadata = { name, annotations: { "coracle.dev/backup-claim": ARCHIVE_CLAIM } };
  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Ti" } } };
  return [
    { apiVersion: "v1", kind: "ConfigMap", metadata, data: { BACKUP_URL: "file:///backups", ...settings } },
    { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: ARCHIVE_CLAIM }, spec: claim },
    ...manifests,
  ];
}
