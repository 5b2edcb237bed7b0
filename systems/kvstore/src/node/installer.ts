/**
 * A member's part when a store without data is restored from its archive. The data folder goes through these states:
 *
 *   install/copy    is staged beside the member's own empty state and log, and can be given up.
 *   installed       is that copy with a new log, once the agent has compared all copies. The process then restarts.
 *   state, log      are replaced by those in `installed`, before they are opened.
 *
 * The Lease goes on naming the lost data until all members have got that far. They then found a group with a new id.
 *
 * An empty store that serves is replaced in the same way. Its members take the second step only once they have stopped,
 * and are still empty. So one that has acknowledged a write never does, and without it the others found nothing.
 *
 * A standby's copy (../archive/standby) stays in the first state, and follows the archive, until it is promoted. A majority
 * is enough for that, since the group that they replace has never served. Each of the others empties its disk, and copies.
 *
 * @format kvstore: `install/` and `installed/`
 * `install/receipt.json` identifies the member's last restore from the archive. `install/copy/` contains an unfinished
 * copy of the backup. `installed/` contains the finished copy until the next start.
 * @since 0.4.0: older releases ignore both folders. Finish the restore before a downgrade.
 */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import {
  type CommitOrder,
  type Installer,
  type InstallerState,
  type InstallJob,
  InstallReceiver,
  type StandbyCopies,
} from "@coracle/backup/member";
import { defined } from "@coracle/base";
import { pause } from "@coracle/base/async";
import { makeFolderDurably, renameDurably } from "@coracle/base/files";
import { beginLog, inSyncOf, type MemberLog } from "@coracle/lease-log";
import type { CopyFacts } from "../archive/install/review.ts";
import type { StandbyOptions } from "../archive/standby/copy.ts";
import { KvStoreError } from "../errors.ts";
import { DEFAULT_RULES_SETTING } from "../server/acl/default-rules.ts";
import type { InstallOffer } from "../server/backend.ts";
import { METADATA_KINDS, metadataNames } from "../store/metadata.ts";
import type { Store } from "../store/store.ts";
import type { DiskGuard } from "../store/writer/disk-guard.ts";
import { STATE_FOLDER } from "./member-data.ts";
import type { ReplicaOptions } from "./replica-options.ts";
import { mibToBytes } from "./settings.ts";

const LOG_FOLDER = "log";
const INSTALLED_FOLDER = "installed";
const SIZE_VALID_MS = 10_000;
const SIZE_WAIT_MS = 500;
const NO_LEASE: InstallerState = { kind: "starting", reason: "knows of no Lease" };
const LEFT_OUT: InstallerState = { kind: "starting", reason: "has missed the promotion" };

interface Member {
  readonly store: Store;
  readonly log: Pick<MemberLog, "status" | "dataId">;
  readonly disk: Pick<DiskGuard, "check" | "room">;
  restart(reason: string): void;
}

const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true });

/** Call this with the folder locked. It can be repeated after a crash at any point. */
export async function moveInstalledIntoPlace(dataDir: string): Promise<void> {
  for (const name of [STATE_FOLDER, LOG_FOLDER]) {
    const installed = join(dataDir, INSTALLED_FOLDER, name);
    if (!existsSync(installed)) continue;
    await remove(join(dataDir, name));
    await renameDurably(installed, join(dataDir, name));
  }
  await remove(join(dataDir, INSTALLED_FOLDER));
}

/** Undefined for a member that runs alone. The port stays closed until the agent asks a member that could need it. */
export async function openInstaller(options: ReplicaOptions, member: Member) {
  const { id, host, settings, peers, proof, topology, readSize } = options;
  if (!peers || !proof || !("secrets" in proof)) return undefined;
  const installer = new MemberInstaller(options, member);
  const [dir, address] = [join(settings.dataDir, "install"), { host, port: settings.installPort }];
  const receiver = await InstallReceiver.open({ id, dir, address, secrets: proof.secrets, installer });
  const { firstLoad, arbiter } = options;
  const makeWayIfLeftOut = (): void => {
    if (receiver.state === LEFT_OUT) installer.startEmpty();
  };
  if (firstLoad?.isStandby)
    firstLoad.mayOpen = () => !installer.isRestarting && ![LEFT_OUT, NO_LEASE].includes(receiver.state);
  const unsubscribe = arbiter.subscribe(makeWayIfLeftOut);
  const recentSize = cachedSize(readSize);
  return {
    get isHolding() {
      return receiver.isHolding;
    },
    /** Call this after the server and the log have stopped, while the store is open. */
    async stop(): Promise<void> {
      unsubscribe();
      await receiver.stop();
      if (installer.isEmptying) await receiver.clear();
      await installer.onStopped?.();
    },
    async offer(isPartial = false): Promise<InstallOffer> {
      const { state } = receiver;
      const record = member.store.isRestoring ? undefined : member.store.ownership.record;
      const port = state.kind === "occupied" && !isPartial ? undefined : await receiver.listen();
      const size = port === undefined ? 0 : ((await (isPartial ? recentSize : readSize)?.()) ?? 0);
      return { ...state, port, size, peers: installer.peers, shards: topology?.wanted(), record };
    },
  };
}

