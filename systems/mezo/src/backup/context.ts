/** The names and types shared by the backup and the restore of mezo's validators. */
import type { BackupContext } from "@coracle/backup";
import { nameOf, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { ConfigMap, Pod, Secret } from "kubernetes-types/core/v1.js";
import type { EthereumIdentity } from "../bridge/identity.ts";
import { MezoError } from "../errors.ts";
import { isOwn, MANIFESTS, moved, ownName } from "../names.ts";

export const CONTAINER = "mezo-node";
export const HOME = "/mnt/.mezod";
/** The chain's two ConfigMaps, each with the name of its file that contains the chain id. */
export const GENESIS = { map: "mezo-genesis-config", file: "genesis.json" };
export const SETTINGS = { map: "mezo-node-config", file: "client.toml" };
export const SIDECAR_SECRET = "ethereum-sidecar-config";
/** Only a chain that was created in the cluster has it. */
export const FAUCET_SECRET = "mezo-faucet-keystore";
export const RESTORE_POD_APP = "mezo-restore";
export const FILES = { chain: "chain", objects: "objects.json" };

/** The ConfigMaps of the chain, and its Secrets if the backup includes keys. All have the manifests' names. */
export interface SavedObjects {
  readonly configMaps: readonly ConfigMap[];
  readonly secrets: readonly Secret[];
  /** The sidecar's Secret and replaced keys. A restore keeps them under names that nothing uses. */
  readonly spareSecrets?: readonly Secret[];
  /** The Ethereum that the chain has used. */
  readonly ethereum?: EthereumIdentity | undefined;
}

/** Reads a ConfigMap of the installation, as a backup has it. */
export async function readConfigMap(context: BackupContext, name: string): Promise<ConfigMap> {
  const map = await context.kube.get(resources.configMaps, ownName(context, name), { namespace: context.namespace });
  return moved(map, context, MANIFESTS);
}

export async function validatorSets(context: BackupContext): Promise<readonly StatefulSet[]> {
  const { kube, namespace } = context;
  const { items } = await kube.list(resources.statefulSets, { namespace });
  return items
    .filter((set) => isOwn(context, set))
    .filter(({ spec }) => spec?.template.spec?.containers.some(({ name }) => name === CONTAINER))
    .sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
}

/** All validators, or the one whose pod or StatefulSet `only` names. Rejects with `missing` if that is none. */
export async function selectedSets(context: BackupContext, only: string | undefined): Promise<readonly StatefulSet[]> {
  const all = await validatorSets(context);
  const sets = only === undefined ? all : all.filter((set) => only === nameOf(set) || only === `${nameOf(set)}-0`);
  if (sets.length > 0) return sets;
  throw new MezoError("missing", `${only ?? "mezo"} is not here. There are: ${all.map(nameOf).join(", ") || "none"}.`);
}

export async function runningValidators(context: BackupContext): Promise<readonly Pod[]> {
  const { kube, namespace } = context;
  const { items } = await kube.list(resources.pods, { namespace });
  return items.filter(
    (pod) =>
      isOwn(context, pod) &&
      !nameOf(pod).endsWith("-restore") &&
      pod.status?.containerStatuses?.some(({ name, state }) => name === CONTAINER && state?.running),
  );
}
