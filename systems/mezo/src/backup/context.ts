/** The names and types shared by the backup and the restore of mezo's validators. */
import type { BackupContext } from "@coracle/drill";
import { nameOf, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { ConfigMap, Secret } from "kubernetes-types/core/v1.js";

export const CONTAINER = "mezo-node";
export const HOME = "/mnt/.mezod";
/** The chain's two ConfigMaps, each with the name of its file that contains the chain id. */
export const GENESIS = { map: "mezo-genesis-config", file: "genesis.json" };
export const SETTINGS = { map: "mezo-node-config", file: "client.toml" };
export const FILES = { chain: "chain", objects: "objects.json" };

/** The ConfigMaps of the chain, and its Secrets if the backup includes keys. */
export interface SavedObjects {
  readonly configMaps: readonly ConfigMap[];
  readonly secrets: readonly Secret[];
}

export async function validatorSets({ kube, namespace }: BackupContext): Promise<readonly StatefulSet[]> {
  const { items } = await kube.list(resources.statefulSets, { namespace });
  return items
    .filter(({ spec }) => spec?.template.spec?.containers.some(({ name }) => name === CONTAINER))
    .sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
}
