/** Applies a system's Kubernetes objects one after the other, once all of them have passed a dry run. */

import { setTimeout as delay } from "node:timers/promises";
import { isKubeError, nameOf } from "@coracle/kube";
import { type DeployedObject, itemName, ofKind, type SystemDeployment } from "../deployment/deployment.ts";
import { CliError } from "../errors.ts";
import { createNamespace } from "../namespaces/create.ts";
import { dryRun, hasCrdInManifests } from "./dry-run.ts";
import { applyObject } from "./object.ts";

/**
 * Calls `prepare` after the dry run, and `report` with the name of each object before it is sent. Rejects with the
 * server's reason and a list of what was already applied.
 */
export async function applyAll(
  deployment: SystemDeployment,
  report: (name: string) => void,
  prepare?: () => Promise<void>,
): Promise<void> {
  const missing = await dryRun(deployment);
  if (missing.length > 0) await createNamespaces(deployment, missing);
  await prepare?.();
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

/** Only once they exist can the dry run tell what is allowed in them. */
async function createNamespaces(deployment: SystemDeployment, names: readonly string[]): Promise<void> {
  const { kube, system, move } = deployment;
  const chosen = system.chart ? (kube.flagNamespace ?? system.namespace) : move?.to;
  const listed = ofKind(deployment, "Namespace").filter(({ object }) => names.includes(nameOf(object)));
  const unlisted = names.find((name) => name !== chosen && !listed.some(({ object }) => nameOf(object) === name));
  if (unlisted) throw noNamespace(unlisted);
  if (chosen !== undefined) await createNamespace(kube, system, chosen);
  for (const item of listed) await applyObject(deployment, item);
  const [forbidden] = await dryRun(deployment, `Nothing was applied but the empty namespace ${names.join(", ")}.`);
  if (forbidden) throw noNamespace(forbidden);
}

const noNamespace = (name: string): CliError =>
  new CliError(`The namespace ${name} was not found. Nothing was applied. Create it: kubectl create namespace ${name}`);

/** The API server answers 404 for a moment after a CustomResourceDefinition was applied. */
const CRD_TIMEOUT_MS = 30_000;
const RETRY_MS = 100;

async function applyWhenServed(deployment: SystemDeployment, item: DeployedObject): Promise<void> {
  const deadline = performance.now() + (hasCrdInManifests(deployment, item) ? CRD_TIMEOUT_MS : 0);
  for (;;) {
    try {
      return await applyObject(deployment, item);
    } catch (error) {
      if (!isKubeError(error, "not-found") || performance.now() >= deadline) throw error;
      await delay(RETRY_MS);
    }
  }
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
