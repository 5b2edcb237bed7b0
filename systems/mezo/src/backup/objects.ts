/**
 * Restores the ConfigMaps and Secrets that validators need: the genesis, the settings and the keys. `beginRevision`
 * raises the last number of the chain id, as from mezo_31611-1 to mezo_31611-2.
 */

import type { BackupContext } from "@coracle/backup";
import { ignoreExisting, nameOf, resources } from "@coracle/kube";
import type { ConfigMap, Secret } from "kubernetes-types/core/v1.js";
import {
  type LastBlock,
  nextRevision,
  withPausedWithdrawals,
  withRevisionAtLeast,
} from "../genesis/consensus-start.ts";
import type { Genesis } from "../genesis/types.ts";
import { MANIFESTS, moved, ownName, type Scope } from "../names.ts";
import { withValue } from "../toml/edit.ts";
import { GENESIS, readConfigMap, type SavedObjects, SETTINGS } from "./context.ts";
import { genesisAmong } from "./folder.ts";
import { mergeSettledWithdrawals, preserveSecrets, putSpareSecrets } from "./preserve.ts";

/**
 * Restores genesis, settings and, if the backup contains them, keys. With the keys of another chain, validators could
 * not sign. The genesis keeps the revision of the chain that is here, if that is higher than the backup's. Replaced
 * keys and settled withdrawals are kept too. Returns what the operator must know about these.
 */
export async function putObjects(context: BackupContext, objects: SavedObjects): Promise<readonly string[]> {
  const { items } = await context.kube.list(resources.configMaps, { namespace: context.namespace });
  const present = (name: string) => items.find((map) => nameOf(map) === ownName(context, name));
  const id = chainIdIn(present(GENESIS.map));
  const notes: string[] = [];
  const maps = objects.configMaps.map((saved) => {
    if (nameOf(saved) === SETTINGS.map) {
      const { map, note } = mergeSettledWithdrawals(saved, present(SETTINGS.map));
      if (note) notes.push(note);
      return map;
    }
    const hasRevision = id !== undefined && nameOf(saved) === GENESIS.map;
    return hasRevision ? { ...saved, data: dataOf(withRevisionAtLeast(genesisAmong([saved]), id)) } : saved;
  });
  // Logged at once, because the restore may fail later.
  for (const note of notes) context.log(note);
  const copies = await preserveSecrets(context, asOwn(context, objects.secrets));
  await applyObjects(context, { ...objects, configMaps: maps });
  notes.push(...(await putSpareSecrets(context, asOwn(context, objects.spareSecrets ?? []))));
  return copies ? [...notes, copies] : notes;
}

const asOwn = <T extends ConfigMap | Secret>(scope: Scope, saved: readonly T[]): readonly T[] =>
  saved.map((object) => moved(object, MANIFESTS, scope));

/** Creates or patches each object, and keeps nothing of what it replaces. */
export async function applyObjects(context: BackupContext, objects: SavedObjects): Promise<void> {
  const { kube, namespace } = context;
  for (const map of asOwn(context, objects.configMaps))
    await createOrPatch(
      () => kube.create(resources.configMaps, map, { namespace }),
      () => kube.patch(resources.configMaps, nameOf(map), { data: map.data }, { namespace }),
    );
  for (const secret of asOwn(context, objects.secrets))
    await createOrPatch(
      () => kube.create(resources.secrets, secret, { namespace }),
      () => kube.patch(resources.secrets, nameOf(secret), { data: secret.data }, { namespace }),
    );
}

/** Returns undefined if there is no chain here. Reads only the id, because the file may be damaged. */
function chainIdIn(map: ConfigMap | undefined): string | undefined {
  const text = map?.data?.[GENESIS.file] ?? "";
  return /"chain_id":\s*"(\w+-\d{1,9})"/.exec(text)?.[1];
}

const dataOf = (genesis: Genesis) => ({ [GENESIS.file]: JSON.stringify(genesis, undefined, 2) });

async function createOrPatch(create: () => Promise<unknown>, patch: () => Promise<unknown>): Promise<void> {
  await create().catch(async (error: unknown) => {
    ignoreExisting(error);
    await patch();
  });
}

/** Starts a new revision of the chain. Returns its chain id. */
export async function beginRevision(context: BackupContext, last: LastBlock, isPaused = false): Promise<string> {
  const { kube, namespace } = context;
  const next = nextRevision(genesisAmong([await readConfigMap(context, GENESIS.map)]), last);
  const genesis = isPaused ? withPausedWithdrawals(next) : next;
  await kube.patch(resources.configMaps, ownName(context, GENESIS.map), { data: dataOf(genesis) }, { namespace });
  const settings = await readConfigMap(context, SETTINGS.map);
  const client = withValue(settings.data?.[SETTINGS.file] ?? "", "chain-id", genesis.chain_id, SETTINGS.file);
  await kube.patch(
    resources.configMaps,
    ownName(context, SETTINGS.map),
    { data: { [SETTINGS.file]: client } },
    { namespace },
  );
  return genesis.chain_id;
}
