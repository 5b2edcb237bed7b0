/** The running agent. It follows whichever store the members are, and keeps no state outside the destination. */

import { formatTime } from "@coracle/base";
import { createSerialQueue } from "@coracle/base/async";
import { packageVersion } from "@coracle/base/cli";
import { BackupError } from "../errors.ts";
import { MINUTE_MS } from "../units.ts";
import { claimStore, type Departure } from "./claim.ts";
import { describeSource, type Sighting } from "./context.ts";
import { FENCE_EVERY_MS, Fence } from "./fence.ts";
import { FinalLogs } from "./final-logs.ts";
import { sleep, within } from "./runtime.ts";
import type { AgentStatus } from "./status.ts";
import { type AgentContext, createStopper, pollMsOf, repeat, tracked } from "./steps.ts";
import { StoreArchiver } from "./store-archiver.ts";

const RELEASE = packageVersion("../../package.json", import.meta.url);
const FLUSH_POLL_MS = 50;
const FENCE_SOON_MS = 200;
const LAST_FLUSH_MS = 3000;
/** Pods that are deleted together get their signals up to this far apart. */
const STOP_SKEW_MS = 4000;
const MAX_DRAIN_MS = 20_000;

export class Archiver {
  readonly #context: AgentContext;
  readonly #stopper = createStopper();
  readonly #serially = createSerialQueue();
  readonly #finalLogs: FinalLogs;
  readonly #fence: Fence;
  #tasks: Promise<unknown>;
  #current: StoreArchiver | undefined;
  /** The id on the disks that `#current` archives. */
  #diskId: string | undefined;
  /** The id that the members have last named. */
  #sighted: string | undefined;
  /** Kept until the members have another store. */
  #departure: Departure | undefined;
  readonly #startedAtMs: number;
  #nextRefresh: Promise<void> | undefined;
  #refreshedAtMs = 0;
  #successionAtMs = 0;

