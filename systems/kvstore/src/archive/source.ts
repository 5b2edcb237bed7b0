/** A running kvstore, as the backup agent sees it: base backups come from replicas, and the log from primaries. */
import { BackupError, DivergedError, isBackupError, isDiverged } from "@coracle/backup";
import type {
  BackupSource,
  BaseFacts,
  BaseTools,
  ContentPart,
  LogBatch,
  Position,
  SourceMember,
} from "@coracle/backup/archive";
import { positionIn } from "../backup/snapshot-sources.ts";
import { Client, chunksFrom } from "../client/client.ts";
import { KvStoreError, messageOf } from "../errors.ts";
import { jsonIn } from "../find-shards.ts";
import type { MemberReport } from "../server/commands/archive.ts";
import { closedState, setClosed } from "./close.ts";
import { BASE_FILE, ContentDigest, describeKeys, PAGES_FILE } from "./content.ts";
import { EventFinder, isWrite } from "./events.ts";
import { CLOCK_TOLERANCE_MS, checkWrittenBy, readAfter } from "./log.ts";
import { type Member, Members, type Seed } from "./members.ts";
import { WatchedMember } from "./watched-member.ts";

type LogPosition = Position & { readonly timeMs?: number | undefined };
type WriteFile = Parameters<BackupSource["takeBase"]>[1];

/** Before its first byte, a member writes all its changes to the data file. */
const BASE_TIMEOUT_MS = 60_000;
const WATCH_TIMEOUT_MS = 5000;
const WAIT_FOR_SHARD_0_MS = 200;
const WAIT_FOR_OTHER_SHARDS_MS = 2000;
const ORIGIN: Position = { epoch: 0, index: 0 };

/** Where the last read of a shard's log has ended. */
interface Cursor {
  readonly client: Client;
  readonly index: number;
  readonly events: EventFinder;
}

export class KvSource implements BackupSource {
  readonly #members: Members;
  readonly #cursors = new Map<number, Cursor>();
  /** The members whose last base backup has failed. The next attempt takes another. */
  readonly #failed = new Set<string>();
  #store: string | undefined;

  constructor(seed: Seed) {
    this.#members = new Members(seed);
  }

  async describe(signal: AbortSignal): Promise<{ store: string; shards: readonly number[] }> {
    const startedAt = performance.now();
    const isTrusted = (report: MemberReport) => performance.now() - startedAt >= trustedAfterMs(report, this.#store);
    const { report } = (await this.#members.search(isTrusted, signal)) ?? {};
    if (!report?.store) throw this.#members.unavailable("No primary of kvstore answers.");
    const { store, shards, idleShards = [] } = report;
    this.#store = store;
    // A shard is archived before it gets slots. But until then, the others don't wait for one that can't be read.
    const isLeftOut = (shard: number): boolean =>
      idleShards.includes(shard) && this.#members.isLeaderless(store, shard);
    return { store, shards: shards.filter((shard) => !isLeftOut(shard)) };
  }

  async logEnd(shard: number, signal: AbortSignal): Promise<Position & Pick<LogBatch, "lineage">> {
    const { applied, lineage } = (await this.#members.findPrimary(this.#store, shard, signal)).report;
    return { ...applied, ...(lineage && { lineage }) };
  }

  /** Slots reach a new shard sooner than its first base backup can be taken. But it began empty. */
  async origin(shard: number, signal: AbortSignal): Promise<BaseFacts | undefined> {
    if (shard === 0 || this.#members.lostShards.has(shard)) return undefined;
    try {
      const timeMs = await this.#lastTimeAt(shard, ORIGIN, signal);
      return { position: ORIGIN, timeMs, digest: new ContentDigest().digest, summary: describeKeys(0), isEmpty: true };
    } catch (error) {
      if (isBackupError(error, "log-gap")) return undefined;
      throw error;
    }
  }

  async readLog(shard: number, after: LogPosition, signal: AbortSignal): Promise<LogBatch> {
    const isBeingRestored = () => this.#members.lostShards.has(shard) && !this.#members.restoredShards.has(shard);
    try {
      const batch = await this.#readLog(shard, after, signal);
      if (isBeingRestored()) this.#members.restoredShards.add(shard);
      return batch;
    } catch (cause) {
      if (!isBackupError(cause, "log-gap")) throw cause;
      // A shard that had lost its data answers again only after a restore. Its new log belongs to the same store.
      if (isBeingRestored()) throw new BackupError("log-gap", cause.message, { cause });
      if (isDiverged(cause)) throw cause;
      const { index } = await this.logEnd(shard, signal);
      if (index >= after.index) throw cause;
      throw new DivergedError(`The primary's log ends at entry ${index}, but the archive has entry ${after.index}.`);
    }
  }

  #readLog(shard: number, after: LogPosition, signal: AbortSignal): Promise<LogBatch> {
    return this.#members.onPrimary(this.#store, shard, signal, async (client) => {
      const last = this.#cursors.get(shard);
      const cursor = last?.index === after.index ? last : undefined;
      if (cursor?.client !== client && after.timeMs !== undefined) await checkWrittenBy(client, after, after.timeMs);
      const { entries, ...page } = await readAfter(client, after);
      const events = cursor?.events ?? new EventFinder();
      this.#cursors.set(shard, { client, events, index: after.index + entries.length });
      return { ...page, entries, events: events.find(entries), hasWrites: entries.some(isWrite) };
    });
  }

  digestPart(shard: number, cursor: string | undefined, signal: AbortSignal): Promise<ContentPart | undefined> {
    return this.#members.onPrimary(this.#store, shard, signal, (client) =>
      client.call("ARCHIVE", "DIGEST", cursor ?? "").then(jsonIn<ContentPart>, (error: unknown) => {
        if (messageOf(error).startsWith("ERR unknown subcommand")) return undefined;
        throw error;
      }),
    );
  }