/** A standby's agent asks every few seconds, also while the Kubernetes API is away. It is 0 until the first answer. */
function cachedSize(readSize: ReplicaOptions["readSize"]): () => Promise<number> {
  let [size, readAt] = [0, -Infinity];
  const read = async (): Promise<void> => {
    readAt = performance.now();
    size = (await readSize?.().catch(() => size)) ?? 0;
  };
  return async () => {
    if (performance.now() - readAt >= SIZE_VALID_MS) await Promise.race([read(), pause(SIZE_WAIT_MS)]);
    return size;
  };
}

/** Loaded scripts don't count: clients send them again. */
const isEmpty = (store: Store): boolean =>
  !store.isRestoring &&
  store.count().size === 0 &&
  !store.isImporting &&
  !store.staged &&
  METADATA_KINDS.every((kind) => kind === "scripts" || metadataNames(store.ownership.space.parts, kind).length === 0);

class MemberInstaller implements Installer {
  onStopped: (() => Promise<void>) | undefined;
  isRestarting = false;
  isEmptying = false;
  readonly #options: ReplicaOptions;
  readonly #member: Member;
  /** An earlier process may have acknowledged the entries up to here. */
  readonly #indexAtStart: number;

  constructor(options: ReplicaOptions, member: Member) {
    this.#options = options;
    this.#member = member;
    this.#indexAtStart = member.log.status().lastProposedIndex ?? Infinity;
  }

