import { isBackupError } from "../errors.ts";
import { eventsFolder } from "../format/names.ts";
import { readWhole } from "../format/objects.ts";
import { decodeEvents, type EventsRecord, MAX_RECORD_BYTES } from "../format/records.ts";
import { collect, prefetch } from "../prefetch.ts";
import { type Reader, type RecoveryTarget, runningStoreOf, storeNamed } from "./choose.ts";
import { formatStore, type StoreListing, summarizeStore } from "./listing.ts";
import { type Access, loadCatalogues, noBackupsText } from "./load.ts";
import { planRecovery } from "./plan.ts";
import type { Catalogue } from "./types.ts";

export interface BackupListing {
  readonly text: string;
  readonly system: string;
  readonly url: string;
  /** The one that was archived last comes last. */
  readonly stores: readonly StoreListing[];
  /** What a restore without options would take. Null if it would ask for a choice, or find nothing. */
  readonly latest?: { readonly store: string; readonly timeMs: number } | null;
  readonly warnings: readonly string[];
}

const MAX_EVENT_RECORDS = 500;

/** What the catalogue offers. It needs no key, and reads no data: `verifyBackups` does. */
export async function listBackups(
  system: string,
  options: Access & Reader & { readonly store?: string | undefined },
): Promise<BackupListing> {
  const { url } = options.destination;
  const all = await loadCatalogues(options, system);
  const running = runningStoreOf(all, options);
  const stores: StoreListing[] = [];
  const warnings: string[] = [];
  for (const catalogue of options.store === undefined ? all : [storeNamed(all, options.store)]) {
    warnings.push(...catalogue.unreadableBases.map(({ error }) => error.message));
    stores.push(summarizeStore(catalogue, await loadEvents(options, catalogue.root, warnings), catalogue === running));
  }
  stores.sort((a, b) => (a.restorableAtMs ?? 0) - (b.restorableAtMs ?? 0));
  const title = stores.length > 0 ? `Backups of ${system} at ${url}` : await noBackupsText(options, system);
  return {
    text: [title, ...stores.map(formatStore), ...warnings].join("\n\n"),
    system,
    url,
    stores,
    latest: latestOf(all, options),
    warnings,
  };
}

function latestOf(
  catalogues: readonly Catalogue[],
  target: RecoveryTarget,
): NonNullable<BackupListing["latest"]> | null {
  try {
    const { catalogue, timeMs } = planRecovery(catalogues, target, Date.now());
    return { store: catalogue.store, timeMs };
  } catch (error) {
    if (isBackupError(error)) return null;
    throw error;
  }
}

async function loadEvents({ destination, signal }: Access, root: string, warnings: string[]): Promise<EventsRecord[]> {
  const folder = eventsFolder(root);
  const keys: string[] = [];
  let count = 0;
  for await (const { key } of destination.list(folder, { signal })) keys[count++ % MAX_EVENT_RECORDS] = key;
  if (count > keys.length) warnings.push(`Only the newest events are shown. The others are in ${folder}.`);
  const load = async (key: string) => {
    try {
      return [decodeEvents(key, await readWhole(key, destination.get(key, signal), MAX_RECORD_BYTES))];
    } catch (error) {
      if (isBackupError(error, "damaged") || isBackupError(error, "refused")) warnings.push(error.message);
      else if (!isBackupError(error, "missing")) throw error;
      return [];
    }
  };
  return (await collect(prefetch(keys, load))).flat();
}
