/**
 * Keeps the copy of a standby's member. A request that does not fit its state does nothing, and `state` shows why. Calls
 * must not overlap; loading, opening and scrubbing go on in the background, and `tick` takes in their results.
 *
 * Invariants:
 * 1. The record names a copy only once that is whole. The one before is deleted only then.
 * 2. The record's `untilMs` holds for what is durable, and its `span` is written before any entry of that span is applied.
 * 3. Once the record has a seal, the copy takes no entry and is not replaced.
 */
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "@coracle/base";
import { isBackupError } from "../errors.ts";
import { chunksOf } from "../format/objects.ts";
import type { LogEntry, ShardFacts, StagedCopy } from "../source.ts";
import { decodeLog } from "./protocol.ts";
import { Staging } from "./staging.ts";
import type { StandbyDisk, StandbyRecord } from "./standby-disk.ts";
import type { CopyRecord, CopyState, StandbyRequests as Requests, StandbyState } from "./standby-protocol.ts";
import type { Installer, InstallJob, StandbyCopy } from "./types.ts";

/** A crash costs this much of the log, which the agent sends again. */
const FLUSH_EVERY_MS = 5000;
const REOPEN_AFTER_MS = 15_000;
/** Each attempt at an entry that has failed closes the copy, which can't be promoted meanwhile. */
const APPLY_AGAIN_MS = 120_000;

interface Task {
  readonly stop: AbortController;
  readonly ended: Promise<void>;
}

export class StandbyKeeper {
  readonly #disk: StandbyDisk;
  readonly #installer: Pick<Installer, "standby">;
  readonly #now: () => number;
  #record: StandbyRecord = { count: 0 };
  #copy: StandbyCopy | undefined;
  #opening: Promise<void> | undefined;
  #loading: { readonly staging: Staging; readonly timeMs: number } | undefined;
  #scrubbing: Task | undefined;
  #scrubbed: CopyState["scrubbed"];
  #batch: { readonly id: string; readonly pieces: Buffer[]; sizeBytes: number } | undefined;
  /** What has changed of the copy's record since the last flush. */
  #unsaved: Partial<CopyRecord> | undefined;
  /** The last entry before one that could not be applied. */
  #limit: { readonly index: number; readonly atMs: number } | undefined;
  /** Of a task in the background. */
  #error: unknown;
  #failure: string | undefined;
  readonly #times = { advanced: 0, flushed: 0, held: 0, reopen: 0 };

  constructor(disk: StandbyDisk, installer: Pick<Installer, "standby">, now = Date.now) {
    this.#disk = disk;
    this.#installer = installer;
    this.#now = now;
  }

  get isEmpty(): boolean {
    return this.#record.count === 0 && this.#record.token === undefined;
  }