  async members(): Promise<readonly SourceMember[]> {
    return this.#members.known
      .filter(({ report }) => report.store === this.#store && !report.mayHaveLostData)
      .map(
        ({ endpoint, report: { id, shard } }) =>
          new WatchedMember(id, shard, () => this.#members.targetOf(endpoint, WATCH_TIMEOUT_MS)),
      );
  }

  async takeBase(
    shard: number,
    write: WriteFile,
    signal: AbortSignal,
    _previous?: BaseFacts,
    tools?: BaseTools,
  ): Promise<BaseFacts> {
    const { endpoint, report } = await this.#chooseMember(shard, signal);
    await using client = await Client.open(this.#members.targetOf(endpoint, BASE_TIMEOUT_MS));
    const close = (): void => void client[Symbol.asyncDispose]();
    signal.throwIfAborted();
    signal.addEventListener("abort", close);
    try {
      // While an upgrade may still be rolled back, the older release must be able to restore the newest backup.
      const isPages = report.servesPages && this.#members.known.every((member) => member.report.servesPages);
      const position = positionIn(await client.call("ARCHIVE", isPages ? "PAGES" : "BASE"));
      const lastTimeMs = await this.#lastTimeAt(shard, position, signal);
      const content = new ContentDigest(report.slots);
      if (report.usedBytes) tools?.onSize?.(report.usedBytes);
      if (isPages) await write(PAGES_FILE, content.checkPages(position, chunksFrom(client)));
      else await write(BASE_FILE, content.check(chunksFrom(client)));
      const { digest, keys, storeTimeMs } = content;
      const timeMs = Math.max(lastTimeMs, storeTimeMs > lastTimeMs + CLOCK_TOLERANCE_MS ? 0 : storeTimeMs);
      return { position, timeMs, digest, summary: describeKeys(keys), isEmpty: keys === 0 };
    } catch (cause) {
      if (!(cause instanceof KvStoreError) || signal.aborted) throw cause;
      this.#failed.add(report.id);
      throw new KvStoreError(cause.code, `The copy of ${report.id} failed: ${cause.message}`, { cause });
    } finally {
      signal.removeEventListener("abort", close);
    }
  }

  setClosed(reason: string | undefined, signal: AbortSignal, note?: string): Promise<void> {
    return setClosed(this.#members, reason, signal, note);
  }

  closedState(): ReturnType<typeof closedState> {
    return closedState(this.#members);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#members[Symbol.asyncDispose]();
  }

  /** A replica that has all that is committed now; else the primary. */
  async #chooseMember(shard: number, signal: AbortSignal): Promise<Member> {
    const primary = await this.#members.findPrimary(this.#store, shard, signal);
    const { store, applied } = primary.report;
    const isReplica = (report: MemberReport) =>
      report.role === "replica" && report.shard === shard && report.store === store && !this.#failed.has(report.id);
    const isCurrent = (report: MemberReport) => isReplica(report) && report.applied.index >= applied.index;
    const hasReplica = (await this.#members.survey(isReplica)).some(({ report }) => isReplica(report));
    const replica = hasReplica ? await this.#members.search(isCurrent, signal) : undefined;
    if (!replica) this.#failed.clear();
    return replica ?? primary;
  }

  /** The last known time at which the log ended at this position. Rejects with `log-gap` if it never did. */
  #lastTimeAt(shard: number, position: Position, signal: AbortSignal): Promise<number> {
    return this.#members.onPrimary(this.#store, shard, signal, async (client) => {
      for (let after = position; ;) {
        const { entries, completeAtMs } = await readAfter(client, after, 1);
        const next = entries.find(({ data }) => data.length > 0);
        if (next) return next.timeMs - 1;
        if (completeAtMs !== undefined) return completeAtMs;
        after = entries.at(-1) ?? after;
        signal.throwIfAborted();
      }
    });
  }
}

/**
 * How long to wait for a better answer before this member's word on the store counts. Shard 0's primary knows best,
 * unless it has lost its disks: then it looks like a new store.
 */
function trustedAfterMs({ role, store, shard, slots, members }: MemberReport, knownStore: string | undefined): number {
  if (role !== "primary" || store === undefined) return Number.POSITIVE_INFINITY;
  if (shard !== 0) return slots?.length ? WAIT_FOR_SHARD_0_MS : Number.POSITIVE_INFINITY;
  const isCertain = slots !== undefined || store === knownStore || members.every((member) => member.shard === 0);
  return isCertain ? 0 : WAIT_FOR_OTHER_SHARDS_MS;
}
