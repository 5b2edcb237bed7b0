/** Opens the registry, the cluster's store of API objects, in memory or in a folder. */

import type { AddressPlan } from "./address-plan.ts";
import type { ApiRegistry } from "./api-registry.ts";
import { systemClock } from "./clock.ts";
import type { SchemaSource } from "./fields/schema.ts";
import { systemNamespaces } from "./kinds/namespace.ts";
import { StorageRegistry } from "./registry.ts";
import { DiskJournal } from "./storage/disk.ts";
import { Storage } from "./storage/storage.ts";
import type { Clock } from "./types.ts";

export interface RegistryOptions {
  /** The folder of the log and the snapshots. If absent, the state is kept in memory only. */
  readonly dir?: string;
  readonly plan: AddressPlan;
  readonly clock?: Clock;
  /** How many changes are kept per resource for watchers that resume; default 1000. */
  readonly historyLimit?: number;
  /** The fields of the built-in kinds, against which requests are checked. If absent, any field is accepted. */
  readonly schemas?: SchemaSource;
  /** How many bytes are logged before the first snapshot; default 16 MiB. */
  readonly snapshotBytes?: number;
  /**
   * How often the free disk space is checked; default 500 ms. On a full disk, changes wait for space for about seven
   * checks.
   */
  readonly pollMs?: number;
}

/**
 * Opens the registry, with the namespaces that every cluster has. Rejects with ClusterError `unreadable-state` if the
 * state in the folder is damaged, and with WalError `locked` if another process uses it.
 */
export async function openRegistry(options: RegistryOptions): Promise<ApiRegistry> {
  const { plan, clock = systemClock, schemas } = options;
  const storage = await openStorage(options);
  const registry = new StorageRegistry({ storage, plan, clock, ...(schemas && { schemas }) });
  await createSystemNamespaces(registry);
  return registry;
}

async function openStorage(options: RegistryOptions): Promise<Storage> {
  const { dir, historyLimit = 1000, snapshotBytes = 16 << 20, pollMs = 500 } = options;
  if (dir === undefined) return new Storage({ historyLimit });
  const journal = await DiskJournal.open({ dir, snapshotBytes, pollMs });
  const storage = new Storage({ historyLimit, journal });
  await journal.recover(storage).catch(async (error) => {
    await journal.close();
    throw error;
  });
  return storage;
}

async function createSystemNamespaces(registry: ApiRegistry): Promise<void> {
  for (const name of systemNamespaces) {
    if (registry.get("namespaces", "", name)) continue;
    await registry.create("namespaces", { metadata: { name } }, { fieldManager: "kube-apiserver" });
    await registry.create("serviceaccounts", { metadata: { name: "default", namespace: name } }, accountWriter);
  }
}

/** The service-account controller would create these accounts a moment later, but the first pods need them now. */
const accountWriter = { fieldManager: "kube-controller-manager" };
