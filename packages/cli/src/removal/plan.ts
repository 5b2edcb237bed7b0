/** Decides what `coracle down` deletes, and what it spares because others need it. Changes nothing. */
import { nameOf, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { destinationClaimOf } from "../backups/agent.ts";
import { FOLDER_LABEL } from "../backups/agent-objects.ts";
import { type DeployedObject, itemName, ofKind, type SystemDeployment } from "../deployment/deployment.ts";
import { agentName, isOfNeighbour } from "../installations/labels.ts";
import { isCreatedByUp } from "../namespaces/create.ts";
import { isClaimOf } from "../namespaces/installed.ts";
import { ignoring } from "../objects/objects.ts";
import { inApplyOrder } from "../objects/order.ts";
import { inventoryOf, isClaim, isOccupant, isSame, ownAmong, usedBy } from "./inventory.ts";
import { listedObjects } from "./listed.ts";
import { isGenerated, sparedSecrets, unlistedState } from "./unlisted.ts";

export interface RemovalPlan {
  /** In the order of their deletion: workloads first. They need not all exist. */
  readonly toDelete: readonly DeployedObject[];
  /** The PVCs, Secrets and ConfigMaps that exist and will be gone, as the cluster has them. */
  readonly stored: readonly DeployedObject[];
  /** The Secrets that stay although the data goes. */
  readonly spared?: readonly string[];
  /** Says what is spared, and why. */
  readonly notes: readonly string[];
}

/** Namespaces contain the PVCs, and Secrets may have the only key to the data. */
const DATA_KINDS = new Set(["Namespace", "PersistentVolume", "PersistentVolumeClaim", "Secret"]);
const STORED_KINDS = new Set(["PersistentVolumeClaim", "Secret", "ConfigMap"]);
const MAX_NAMES_SHOWN = 3;

export async function planRemoval(deployment: SystemDeployment, deletesData: boolean): Promise<RemovalPlan> {
  const names = new Set([
    ...deployment.namespaces,
    ...ofKind(deployment, "Namespace").map(({ object }) => nameOf(object)),
  ]);
  const parts = await Promise.all([
    planClusterScoped(deployment),
    ...[...names].map((name) => (deletesData ? planWithData : planWithoutData)(deployment, name)),
  ]);
  const toDelete = parts.flatMap((part) => part.toDelete).map((item) => ({ ...item, kind: item.object.kind }));
  return {
    toDelete: inApplyOrder(toDelete.filter((item) => deletesData || !holdsData(deployment, item))).reverse(),
    stored: parts.flatMap(({ stored }) => stored),
    spared: parts.flatMap(({ spared = [] }) => spared),
    notes: parts.flatMap(({ notes }) => notes),
  };
}

const holdsData = ({ system }: SystemDeployment, { object }: DeployedObject): boolean =>
  DATA_KINDS.has(object.kind) ||
  (system.chart !== undefined && object.metadata.annotations?.["helm.sh/resource-policy"] === "keep");

/** Kubernetes itself deletes the PVCs of a StatefulSet whose retention policy says so. */
async function planWithoutData(deployment: SystemDeployment, namespace: string): Promise<RemovalPlan> {
  const toDelete = (await listedObjects(deployment, namespace)).filter((item) => !isGenerated(item));
  const sets = toDelete
    .map(({ object }) => object)
    .filter((object) => (object as StatefulSet).spec?.persistentVolumeClaimRetentionPolicy?.whenDeleted === "Delete");
  const found = sets.length === 0 ? [] : (await inventoryOf(deployment.kube, namespace)).items;
  return { toDelete, stored: found.filter((item) => isClaim(item) && isClaimOf(sets, nameOf(item.object))), notes: [] };
}

async function planWithData(deployment: SystemDeployment, namespace: string): Promise<RemovalPlan> {
  const { kube, system } = deployment;
  const inventory = await inventoryOf(kube, namespace);
  const destination = await destinationClaimOf(deployment).catch(ignoring("forbidden"));
  const isDestination = (item: DeployedObject): boolean => isClaim(item) && nameOf(item.object) === destination;
  const found = inventory.items.filter((item) => !isOfAgent(deployment, item));
  const listed = (await listedObjects(deployment, namespace)).filter((item) => !isDestination(item));
  const own = ownAmong(deployment, listed, found).filter((item) => !isDestination(item));
  const others = found.filter((item) => !own.includes(item) && isOccupant(deployment, item));
  const state = await unlistedState(deployment, found, others);
  const needed = new Set(others.flatMap(usedBy));
  const shared = own.filter((item) => item.object.kind === "Secret" && needed.has(itemName(item)));
  const isUnshared = (item: DeployedObject): boolean => !shared.some((each) => isSame(each, item));
  const existing = found
    .filter(isUnshared)
    .filter((item) => own.includes(item) || (state.includes(itemName(item)) && !isOfNeighbour(system, item.object)));
  const toDelete = [
    ...listed.filter(isUnshared),
    ...existing.filter((item) => !listed.some((each) => isSame(each, item))),
  ];
  const stored = existing.filter(({ object }) => STORED_KINDS.has(object.kind));
  const spared = [
    ...new Set([...shared.map(({ object }) => nameOf(object)), ...sparedSecrets(deployment, found, existing)]),
  ];
  if (deployment.isLabelled || !(await ownsNamespace(deployment, namespace)))
    return { toDelete, stored, spared, notes: [] };
  if (others.length > 0 || !inventory.isComplete) {
    const reason = others.length > 0 ? `it also holds ${namesText(others)}` : "you may not list all that it holds";
    return { toDelete, stored, spared, notes: [`The namespace ${namespace} stays, because ${reason}.`] };
  }
  const object = { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } };
  const otherSecrets = found.filter((item) => item.object.kind === "Secret" && !stored.includes(item));
  return {
    toDelete: [...toDelete, { object, resource: resources.namespaces, namespace: "" }],
    stored: [...stored, ...otherSecrets],
    notes: [],
  };
}

