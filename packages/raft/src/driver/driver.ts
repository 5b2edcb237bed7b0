/** A running Raft member: feeds inputs to the pure core, and carries out its effects on disk, network and state. */

import type { Duplex } from "node:stream";
import { cpuPressure } from "@coracle/base/cpu-pressure";
import { createEndpoint, type WireEndpoint } from "@coracle/wire";
import type { Core } from "../core/core.ts";
import type { Batch, Change, LogEntry, SnapshotMeta } from "../core/types.ts";
import { RaftError } from "../errors.ts";
import type { Settings } from "../options.ts";
import type { MemberChange, NewHistory, RaftMember, RaftStatus } from "../types.ts";
import { Applier, type ApplierHooks } from "./applier.ts";
import { answerDigest } from "./comparison.ts";
import type { Folder } from "./folder.ts";
import { Forwarder } from "./forwarder.ts";
import { Integrity } from "./integrity.ts";
import { latencyProbes } from "./latency.ts";
import { LeaderCalls } from "./leader-calls.ts";
import { LogReader } from "./log-reader.ts";
import { Outbox } from "./outbox.ts";
import { Peers } from "./peers.ts";
import { Proposals } from "./proposals.ts";
import { ReadBarriers, unlessAborted } from "./reads.ts";
import { fromWireError } from "./remote-errors.ts";
import { APPLICATION_PREFIX, handleRequest } from "./requests.ts";
import { recordSkip } from "./skipping.ts";
import { SnapshotExchange } from "./snapshot-exchange.ts";
import { Snapshotter } from "./snapshotter.ts";
import { refusalOf, statusOf } from "./status.ts";
import { Stepper } from "./stepper.ts";
import { Surveys } from "./surveys.ts";
import { logDiskSpace, logWarnings } from "./warnings.ts";
import { coreHandlers, wireOptionsOf } from "./wire-options.ts";

export class RaftDriver implements RaftMember {
  readonly integrity: Integrity;
  readonly log: LogReader;
  readonly #settings: Settings;
  readonly #core: Core;
  readonly #folder: Folder;
  readonly #surveys: Surveys;
  readonly #latency: ReturnType<typeof latencyProbes>;
  readonly #stepper: Stepper;
  readonly #endpoint: WireEndpoint;
  readonly #outbox: Outbox;
  readonly #peers: Peers;
  readonly #applier: Applier;
  readonly #proposals: Proposals;
  readonly #forwarder: Forwarder;
  readonly #reads: ReadBarriers;
  readonly #calls: LeaderCalls;
  readonly #exchange: SnapshotExchange;
  readonly #snapshotter: Snapshotter;
  readonly #listeners = new Set<(status: RaftStatus) => void>();
  /** Path of a snapshot that was received and checked, and waits for the core's decision. */
  #incomingSnapshotPath: string | undefined;
  #ticker: NodeJS.Timeout | undefined;
  #expiryTimer: NodeJS.Timeout | undefined;
  #isDiskFull = false;
  #error: RaftError | undefined;
  #starting: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;