  /** All that may have data of this shard. */
  get peers(): readonly string[] {
    return [...(this.#named?.members ?? []), ...(this.#options.peers?.peers() ?? []).map(({ id }) => id)];
  }

  state(job: InstallJob | undefined): InstallerState {
    const { log, store } = this.#member;
    const { lostData, awaitsFounding, primary } = log.status();
    if (this.isRestarting) return { kind: "starting", reason: "is restarting" };
    if (!this.#named) return NO_LEASE;
    if (lostData === "all" || awaitsFounding) return { kind: "waiting" };
    const isInstalled = job !== undefined && log.dataId === this.#dataIdOf(job);
    // A seal is no proof that it has taken part: only its log's id is.
    if (!isInstalled && this.#hasNeverServed && log.dataId !== this.#named.dataId) return LEFT_OUT;
    const isAwaited = this.#options.firstLoad?.isAwaited === true;
    // What it copies from its primary may be nothing at all.
    if (isAwaited && store.isRestoring && !isInstalled) return { kind: "starting", reason: "is catching up" };
    const isNew = isAwaited && !store.isRestoring && store.count().size === 0;
    if (isNew && !isInstalled && log.dataId !== undefined) return { kind: "waiting" };
    // While the others restart on their copies, it may drop out of the in-sync set.
    const isRunning = log.dataId === this.#named.dataId && (!lostData || job !== undefined);
    if (isRunning && !isInstalled && !this.#options.restoreGate?.isClosed && isEmpty(store)) return this.#emptyState();
    if (lostData) return { kind: "occupied", reason: "has old data" };
    if (log.dataId === undefined || (isInstalled && !primary)) return { kind: "starting", reason: "knows no primary" };
    return { kind: isInstalled ? "installed" : "occupied", reason: "is part of a running store" };
  }

  #emptyState(): InstallerState {
    const { log, store } = this.#member;
    if (store.applied().index < Math.min(this.#indexAtStart, log.status().lastProposedIndex ?? Infinity))
      return { kind: "starting", reason: "has not replayed its log" };
    return { kind: "waiting", emptyStore: store.ownership.record?.storeId ?? log.dataId };
  }

  async freeBytes(): Promise<number> {
    const { disk } = this.#member;
    await disk.check();
    return disk.room.availableBytes;
  }

  readonly stage: Installer["stage"] = async (context, history) => {
    const { maxmemory, maxmemoryPolicy } = this.#options.settings;
    const evictionBytes = maxmemory > 0 && maxmemoryPolicy !== "noeviction" ? maxmemory : Infinity;
    this.#options.logger.info("installing a backup", { ...context.job.source });
    const { stageCopy } = await import("../archive/install/stage.ts");
    return stageCopy(context, history, { stateFolder: STATE_FOLDER, evictionBytes });
  };

  readonly standby: StandbyCopies = {
    load: async (...args) => (await import("../archive/standby/copy.ts")).loadCopy(this.#standbyOptions, ...args),
    open: async (dir) => (await import("../archive/standby/copy.ts")).openCopy(this.#standbyOptions, dir),
  };

  get #standbyOptions(): StandbyOptions {
    const { topology, settings } = this.#options;
    return {
      ownConfig: defined({
        maxmemory: settings.maxmemory > 0 ? String(settings.maxmemory) : undefined,
        "maxmemory-policy": settings.maxmemory > 0 ? settings.maxmemoryPolicy : undefined,
        "notify-keyspace-events": settings.notifyKeyspaceEvents || undefined,
        [DEFAULT_RULES_SETTING]: settings.defaultUserRules || undefined,
      }),
      shard: topology?.shard ?? 0,
      stateFolder: STATE_FOLDER,
      reserveBytes: mibToBytes(settings.diskReserveMib),
    };
  }

  async commit({ job, dir, copy, members }: CommitOrder): Promise<void> {
    const { id, settings } = this.#options;
    const [dataId, replaces] = [this.#dataIdOf(job), this.#named?.dataId];
    const { log, store, restart } = this.#member;
    // Once the group is founded, a disk from before its commit copies from the primary.
    if (log.dataId === dataId || replaces === dataId || replaces === undefined) return;
    const isServing = this.state(job).emptyStore !== undefined;
    const stranger = this.peers.find((peer) => !members.includes(peer));
    if (stranger && !job.promotion)
      throw new KvStoreError("refused", `${stranger} has no part in the restore, and may have data`);
    const { position: at } = copy.details as Pick<CopyFacts, "position">;
    await remove(join(dir, LOG_FOLDER));
    await beginLog({ dir: join(dir, LOG_FOLDER), id, at, group: { dataId, members, replaces } });
    this.isRestarting = true;
    this.onStopped = async () => {
      // The count may lack what is only in memory.
      await store.flush();
      if (!isServing || isEmpty(store)) await renameDurably(dir, join(settings.dataDir, INSTALLED_FOLDER));
    };
    restart("to serve the backup that it has installed");
  }

  /** As the primary of the empty group, it would keep the Lease from the others. */
  makeWay(job: InstallJob): void {
    if (this.#hasNeverServed && this.#member.log.dataId !== this.#dataIdOf(job)) this.startEmpty();
  }

  startEmpty(): void {
    const { dataDir } = this.#options.settings;
    [this.isRestarting, this.isEmptying] = [true, true];
    this.onStopped = async () => {
      const dir = join(dataDir, "install");
      await this.#member.store.flush();
      if (!isEmpty(this.#member.store)) return;
      for (const name of [STATE_FOLDER, LOG_FOLDER]) await makeFolderDurably(join(dir, name), 0o700);
      await renameDurably(dir, join(dataDir, INSTALLED_FOLDER));
    };
    this.#member.restart("to copy from the members that were promoted without it");
  }

  /** Whether its disk has a standby's empty group. */
  get #hasNeverServed(): boolean {
    const [{ firstLoad }, { log, store }] = [this.#options, this.#member];
    return firstLoad?.isStandby === true && firstLoad.hasWaited === true && log.dataId !== undefined && isEmpty(store);
  }

  get #named() {
    return inSyncOf(this.#options.arbiter.observed?.annotations);
  }

  /** That of the first shard is also the id of a store without shards. */
  #dataIdOf({ id }: InstallJob): string {
    const shard = this.#options.topology?.shard ?? 0;
    return shard === 0 ? id : createHash("sha256").update(`${id}/${shard}`).digest("hex").slice(0, id.length);
  }
}