/** `removeAgent` deletes these. */
const isOfAgent = ({ system, installation }: SystemDeployment, { object }: DeployedObject): boolean =>
  object.kind === "PersistentVolumeClaim"
    ? (object as StatefulSet).metadata?.labels?.[FOLDER_LABEL] === installation
    : system.backupAgent !== undefined && nameOf(object) === agentName(system);

const ownsNamespace = async (deployment: SystemDeployment, name: string): Promise<boolean> =>
  ofKind(deployment, "Namespace").some(({ object }) => nameOf(object) === name) ||
  ((deployment.move ?? deployment.system.chart) !== undefined && (await isCreatedByUp(deployment.kube, name)));

/** All installations of the same manifests share these, except for the ClusterRoleBindings. */
async function planClusterScoped(deployment: SystemDeployment): Promise<RemovalPlan> {
  const all = deployment.items.filter(({ namespace, object }) => namespace === "" && object.kind !== "Namespace");
  const shared = all.filter(({ object }) => object.kind !== "ClusterRoleBinding");
  if (shared.length === 0 || !(deployment.move || (await hasNeighbour(deployment))))
    return { toDelete: all, stored: [], notes: [] };
  const note = `Left in place, for installations in other namespaces: ${namesText(shared)}.`;
  return { toDelete: all.filter((item) => !shared.includes(item)), stored: [], notes: [note] };
}

async function hasNeighbour(deployment: SystemDeployment): Promise<boolean> {
  for (const { resource, object } of ofKind(deployment, "StatefulSet", "Deployment", "DaemonSet")) {
    const selection = { namespace: "*", fieldSelector: `metadata.name=${nameOf(object)}` };
    const found = await deployment.kube.list(resource, selection).catch(ignoring("forbidden"));
    if (found?.items.some(({ metadata }) => !deployment.namespaces.includes(metadata?.namespace ?? ""))) return true;
  }
  return false;
}

function namesText(items: readonly DeployedObject[]): string {
  const more = items.length - MAX_NAMES_SHOWN;
  return `${items.slice(0, MAX_NAMES_SHOWN).map(itemName).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}