  constructor(settings: Settings, core: Core, folder: Folder) {
    this.#settings = settings;
    this.#core = core;
    this.#folder = folder;
    folder.onFull = (isFull) => this.onFull(isFull);
    const { limits, timing, metrics, logger, random } = settings;
    const now = () => performance.now();
    this.#stepper = new Stepper(core, {
      persist: (batch) => this.#persist(batch),
      perform: (batch) => this.#perform(batch),
      fail: (error) => this.#fail(error),
    });
    this.#endpoint = this.#createEndpoint();
    this.#outbox = new Outbox(this.#endpoint);
    this.#peers = new Peers(settings.id, this.#endpoint);
    this.#applier = this.#createApplier();
    this.log = new LogReader(core, this.#applier, now);
    // The 48 random bits tell this process's proposals from all others in the log.
    this.#proposals = new Proposals(limits, Math.floor(random() * 2 ** 48));
    this.#forwarder = new Forwarder(
      { core, stepper: this.#stepper, proposals: this.#proposals, endpoint: this.#endpoint, outbox: this.#outbox },
      { maxBytes: limits.maxAppendBytes, timeoutMs: timing.requestMs, maxRequests: settings.wire.maxRequests },
    );
    const parts = { core, stepper: this.#stepper, endpoint: this.#endpoint, applier: this.#applier };
    this.#calls = new LeaderCalls(parts, timing.requestMs);
    this.#surveys = new Surveys(parts);
    this.#latency = latencyProbes(settings, core, this.#endpoint);
    this.#reads = new ReadBarriers(
      {
        now,
        readIndex: () => this.#calls.readIndex(),
        waitFor: (index) => this.#applier.waitFor(index),
        pause: () => this.#calls.waitForStatusChange(timing.heartbeatMs),
        served: (ms) => metrics.readBarrier?.(ms),
      },
      timing.requestMs,
      limits.maxReads,
    );
    this.#exchange = new SnapshotExchange(
      folder.snapshots,
      { now, term: () => core.term, received: (...args) => this.#onSnapshotReceived(...args) },
      metrics,
      logger,
    );
    this.#snapshotter = new Snapshotter(core, folder.snapshots, settings, (index) => this.#compact(index), this.log);
    this.integrity = new Integrity({
      ...parts,
      settings,
      folder,
      calls: this.#calls,
      snapshotter: this.#snapshotter,
      fail: (error) => this.#fail(error),
    });
  }

  #createApplier(): Applier {
    const { stateMachine, skipEntries, logger } = this.#settings;
    const hooks: ApplierHooks = {
      applied: (entries, results) => this.#onApplied(entries, results),
      restored: (meta) => this.#proposals.giveUpThrough(meta.term),
      skipped: (entry) => recordSkip(this.#folder, this.#snapshotter, logger, entry),
      fail: (error, entries) => this.integrity.onApplyFailure(error, entries),
    };
    const skips = [...skipEntries, ...this.#folder.skipped];
    return new Applier(this.#core, stateMachine, stateMachine.applied(), hooks, skips);
  }

  get port(): number {
    return this.#endpoint.port;
  }

  start(): Promise<void> {
    this.#starting ??= this.#start();
    return this.#starting;
  }

  async #start(): Promise<void> {
    await this.#endpoint.start();
    if (this.#stopping) return;
    this.#peers.set(this.#core.membership.members);
    this.#ticker = setInterval(() => this.#tick(), this.#settings.timing.tickMs).unref();
    this.#expiryTimer = setInterval(() => this.#expire(), 250).unref();
    this.#latency.start();
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop(true);
    return this.#stopping;
  }

  abandon(): Promise<void> {
    this.#stopping ??= this.#stop(false);
    return this.#stopping;
  }

  async #stop(mayHandOver: boolean): Promise<void> {
    const { logger } = this.#settings;
    if (mayHandOver && this.#core.isLeading && this.#core.membership.members.length > 1)
      await this.transferLeadership().catch((error: unknown) =>
        logger.info({ error: String(error) }, "not handed over"),
      );
    clearInterval(this.#ticker);
    clearInterval(this.#expiryTimer);
    this.#rejectPending(new RaftError("stopped", "this member was stopped"));
    this.#outbox.reset();
    this.#peers.stop();
    await this.#exchange.stop(() => this.#endpoint.stop());
    // Not awaited yet: the running step may be waiting for disk space, and only closing the storage ends that wait.
    const halted = this.#stepper.halt();
    await Promise.all([this.#applier.stop(), this.#latency.stop()]);
    this.integrity.markCommitted();
    await Promise.all([this.integrity.stop(), this.#folder.closeLog(), this.#snapshotter.stop(), halted]);
    await this.#folder.close();
  }

  async propose(command: Uint8Array, signal?: AbortSignal): Promise<unknown> {
    const refusal = this.refusal();
    if (refusal) throw refusal;
    let number = 0;
    const result = new Promise((resolve, reject) => {
      number = this.#proposals.add(command, performance.now(), { resolve, reject });
    });
    this.#forwarder.schedule();
    return unlessAborted(result, signal, () => this.#proposals.giveUp(number, "the caller gave up"));
  }

  readBarrier(signal?: AbortSignal): Promise<void> {
    return this.#reads.barrier(signal);
  }

  changeMembers(change: MemberChange, signal?: AbortSignal): Promise<void> {
    return this.#calls.change(change, signal);
  }

  beginHistory(history: NewHistory, signal?: AbortSignal): Promise<void> {
    return this.#calls.change({ kind: "begin-history", history }, signal);
  }

  transferLeadership(to?: string, signal?: AbortSignal): Promise<void> {
    return this.#calls.transfer(to, signal);
  }

  compactLog({ keepsTail = false } = {}): Promise<void> {
    return this.#snapshotter.writeNow(keepsTail ? undefined : 0);
  }

  accept(socket: Duplex, head: Uint8Array): void {
    this.#endpoint.accept(socket, head);
  }

  async request(id: string, method: string, payload: Uint8Array, signal?: AbortSignal): Promise<Uint8Array> {
    const options = { timeoutMs: this.#settings.timing.requestMs, ...(signal && { signal }) };
    try {
      return await this.#endpoint.request(id, APPLICATION_PREFIX + method, payload, options);
    } catch (error) {
      throw fromWireError(error, "no-leader");
    }
  }

  refusal(): RaftError | undefined {
    return this.#error ?? refusalOf(this.#settings, this.#core, this.#isDiskFull);
  }

  status(): RaftStatus {
    return statusOf(this.#settings, this.#core, this.#folder, this.#applier.applied);
  }

  subscribe(listener: (status: RaftStatus) => void): () => void {
    this.#listeners.add(listener);
    listener(this.status());
    return () => this.#listeners.delete(listener);
  }

  /** Called when the disk becomes full or has room again. A leader without room hands over to another member. */
  onFull(isFull: boolean): void {
    this.#isDiskFull = isFull;
    logDiskSpace(this.#settings, isFull);
    if (isFull && this.#core.isLeading) this.transferLeadership().catch(() => {});
  }

  #createEndpoint(): WireEndpoint {
    return createEndpoint({
      ...wireOptionsOf(this.#settings),
      handlers: {
        ...coreHandlers((input) => this.#stepper.submit(input), this.#settings.logger),
        request: (from, method, payload, signal) => handleRequest(this.#requestHandlers, from, method, payload, signal),
        stream: (from, header, chunks) => this.#exchange.receive(from, header, chunks),
        up: (peer) => {
          this.#stepper.submit({ type: "peer-up", id: peer });
          this.#forwarder.schedule();
        },
      },
    });
  }

  readonly #requestHandlers = {
    propose: (from: string, payload: Buffer) => this.#forwarder.acceptForwarded(from, payload),
    readIndex: () => this.#calls.readIndexAsLeader(),
    change: (change: Change) => this.#calls.changeAsLeader(change),
    transfer: (to: string | undefined) => this.#calls.transferAsLeader(to),
    snapshotOffer: (payload: Buffer) => this.#exchange.answerOffer(payload),
    survey: (from: string, payload: Buffer) => this.#surveys.answer(from, payload),
    digest: (payload: Buffer) => answerDigest(this.#applier, payload, this.#settings.timing.requestMs),
    latency: (from: string, payload: Buffer) => this.#latency.answer(from, payload),
    outvoted: () => this.integrity.onOutvoted(),
    application: (from: string, method: string, payload: Buffer, signal: AbortSignal) =>
      this.#settings.onRequest(from, method, payload, signal),
  };

  #tick(): void {
    this.#endpoint.expectTurn(this.#settings.timing.tickMs);
    const [{ progress }, { verdicts }] = [this.#applier, this.#latency];
    const waitsForAll = this.#core.state.recovery && this.#settings.waitsForAllVoters();
    this.#stepper.submit({ type: "tick", progress, verdicts, isStarved: cpuPressure.isStarved, waitsForAll });
    this.integrity.markCommitted();
    if (this.#proposals.hasWaiting) this.#forwarder.schedule();
  }

  #expire(): void {
    this.#proposals.expire(performance.now() - this.#settings.timing.requestMs);
    this.#reads.expire();
    if (!this.#error) this.integrity.lookForMissingFiles();
    this.#forwarder.flushReceipts();
  }

  /** A new term, vote or snapshot must be durable before the batch is performed. Entries alone need not be. */
  #persist({ recovery, hardState, install, append }: Batch): Promise<void> | undefined {
    if (hardState?.vote === this.#settings.id) this.#settings.metrics.campaigned?.(hardState.term);
    if (!recovery && !hardState && !install) return undefined;
    return Promise.resolve(recovery && this.integrity.onRecovery(recovery))
      .then(() => this.#install(install))
      .then(() => this.#folder.storage.append(hardState, install, append?.entries ?? []));
  }

  /** The snapshot is moved into place before the log records it. The next start notices a crash in between. */
  async #install(meta: SnapshotMeta | undefined): Promise<void> {
    if (meta && this.#incomingSnapshotPath !== undefined)
      await this.#folder.snapshots.adopt(this.#incomingSnapshotPath, meta);
  }

  #perform(batch: Batch): void {
    const { recovery, hardState, install, append, sends, applyTo, reads, lostReads, transferFailed } = batch;
    if (append) this.#append(append, (recovery ?? hardState ?? install) !== undefined);
    for (const { to, message } of sends) this.#outbox.send(to, message);
    for (const to of batch.snapshots) void this.#sendSnapshot(to);
    for (const id of batch.surveys) void this.#surveys.ask(id);
    if (install) this.#restore(install);
    if (applyTo !== undefined) this.#applier.advance(applyTo, this.#forwarder.isAwaitedOnlyElsewhere(batch));
    if (reads.length > 0 || lostReads.length > 0) this.#calls.settleReads(reads, lostReads);
    if (transferFailed !== undefined) this.#calls.transferFailed(transferFailed);
    if (batch.stalled || batch.shortened || batch.replaced) logWarnings(this.#settings, batch, this.status());
    if (batch.isChanged) this.#onStatusChanged();
    this.#forwarder.resume();
  }

  /** `isDurable`: `#persist` has already written the entries, together with the term, vote or snapshot. */
  #append({ write, entries }: NonNullable<Batch["append"]>, isDurable: boolean): void {
    if (isDurable) {
      this.#stepper.submit({ type: "durable", write });
      return;
    }
    const startedAt = performance.now();
    this.#folder.storage.append(undefined, undefined, entries).then(
      () => {
        this.#settings.metrics.appended?.(entries.length, performance.now() - startedAt);
        this.#stepper.submit({ type: "durable", write });
      },
      (error: unknown) => this.#fail(error instanceof RaftError ? error : new RaftError("failed", String(error))),
    );
  }

  async #sendSnapshot(to: string): Promise<void> {
    const index = await this.#exchange.send(this.#endpoint, to);
    if (index === undefined) await this.integrity.checkSnapshot();
    this.#stepper.submit({ type: "snapshot-sent", to, index: index ?? 0, isInstalled: index !== undefined });
  }

  #onSnapshotReceived(from: string, term: number, meta: SnapshotMeta, path: string): Promise<void> {
    this.#incomingSnapshotPath = path;
    const performed = new Promise<void>((resolve) => {
      this.#stepper.submit({ type: "snapshot", from, term, meta }, () => resolve());
    });
    return this.#calls.unlessEnded(performed).finally(() => {
      this.#incomingSnapshotPath = undefined;
    });
  }

  #restore(meta: SnapshotMeta): void {
    const snapshot = this.#folder.snapshots.newest;
    if (snapshot?.meta.index === meta.index) this.#applier.restore(meta, () => this.#folder.snapshots.chunks(snapshot));
  }

  async #compact(index: number): Promise<void> {
    const performed = new Promise<void>((resolve) => this.#stepper.submit({ type: "compact", index }, () => resolve()));
    await this.#calls.unlessEnded(performed);
    const { term, vote } = this.#core.state.persisted;
    await this.#folder.storage.compact(this.#core.base.index, { term, vote });
  }

  #onApplied(entries: readonly LogEntry[], results: readonly unknown[]): void {
    const { metrics } = this.#settings;
    // One member should know of a commit before its client does. For the others, each tick is often enough.
    if (this.#core.isLeading) this.integrity.markCommitted();
    const { count, since } = this.#proposals.applied(entries, results);
    if (count > 0) metrics.proposed?.(count, performance.now() - since);
    metrics.applied?.(entries.length);
    this.#snapshotter.applied(entries);
  }

  #onStatusChanged(): void {
    this.#outbox.reset();
    this.#peers.set(this.#core.membership.members);
    this.#calls.onStatusChanged();
    this.#forwarder.schedule();
    if (this.#listeners.size === 0) return;
    const status = this.status();
    for (const listener of [...this.#listeners]) listener(status);
  }

  #fail(error: RaftError): void {
    if (this.#error) return;
    this.#settings.logger.error({ error: error.message }, "this member no longer takes part");
    this.#rejectPending(error);
    void this.#stepper.halt();
    void this.#endpoint.stop();
    void this.#snapshotter.stop();
    for (const listener of [...this.#listeners]) listener(this.status());
  }

  #rejectPending(error: RaftError): void {
    this.#error ??= error;
    this.#proposals.end(this.#error);
    this.#reads.end(this.#error);
    this.#calls.end(this.#error);
  }
}
