/** Applies a system's Kubernetes objects with server-side apply, one after the other. */

import { setTimeout as delay } from "node:timers/promises";
import { isKubeError } from "@coracle/kube";
import { definedResource } from "./definitions.ts";
import { type DeployedObject, itemName, type SystemDeployment } from "./deployment.ts";
import { CliError } from "./errors.ts";
import type { Manifest } from "./manifests.ts";

const FIELD_MANAGER = "coracle";

/**
 * Applies all objects. Calls `report` with the name of each before it is sent. Rejects with the server's reason and a
 * list of what was already applied.
 */
export async function applyAll(deployment: SystemDeployment, report: (name: string) => void): Promise<void> {
  await dryRun(deployment);
  for (const [position, item] of deployment.items.entries()) {
    report(itemName(item));
    await applyWhenServed(deployment, item).catch((cause) => {
      throw new CliError(
        `${itemName(item)} was refused: ${(cause as Error).message}\n${partialApplyMessage(deployment, position, cause)}`,
        { cause },
      );
    });
  }
}

/** Finds most mistakes before anything changes. Skips objects whose namespace or kind these manifests create. */
export async function dryRun(deployment: SystemDeployment): Promise<void> {
  const created = new Set(
    deployment.items.filter(({ object }) => object.kind === "Namespace").map(({ object }) => object.metadata.name),
  );
  const checkable = deployment.items.filter(
    (item) => !created.has(item.namespace) && !hasCrdInManifests(deployment, item),
  );
  for (const item of checkable)
    await apply(deployment, item, true).catch((cause) => {
      throw new CliError(`${itemName(item)} would be refused: ${(cause as Error).message}\nNothing was applied.`, {
        cause,
      });
    });
}

const hasCrdInManifests = ({ items }: SystemDeployment, { object }: DeployedObject): boolean =>
  definedResource(
    items.map((item) => item.object),
    object,
  ) !== undefined;

/** The API server answers 404 for a moment after a CustomResourceDefinition was applied. */
const CRD_TIMEOUT_MS = 30_000;
const RETRY_MS = 100;

async function applyWhenServed(deployment: SystemDeployment, item: DeployedObject): Promise<void> {
  const deadline = performance.now() + (hasCrdInManifests(deployment, item) ? CRD_TIMEOUT_MS : 0);
  for (;;) {
    try {
      return await apply(deployment, item, false);
    } catch (error) {
      if (!isKubeError(error, "not-found") || performance.now() >= deadline) throw error;
      await delay(RETRY_MS);
    }
  }
}

async function apply(
  { kube }: SystemDeployment,
  { object, resource, namespace }: DeployedObject,
  dry: boolean,
): Promise<void> {
  // Strict validation names a misspelt field. `force` is set because `up` owns the fields that it applies.
  const path = resourcePath(resource, namespace, object.metadata.name);
  const query = new URLSearchParams({
    fieldManager: FIELD_MANAGER,
    fieldValidation: "Strict",
    force: "true",
    ...(dry && { dryRun: "All" }),
  });
  await kube.raw({
    method: "PATCH",
    path: `${path}?${query}`,
    headers: { "content-type": "application/apply-patch+yaml" },
    body: withLastApplied(object),
    timeoutMs: 30_000,
  });
}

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

function resourcePath(resource: DeployedObject["resource"], namespace: string, name: string): string {
  const { group, version, plural } = resource;
  const root = group ? `/apis/${group}/${version}` : `/api/${version}`;
  return `${root}${namespace && `/namespaces/${namespace}`}/${plural}/${name}`;
}

/** The manifest is to blame only if the server did not fail itself, for example because its disk is full. */
function partialApplyMessage(deployment: SystemDeployment, count: number, cause: unknown): string {
  if (count === 0) return "Nothing was applied.";
  const isRefused = isKubeError(cause) && (cause.status ?? 500) < 500;
  const next = isRefused
    ? "Mend the manifest and run the command again."
    : "Once the server works again, run the command again.";
  return `Applied before it: ${deployment.items.slice(0, count).map(itemName).join(", ")}. ${next}`;
}
