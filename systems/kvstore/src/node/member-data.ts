/** A member's data: its store and its log, under the guard that takes them out of service and repairs them. */

import { join } from "node:path";
import { isStarvedSinceStart } from "@coracle/base/cpu-pressure";
import { createPace, damageIn } from "@coracle/base/integrity";
import { type DataGuard, guardData, LeaseLogError, type MemberLog } from "@coracle/lease-log";
import { type HealthServer, type IntegrityMonitor, logSink, monitorIntegrity, privateFolder } from "@coracle/pod";
import { KvStoreError } from "../errors.ts";
import { workLimitsOf } from "../server/work-limits.ts";
import { LongWrites } from "../server/writes/long-writes.ts";
import type { Query } from "../store/apply/operations.ts";
import { openStore, type Store } from "../store/store.ts";
import { COMMANDS_VERSION } from "../store/versions.ts";
import { createDiskGuard, type DiskGuard } from "../store/writer/disk-guard.ts";
import { maxCommandBytesOf, NO_PEERS, type ReplicaOptions } from "./replica-options.ts";
import { mibToBytes } from "./settings.ts";

export const STATE_FOLDER = "state";

interface MemberData {
  readonly store: Store;
  readonly log: MemberLog;
  readonly disk: DiskGuard;
  readonly longWrites: LongWrites;
}

interface StoreHooks {
  readonly query: Query;
  readonly restart: (reason: string) => void;
}

/** Locks the data folder. Rejects with `locked`. */
export async function guardMember(options: ReplicaOptions, restart: (reason: string) => void): Promise<DataGuard> {
  const { id, settings, host, peers, proof, logger } = options;
  await privateFolder(settings.dataDir);
  return guardData({
    id,
    dir: settings.dataDir,
    stateFiles: [STATE_FOLDER],
    listen: peers !== undefined,
    peers: peers ?? NO_PEERS,
    proof,
    tls: settings.membersTls ? undefined : false,
    cluster: settings.leaseName,
    host,
    port: settings.replicationPort,
    logger: logSink(logger),
    ignoreDamage: settings.ignoreDamage,
    skipEntry: settings.skipEntry,
    restart,
  }).catch((cause: unknown) => {
    const isLocked = cause instanceof LeaseLogError && cause.code === "locked";
    throw isLocked ? new KvStoreError("locked", cause.message, { cause }) : cause;
  });
}

export function monitorData(guard: DataGuard, health: HealthServer, options: ReplicaOptions): IntegrityMonitor {
  const { id, peers, topology, logger } = options;
  return monitorIntegrity({
    source: guard,
    quarantine: guard.quarantine,
    health,
    logger,
    member: id,
    prefix: "kvstore",
    // A store can get shards while it runs. Without replication, no other pod has the same data.
    get group() {
      if (!peers) return id;
      return topology?.wanted() === undefined ? undefined : `shard ${topology.shard}`;
    },
  });
}

/** With damaged data, this waits until an intact primary grants a repair. A lone member rejects with `damaged`. */
export const openData = (guard: DataGuard, options: ReplicaOptions, hooks: StoreHooks): Promise<MemberData> =>
  guard
    .open(() => openStoreAndLog(guard, options, hooks))
    .catch((cause: unknown) => {
      const damage = damageIn(cause);
      if (!damage) throw cause;
      const message =
        `${damage.file} is damaged: ${damage.problem}. No other copy is known, and nothing was moved or deleted. ` +
        "Either restore the last backup into an empty folder, or set IGNORE_DAMAGE=true to serve what is readable.";
      throw new KvStoreError("damaged", message, { cause });
    });

async function openStoreAndLog(
  guard: DataGuard,
  options: ReplicaOptions,
  { query, restart }: StoreHooks,
): Promise<MemberData> {
  const { settings, arbiter, logger, metrics, timing } = options;
  let log: MemberLog | undefined;
  let hasWriteFailed = false;
  const logBytes = (): number => log?.sizeBytes ?? 0;
  const reserveBytes = mibToBytes(settings.diskReserveMib);
  const disk = createDiskGuard(settings.dataDir, reserveBytes, () => ({ ...store.use, logBytes: logBytes() }));
  const store: Store = await openStore({
    dir: join(settings.dataDir, STATE_FOLDER),
    query,
    disk,
    now: () => log?.time().nowMs ?? Date.now(),
    warn: logger.warn.bind(logger),
    // That takes a starved member seconds, and in a rollout it may have to lead as soon as it is ready.
    startsWriter: isStarvedSinceStart(),
    onWriteFailure: () => {
      if (!hasWriteFailed) void restartUnlessDamaged(store, restart);
      hasWriteFailed = true;
    },
    onDamage: (damage) => guard.onDamage(damage),
    ignoreDamage: settings.ignoreDamage,
  });
  const longWrites = new LongWrites(store, workLimitsOf(settings.maxCommandMib));
  try {
    log = await guard.openLog({
      arbiter,
      stateMachine: store,
      longEntries: longWrites,
      mode: settings.replicationMode,
      minInSync: Math.max(1, settings.minInSync),
      failsafe: settings.failsafe,
      fastFailover: settings.fastFailover,
      commandsVersion: COMMANDS_VERSION,
      isFull: () => disk.refusal(false) !== undefined || store.problem?.code === "disk-full",
      isShort: () => disk.isShort,
      hasRoomFor: (sizeBytes) => disk.fits(sizeBytes, store.use.sizeBytes + logBytes()),
      limits: { maxCommandBytes: maxCommandBytesOf(settings) },
      metrics,
      timing: { bootstrapWaitMs: Infinity, ...timing },
    });
    return { store, log, disk, longWrites };
  } catch (error) {
    await longWrites.stop();
    await store.close();
    throw error;
  }
}

/** Damage is repaired once the scrubber reports it. Other causes, such as a spoilt lock file, end with the process. */
async function restartUnlessDamaged(store: Store, restart: StoreHooks["restart"]): Promise<void> {
  const damage = await store.scrub?.(createPace(1)).catch(damageIn);
  if (!damage) restart("because the data file can't be written");
}