  constructor(context: Omit<AgentContext, "signal">) {
    const { signal } = this.#stopper;
    const canClose = context.source.setClosed && true;
    this.#startedAtMs = context.runtime.wallMs();
    this.#finalLogs = new FinalLogs({ ...context, signal }, (shard) => this.#current?.tipOf(shard));
    this.#context = { ...context, signal, source: this.#finalLogs.source, canClose };
    this.#fence = new Fence(this.#context, (limit) => this.flush(limit));
    const everyMs = context.source.readLog ? pollMsOf(context) : MINUTE_MS;
    this.#tasks = repeat(this.#context, { everyMs, maxRetryMs: Math.min(everyMs, 10_000) }, async () => {
      // While the store is written, each segment has asked already.
      if (Math.abs(context.runtime.wallMs() - this.#refreshedAtMs) >= 0.9 * everyMs) await this.#refresh();
    });
    if (canClose) this.#tasks = Promise.all([this.#tasks, this.#keepFenced()]);
    if (!context.source.members) return;
    const followStops = () => (this.#finalLogs.isPending ? this.#catchUp() : this.#finalLogs.review());
    this.#tasks = Promise.all([this.#tasks, repeat(this.#context, { everyMs }, followStops)]);
  }

  status(): AgentStatus {
    const { system, destination, source, recipients, schedule, retentionMs, intervalMs, runtime, tally } =
      this.#context;
    const archivers = this.#current?.shards ?? [];
    const shards = archivers.map((shard) => shard.status()).sort((a, b) => a.shard - b.shard);
    const findings = this.#current?.findings;
    const progress = this.#current?.commonMs === undefined ? "starting" : "ok";
    return {
      system,
      release: RELEASE,
      url: destination.url,
      store: this.#current?.store ?? null,
      state: tally.lastError ? "failing" : progress,
      nowMs: runtime.wallMs(),
      hasLog: source.readLog !== undefined,
      isEncrypted: recipients.length > 0,
      schedule: schedule.text,
      retentionMs,
      intervalMs: source.readLog ? intervalMs : schedule.periodMs,
      restorableAtMs: this.#current?.restorableAtMs ?? null,
      lastBaseAtMs: earliest(shards.map(({ lastBaseAtMs }) => lastBaseAtMs)),
      nextBaseAtMs: earliest(archivers.map(({ nextBaseAtMs }) => nextBaseAtMs)),
      gaps: tally.gaps,
      failures: Object.values(tally.failures).reduce((sum, count) => sum + count),
      lastError: tally.lastError,
      shards,
      recipients,
      findings,
      lastLoss: tally.lastLoss ?? null,
      trialDueAtMs: this.#context.trialSchedule?.nextAfter(findings?.trialAtMs ?? this.#startedAtMs) ?? null,
      ...(this.#fence.status && { succession: this.#fence.status }),
      ...(this.#context.canClose && { successionAtMs: this.#successionAtMs }),
    };
  }

  async flush(signal: AbortSignal): Promise<void> {
    const scope = { ...this.#context, signal };
    let targetMs: number | undefined;
    const isFlushed = async () => {
      await this.#refresh();
      await this.#finalLogs.review();
      const store = this.#current;
      if (!(await this.#catchUp()) || store?.commonMs === undefined) return false;
      targetMs ??= Math.max(...store.shards.map(({ range }) => range?.toMs ?? 0));
      return store.commonMs >= targetMs;
    };
    while (!signal.aborted && !this.#stopper.signal.aborted) {
      if (await within(scope, MINUTE_MS, isFlushed).catch(() => false)) return;
      await sleep(scope, FLUSH_POLL_MS);
    }
    const reason = this.#context.tally.lastError?.message ?? "A base backup or the log is still being copied.";
    throw new BackupError("timeout", `The archive has not caught up. ${reason}`);
  }

  async drain(): Promise<void> {
    const wait = (signal: AbortSignal) => this.#untilNoneStops(STOP_SKEW_MS, signal);
    await within(this.#context, MAX_DRAIN_MS, wait).catch(() => undefined);
  }

  async stop(): Promise<void> {
    const { logger, tally } = this.#context;
    const isFlushed = await within(this.#context, LAST_FLUSH_MS, (signal) => this.#flushLast(signal)).catch(
      () => false,
    );
    const restorableAtMs = this.#current?.restorableAtMs;
    const restorableAt = restorableAtMs === undefined ? null : formatTime(restorableAtMs);
    if (isFlushed) logger.info("the archive ends", { restorableAt });
    else
      logger.warn("the archive ends, and may lack the last writes", { restorableAt, reason: tally.lastError?.message });
    this.#stopper.abort();
    await Promise.all([this.#tasks, this.#current?.stop(), this.#finalLogs.released()]);
  }

  #keepFenced(): Promise<void> {
    const check = async () => {
      // Without the right to write, it can't claim its store, but must still close it.
      const unclaimed = this.#context.tally.lastError && this.#sighted && { store: this.#sighted, shards: [] };
      const store = this.#current?.shards.length ? this.#current : unclaimed;
      if (!store) return "soon";
      const sightedAtMs = this.#refreshedAtMs;
      await tracked(this.#context, "promotions", () => this.#fence.check(store));
      this.#successionAtMs = sightedAtMs;
      return undefined;
    };
    return repeat(this.#context, { everyMs: FENCE_EVERY_MS, soonMs: FENCE_SOON_MS }, check);
  }

  async #flushLast(signal: AbortSignal): Promise<boolean> {
    await this.#untilNoneStops(0, signal);
    if (this.#finalLogs.isOver) return (this.#current?.restorableAtMs ?? 0) >= this.#finalLogs.endMs;
    // The second round takes every shard past the last write of the others.
    await this.#catchUp();
    return this.#catchUp();
  }

  /** Resolves once no member has been stopping for `quietMs`, or all have stopped and their logs are archived. */
  async #untilNoneStops(quietMs: number, signal: AbortSignal): Promise<void> {
    const logs = this.#finalLogs;
    for (let leftMs = quietMs; logs.isStopUnderWay || (logs.hasMembers && leftMs > 0);) {
      const { stops } = logs;
      await sleep({ ...this.#context, signal }, FLUSH_POLL_MS);
      signal.throwIfAborted();
      leftMs = logs.stops === stops ? leftMs - FLUSH_POLL_MS : quietMs;
    }
  }

  /** Resolves with whether every shard's log was archived to its end. */
  async #catchUp(): Promise<boolean> {
    if (!this.#context.source.readLog) return true;
    const results = await Promise.allSettled(
      (this.#current?.shards ?? []).map(async (shard) => {
        let outcome = await shard.archiveLog({ isUrgent: true });
        while (outcome === "more") outcome = await shard.archiveLog({ isUrgent: true });
        return outcome;
      }),
    );
    return results.every((result) => result.status === "fulfilled" && result.value === "complete");
  }

  /** Acts on a description of the store that is asked for after this call. Callers that wait together share one. */
  #refresh(): Promise<void> {
    const context = this.#context;
    this.#nextRefresh ??= this.#serially(async () => {
      this.#nextRefresh = undefined;
      // A wrong setting shows even while the members are still starting.
      if (!this.#current)
        await tracked(context, "destination", () => context.destination.folders(`${context.system}/`, context.signal));
      const sighting = await tracked(context, "describe", () => describeSource(context));
      this.#sighted = sighting.store;
      await tracked(context, "destination", () => this.#follow(sighting));
      this.#refreshedAtMs = sighting.askedAtMs;
    });
    return this.#nextRefresh;
  }

  async #follow(sighting: Sighting): Promise<void> {
    const { logger, destination, signal } = this.#context;
    this.#departure = this.#current?.departure ?? this.#departure;
    if (!this.#current || this.#departure || this.#diskId !== sighting.store) {
      // Not awaited, because its shards may be waiting for this very refresh.
      if (this.#current) this.#tasks = Promise.all([this.#tasks, this.#current.stop()]);
      this.#current = undefined;
      const catalogue = await claimStore(this.#context, sighting, this.#departure);
      signal.throwIfAborted();
      [this.#diskId, this.#departure] = [sighting.store, undefined];
      this.#current = new StoreArchiver(this.#context, catalogue, () => this.#refresh());
      logger.info("archiving", { store: catalogue.store, url: destination.url });
      for (const reason of this.#current.findings.warnings) logger.warn("the archive needs attention", { reason });
    }
    await this.#current.update(sighting);
  }
}

/** Null if any is unknown. */
const earliest = (times: readonly (number | null)[]): number | null =>
  times.length > 0 && times.every((time) => time !== null) ? Math.min(...times) : null;
