/** `coracle down`: removes a system from its cluster, and keeps its data unless told otherwise. */

import { setTimeout as delay } from "node:timers/promises";
import { type KubeClient, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { isConfirmed } from "../confirm.ts";
import { connect } from "../connect.ts";
import { type DeployedObject, itemName, ofKind, planDeployment, podsOf, type SystemDeployment } from "../deployment.ts";
import { CliError, usageError } from "../errors.ts";
import { existingGeneratedObjects } from "../generated-manifests.ts";
import { ignoring } from "../objects.ts";
import { timeoutOption } from "../options.ts";
import { runSteps } from "../progress.ts";
import { findSystem, type System } from "../systems.ts";
import type { CommandContext, OptionValues } from "./types.ts";

/**
 * Kinds that hold data. They are kept unless the user asks to delete the data too. Namespaces are kept because they
 * contain the claims, and Secrets because they may have the only key to the data.
 */
const DATA_KINDS = new Set(["Namespace", "PersistentVolume", "PersistentVolumeClaim", "Secret"]);

const claimType = { apiVersion: "v1", kind: "PersistentVolumeClaim" } as const;
const claims = resources.persistentVolumeClaims;

/** Deletes a system's objects, beginning with its workloads, and waits until its pods have ended. */
export async function down(call: CommandContext, [name = ""]: readonly string[]): Promise<void> {
  const { options, output } = call;
  const timeoutMs = timeoutOption(options.timeout, 120);
  const deletesData = options.deleteData === true;
  using kube = await connect(call);
  const system = await findSystem(name, options.variant as string | undefined);
  // Generated objects hold a chain's keys, which are needed as long as its data is kept.
  const generated = deletesData ? await existingGeneratedObjects(await planDeployment(kube, system), call) : [];
  const deployment = await planDeployment(kube, system, generated);
  const listed = deployment.items.filter(({ object }) => deletesData || !DATA_KINDS.has(object.kind)).reverse();
  const toDelete = deletesData ? [...listed, ...(await claimsOf(deployment))] : listed;
  await warnOfLoss(system, toDelete, options);
  await runSteps([
    { title: `Delete ${deployment.system.name}`, run: (report) => deleteAll(kube, toDelete, report) },
    {
      title: "Wait until its pods have ended",
      run: (report) => waitUntilGone(deployment, toDelete, timeoutMs, report),
    },
  ]);
  output.result({ system: deployment.system.name, deleted: toDelete.map(itemName), dataDeleted: deletesData }, () =>
    deletesData
      ? `${name} and its data are gone.`
      : `${name} is down; its Secrets, its claims and their data are kept (--delete-data removes them).`,
  );
}

/** Asks only on a terminal: a script has said what it wants with `--delete-data`. */
async function warnOfLoss({ name, irreplaceable }: System, toDelete: readonly DeployedObject[], { yes }: OptionValues) {
  if (!irreplaceable || !toDelete.some(({ object }) => object.metadata.name.startsWith(irreplaceable.claims))) return;
  process.stderr.write(`${irreplaceable.warning}\n`);
  if (yes === true || !process.stdin.isTTY || (await isConfirmed(`Delete ${name} with all its data?`))) return;
  throw usageError("Nothing was deleted. Without --delete-data, the keys and the data stay.");
}

/** The claims that StatefulSets made from their templates. No manifest has them, and they outlive their set. */
async function claimsOf(deployment: SystemDeployment): Promise<DeployedObject[]> {
  const found = ofKind(deployment, "StatefulSet").map(async ({ object, namespace }) => {
    const { spec } = object as StatefulSet;
    const names = (spec?.volumeClaimTemplates ?? []).map((claim) => `${claim.metadata?.name}-${object.metadata.name}-`);
    const { items } = await deployment.kube.list(claims, { namespace });
    return items
      .map(({ metadata }) => metadata?.name ?? "")
      .filter((name) => names.some((start) => name.startsWith(start) && /^\d+$/.test(name.slice(start.length))))
      .map((name) => ({ object: { ...claimType, metadata: { name } }, resource: claims, namespace }));
  });
  return (await Promise.all(found)).flat();
}

async function deleteAll(
  kube: KubeClient,
  items: readonly DeployedObject[],
  report: (detail: string) => void,
): Promise<void> {
  for (const item of items) {
    report(itemName(item));
    await kube
      .delete(item.resource, item.object.metadata.name, { namespace: item.namespace, propagation: "Background" })
      .catch(ignoring("not-found"));
  }
}

async function waitUntilGone(
  deployment: SystemDeployment,
  toDelete: readonly DeployedObject[],
  timeoutMs: number,
  report: (detail: string) => void,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  let last = "";
  for (;;) {
    const remainingNames = [
      ...(await podsOf(deployment)).map((pod) => `pod/${pod.metadata?.name}`),
      ...(await remaining(deployment.kube, toDelete)),
    ];
    if (remainingNames.length === 0) return;
    if (remainingNames.join() !== last) report(remainingNames.join(", "));
    last = remainingNames.join();
    if (performance.now() > deadline) throw new CliError(`Not all ended in time; still there: ${last}.`);
    await delay(100);
  }
}

async function remaining(kube: KubeClient, toDelete: readonly DeployedObject[]): Promise<string[]> {
  const slowToDelete = toDelete.filter(({ object }) => ["Namespace", "PersistentVolumeClaim"].includes(object.kind));
  const remainingNames = await Promise.all(
    slowToDelete.map((item) =>
      kube
        .get(item.resource, item.object.metadata.name, { namespace: item.namespace })
        .then(() => itemName(item), ignoring("not-found")),
    ),
  );
  return remainingNames.filter((name) => name !== undefined);
}
