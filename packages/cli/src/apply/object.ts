/** Applies one object with server-side apply, whichever tool has applied it before. */

import { isKubeError, type KubeObject } from "@coracle/kube";
import { type DeployedObject, getCurrent, type SystemDeployment } from "../deployment/deployment.ts";
import type { Manifest } from "../objects/manifests.ts";
import { ignoring } from "../objects/objects.ts";
import { canHaveStaleFields, staleFields, staleTokenSetting, takenOver, withFieldsOf } from "./stale-fields.ts";

const FIELD_MANAGER = "coracle";
const TIMEOUT_MS = 30_000;
/** A controller may write the object's status between our read and our write. */
const MAX_ATTEMPTS = 10;

export async function applyObject(deployment: SystemDeployment, item: DeployedObject): Promise<void> {
  await takeOverStaleFields(deployment, item);
  await sendApply(deployment, item);
}

/**
 * The dry run of `applyObject`. Taking fields over would be a change, so the server merges all but their successors,
 * and then judges the result with those in place.
 */
export async function tryApply(deployment: SystemDeployment, item: DeployedObject): Promise<void> {
  const { object, resource, namespace } = item;
  const { running, stale } = await inspect(deployment, item);
  const mergeable = withFieldsOf(running, object, stale);
  const merged = await sendApply(deployment, { ...item, object: mergeable }, { dryRun: "All" });
  if (stale.length === 0) return;
  await deployment.kube.raw({
    method: "PATCH",
    path: `${collectionPath(resource, namespace)}/${object.metadata.name}?${queryOf({ dryRun: "All" })}`,
    headers: { "content-type": "application/json-patch+json" },
    body: [{ op: "replace", path: "/spec", value: withFieldsOf(object, merged, stale).spec }],
    timeoutMs: TIMEOUT_MS,
  });
}

/** A dry run that creates the object in another namespace. */
export async function tryCreateIn(
  { kube }: SystemDeployment,
  { object, resource }: DeployedObject,
  namespace: string,
): Promise<void> {
  await kube.raw({
    method: "POST",
    path: `${collectionPath(resource, namespace)}?${queryOf({ dryRun: "All" })}`,
    body: { ...object, metadata: { ...object.metadata, namespace } },
    timeoutMs: TIMEOUT_MS,
  });
}

async function inspect(deployment: SystemDeployment, item: DeployedObject) {
  if (!canHaveStaleFields(item.object)) return { running: {} as KubeObject, stale: [] };
  const running = (await getCurrent<KubeObject>(deployment, item).catch(ignoring("not-found", "forbidden"))) ?? {};
  const token = deployment.system.bin === undefined ? [] : staleTokenSetting(running, item.object);
  return { running, stale: [...staleFields(running, item.object), ...token] };
}

/** Changes only who owns them, so that the pods are replaced once, by the apply. */
async function takeOverStaleFields(deployment: SystemDeployment, item: DeployedObject, attempt = 1): Promise<void> {
  const { running, stale } = await inspect(deployment, item);
  if (stale.length === 0) return;
  const metadata = {
    resourceVersion: running.metadata?.resourceVersion,
    managedFields: takenOver(running, stale, FIELD_MANAGER),
  };
  try {
    await deployment.kube.patch(item.resource, item.object.metadata.name, { metadata }, { namespace: item.namespace });
  } catch (error) {
    if (!isKubeError(error, "conflict") || attempt === MAX_ATTEMPTS) throw error;
    await takeOverStaleFields(deployment, item, attempt + 1);
  }
}

/** `force` is set because `up` owns the fields that it applies. */
const sendApply = ({ kube }: SystemDeployment, { object, resource, namespace }: DeployedObject, query = {}) =>
  kube.raw<{ readonly spec?: unknown }>({
    method: "PATCH",
    path: `${collectionPath(resource, namespace)}/${object.metadata.name}?${queryOf({ force: "true", ...query })}`,
    headers: { "content-type": "application/apply-patch+yaml" },
    body: withLastApplied(object),
    timeoutMs: TIMEOUT_MS,
  });

/** Strict validation names a misspelt field. */
const queryOf = (more: Readonly<Record<string, string>>): URLSearchParams =>
  new URLSearchParams({ fieldManager: FIELD_MANAGER, fieldValidation: "Strict", ...more });

const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";
/** All annotations of an object together can have at most 256 KiB. */
const MAX_ANNOTATION_BYTES = 200_000;

/**
 * Adds the annotation from which a later `kubectl apply` learns the previous configuration. Without it, kubectl warns
 * about every object.
 */
export function withLastApplied(object: Manifest): Manifest {
  const annotations = { ...object.metadata.annotations, [LAST_APPLIED]: `${JSON.stringify(object)}\n` };
  if (Buffer.byteLength(Object.entries(annotations).flat().join("")) > MAX_ANNOTATION_BYTES) return object;
  return { ...object, metadata: { ...object.metadata, annotations } };
}

function collectionPath(resource: DeployedObject["resource"], namespace: string): string {
  const { group, version, plural } = resource;
  const root = group ? `/apis/${group}/${version}` : `/api/${version}`;
  return `${root}${namespace && `/namespaces/${namespace}`}/${plural}`;
}