  get state(): StandbyState | undefined {
    const { copy: record, next, token, seal } = this.#record;
    const [copy, nowMs] = [this.#copy, this.#now()];
    const { headway, wanted } = this.#loading?.staging ?? {};
    if (!this.#installer.standby) return undefined;
    return {
      copy: record &&
        copy && {
          ...record,
          ...this.#unsaved,
          position: { epoch: copy.position.epoch, index: copy.position.index },
          details: copy.details,
          stillMs: nowMs - this.#times.advanced,
          isScrubbing: this.#scrubbing !== undefined,
          scrubbed: this.#scrubbed,
        },
      isClosed: record !== undefined && !copy,
      ...(next && { next: { base: next.base, done: this.#loading && (headway?.done ?? 0), wanted } }),
      failure: this.#failure,
      hold: token === undefined ? undefined : { token, idleMs: nowMs - this.#times.held },
      seal,
    };
  }

  dirOf(copy: number): string {
    return this.#disk.dirOf(copy);
  }

  async start(): Promise<void> {
    const record = await this.#disk.read();
    this.#times.held = this.#now();
    if (record) this.#record = record;
    else await this.#disk.remove();
    this.#open();
  }

  async stop(): Promise<void> {
    await this.#stopLoading();
    await this.#flush().catch(() => undefined);
    await this.#close();
  }

  async remove(): Promise<void> {
    if (this.isEmpty) return;
    await this.#stopLoading();
    await this.#close();
    await this.#disk.remove();
    this.#record = { count: 0 };
  }

  /** Call this before each request, and every second. */
  async tick(): Promise<void> {
    if (this.#error) await this.#fail(this.#error);
    if (this.#loading && !this.#loading.staging.headway)
      await this.#endLoad(this.#loading.staging, this.#loading.timeMs);
    if (this.#now() >= this.#times.reopen) this.#open();
    if (Math.abs(this.#now() - this.#times.flushed) >= FLUSH_EVERY_MS) await this.#guarded(() => this.#flush());
  }

  /** Resolves once a load wants a piece or has ended, or after a second. */
  async settled(): Promise<void> {
    await this.#loading?.staging.settled();
  }

  async load({ token, origin, base, replaces }: Requests["load"]): Promise<void> {
    const { copy, next, count } = this.#record;
    const copies = this.#installer.standby;
    if (!copies || !this.#isOpenTo(token) || replaces !== copy?.number) return;
    const isSame = next?.store === origin.store && next.shard === origin.shard && next.base === origin.base;
    if (isSame && this.#loading) return;
    await this.#stopLoading();
    if (!isSame) await this.#write({ count: count + 1, next: origin });
    const dir = this.dirOf(this.#record.count);
    const staging = new Staging({ shard: origin.shard, base }, (context, history) =>
      copies.load({ ...context, dir }, history),
    );
    [this.#loading, this.#failure] = [{ staging, timeMs: base.timeMs }, undefined];
  }

  takePiece({ base, ...cursor }: Requests["base-piece"], bytes: Buffer): void {
    this.#times.held = this.#now();
    if (this.#record.next?.base === base) this.#loading?.staging.take({ ...cursor, bytes });
  }

  async append(request: Requests["append"], bytes: Buffer): Promise<void> {
    const { token, afterIndex, span, untilMs, shards } = request;
    const [copy, record] = [this.#copy, this.#record.copy];
    if (!this.#isOpenTo(token) || record?.number !== request.copy || copy?.position.index !== afterIndex) return;
    const whole = this.#collect(request, bytes);
    if (!whole) return;
    await this.#guarded(async () => {
      if (span !== record.span) await this.#write({ copy: { ...record, span } });
      const { value: entries = [] } = await decodeLog(chunksOf(whole)).next();
      await this.#apply(copy, entries, shards);
      const [applied, knownMs] = [copy.position.index - afterIndex, this.#unsaved?.untilMs ?? record.untilMs];
      assert(applied >= 0 && applied <= entries.length, "a copy moves only by the entries that it is given");
      const reachedMs = Math.max(knownMs, applied === entries.length ? untilMs : 0);
      if (applied === 0 && reachedMs === knownMs) return;
      this.#unsaved = { ...this.#unsaved, untilMs: reachedMs };
      this.#times.advanced = this.#now();
      if (!this.#limit) this.#failure = undefined;
      if (applied === 0 || !this.#record.next) return;
      // The object that it was to do without has arrived.
      await this.#stopLoading();
      await this.#write({ next: undefined });
    });
  }

  /** Resolves once the scrub has its view of the copy. */
  async scrub({ copy: number, index }: Requests["scrub"]): Promise<void> {
    const copy = this.#copy;
    if (this.#scrubbing || this.#record.copy?.number !== number || copy?.position.index !== index) return;
    const stop = new AbortController();
    const run = async (onBegun: () => void): Promise<void> => {
      try {
        this.#scrubbed = { index, digest: await copy.scrub(stop.signal, onBegun) };
        this.#unsaved = { ...this.#unsaved, scrubbedAtMs: this.#now() };
      } catch (error) {
        if (!stop.signal.aborted && !isBackupError(error, "unavailable")) this.#error = error;
      }
    };
    await new Promise<void>((resolve) => {
      const ended = run(resolve).then(() => {
        this.#scrubbing = undefined;
        resolve();
      });
      this.#scrubbing = { stop, ended };
    });
  }

  async drop({ copy }: Requests["drop"]): Promise<void> {
    if (!this.#isOpenTo(undefined) || this.#record.copy?.number !== copy) return;
    await this.#close();
    await this.#write({ copy: undefined });
    this.#failure = "its copy differed from those of the other members";
  }

  async hold({ token }: Requests["hold"]): Promise<void> {
    this.#times.held = this.#now();
    await this.#guarded(() => this.#flush());
    if (token !== this.#record.token) await this.#write({ token });
  }

  async release({ token }: Requests["release"]): Promise<void> {
    if (this.#isOpenTo(token)) await this.#write({ token: undefined });
  }

  /** A seal that a crash has interrupted goes on with its own job. */
  async seal({ token, position, job, shards }: Requests["seal"]) {
    const { copy: record, seal = { job, shards } } = this.#record;
    const copies = this.#installer.standby;
    if (!copies || !record || token !== this.#record.token) return undefined;
    if (!this.#record.seal) {
      if (!isDeepStrictEqual(this.state?.copy?.position, position)) return undefined;
      await this.#stopLoading();
      await this.#stopScrubbing();
      await this.#flush();
      await this.#write({ seal, next: undefined });
    }
    const copy = this.#copy ?? (await copies.open(this.dirOf(record.number)));
    this.#copy = undefined;
    try {
      const sealed: { job: InstallJob; copy: StagedCopy } = {
        job: seal.job,
        copy: await copy.seal(seal.job, seal.shards),
      };
      return { ...sealed, number: record.number };
    } catch (error) {
      await copy.close().catch(() => undefined);
      throw error;
    }
  }

  #isOpenTo(token: string | undefined): boolean {
    if (token !== this.#record.token || this.#record.seal) return false;
    this.#times.held = this.#now();
    return true;
  }

  async #apply(copy: StandbyCopy, given: readonly LogEntry[], shards: readonly ShardFacts[]): Promise<void> {
    const isDue = Math.abs(this.#now() - (this.#limit?.atMs ?? 0)) >= APPLY_AGAIN_MS;
    if (isDue && this.#record.token === undefined) this.#limit = undefined;
    const entries = given.filter(({ index }) => index <= (this.#limit?.index ?? Infinity));
    if (entries.length === 0) return;
    await copy.apply(entries, shards).catch((error: unknown) => {
      this.#limit = { index: copy.position.index, atMs: this.#now() };
      throw error;
    });
  }

  /** Returns the batch once it is whole. */
  #collect({ batch: id, offset, sizeBytes }: Requests["append"], bytes: Buffer): Buffer | undefined {
    if (offset === 0) this.#batch = { id, pieces: [], sizeBytes: 0 };
    const batch = this.#batch;
    if (batch?.id !== id || batch.sizeBytes !== offset) return undefined;
    batch.pieces.push(bytes);
    batch.sizeBytes += bytes.length;
    if (batch.sizeBytes < sizeBytes) return undefined;
    this.#batch = undefined;
    return Buffer.concat(batch.pieces);
  }

  async #endLoad({ failure }: Staging, untilMs: number): Promise<void> {
    const { next, count } = this.#record;
    assert(next, "a load has its record");
    [this.#loading, this.#failure] = [undefined, failure];
    if (failure !== undefined) return this.#write({ next: undefined });
    await this.#close();
    await this.#write({ next: undefined, copy: { ...next, number: count, untilMs, scrubbedAtMs: this.#now() } });
    [this.#times.reopen, this.#limit] = [0, undefined];
  }

  #open(): void {
    const { copy, seal } = this.#record;
    const copies = this.#installer.standby;
    if (!copy || seal || !copies || this.#copy || this.#opening || this.#error) return;
    const open = async (): Promise<void> => {
      try {
        this.#copy = await copies.open(this.dirOf(copy.number));
        this.#times.advanced = this.#now();
      } catch (error) {
        this.#error = error;
      }
    };
    this.#opening = open().then(() => {
      this.#opening = undefined;
    });
  }

  async #flush(): Promise<void> {
    const [unsaved, { copy: record }] = [this.#unsaved, this.#record];
    this.#times.flushed = this.#now();
    if (!unsaved || !record || !this.#copy) return;
    await this.#copy.flush();
    await this.#write({ copy: { ...record, ...unsaved } });
    if (this.#unsaved === unsaved) this.#unsaved = undefined;
  }

  async #guarded(work: () => Promise<void>): Promise<void> {
    await work().catch((error: unknown) => this.#fail(error));
  }

  async #fail(error: unknown): Promise<void> {
    this.#failure = messageOf(error);
    this.#times.reopen = this.#copy ? 0 : this.#now() + REOPEN_AFTER_MS;
    await this.#close();
    if (isBackupError(error, "damaged") && !this.#record.seal) await this.#write({ copy: undefined });
  }

  async #close(): Promise<void> {
    await this.#opening;
    await this.#stopScrubbing();
    const copy = this.#copy;
    [this.#copy, this.#unsaved, this.#scrubbed, this.#error] = [undefined, undefined, undefined, undefined];
    // What it could not write is sent again.
    await copy?.close().catch(() => undefined);
  }

  async #stopLoading(): Promise<void> {
    await this.#loading?.staging.stop();
    this.#loading = undefined;
  }

  async #stopScrubbing(): Promise<void> {
    this.#scrubbing?.stop.abort();
    await this.#scrubbing?.ended;
  }

  async #write(changes: Partial<StandbyRecord>): Promise<void> {
    const record = { ...this.#record, ...changes };
    await this.#disk.write(record);
    this.#record = record;
  }
}
