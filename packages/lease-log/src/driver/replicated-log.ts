/** Implements `ReplicatedLog`: connects the pure protocol (../core) to disk, network, Lease and state machine. */
import type { WireEndpoint } from "@coracle/wire";
import type { Core } from "../core/core.ts";
import type { EffectBatch, Input, Meta, StepTime } from "../core/types.ts";
import { LeaseLogError } from "../errors.ts";
import type {
  Candidacy,
  LeaderElection,
  LogStatus,
  ObservedLease,
  OpenReplicatedLog,
  ProposeOptions,
} from "../types.ts";
import { Appender } from "./appender.ts";
import { Applier } from "./applier.ts";
import { Compaction } from "./compaction.ts";
import { type DiskFullTracker, isNoSpace } from "./disk-full.ts";
import { Feeder } from "./feeder.ts";
import { Handover } from "./handover.ts";
import { LeaseWatch } from "./lease-watch.ts";
import { MetaWriter } from "./meta-writer.ts";
import { persistTo } from "./persist.ts";
import { Proposals } from "./proposals.ts";
import { writeRecord } from "./record-writer.ts";
import { releaseLease } from "./release-lease.ts";
import { type RoleState, Roles } from "./roles.ts";
import type { Settings } from "./settings.ts";
import { leaveGroup, successors } from "./shutdown.ts";
import { SnapshotExchange } from "./snapshots.ts";
import { type InputPayload, isOffFastPath, Stepper } from "./stepper.ts";
import type { Storage } from "./storage.ts";
import { Ticker } from "./ticker.ts";
import { createTransport, sendMessage } from "./transport.ts";

/** Submits every event to `Stepper` as an input. `#perform` hands each step's effects to the parts that run them. */
export class LogDriver implements OpenReplicatedLog {
  readonly #settings: Settings;
  readonly #storage: Storage;
  readonly #diskFull: DiskFullTracker;
  readonly #core: Core;
  readonly #stepper: Stepper;
  readonly #endpoint: WireEndpoint;
  readonly #proposals: Proposals;
  readonly #feeder: Feeder;
  readonly #compaction: Compaction;
  readonly #snapshots: SnapshotExchange;
  readonly #appender: Appender;
  readonly #applier: Applier;
  readonly #ticker: Ticker;
  readonly #roles = new Roles();
  readonly #cleanups: (() => void)[] = [];
  readonly #meta: MetaWriter;
  #termEpoch: number | undefined;
  #failure: LeaseLogError | undefined;
  #barriers: { readonly resolve: () => void; readonly reject: (error: LeaseLogError) => void }[] = [];
  #handover: Handover | undefined;
  #isSubmitScheduled = false;
  #started: Promise<void> | undefined;
  #stopped: Promise<void> | undefined;

  constructor(settings: Settings, storage: Storage, diskFull: DiskFullTracker, core: Core, meta: Meta) {
    this.#settings = settings;
    this.#storage = storage;
    this.#diskFull = diskFull;
    this.#core = core;
    this.#meta = new MetaWriter(
      meta,
      (next) => diskFull.retryWhileFull(() => storage.writeMeta(next)),
      settings.metrics,
    );
    this.#proposals = new Proposals(settings.limits);
    const submit = (input: Input, payload?: InputPayload) => this.#stepper.submit(input, payload);
    const fail = (error: LeaseLogError) => this.#fail(error);
    this.#compaction = new Compaction(core, storage, settings, diskFull, (empty) => this.propose(empty));
    this.#snapshots = new SnapshotExchange(settings, storage, {
      pin: () => this.#compaction.pin(),
      prepareToInstall: (from, epoch) =>
        new Promise((resolve) =>
          submit({ type: "snapshot-offered", from, epoch }, { done: (batch) => resolve(batch.install) }),
        ),
      withoutFlushes: (install) => this.#compaction.withoutFlushes(install),
      installed: (at) => submit({ type: "installed", at }),
      fail,
    });
    this.#endpoint = createTransport(settings, submit, (...stream) => this.#snapshots.receive(...stream));
    this.#appender = new Appender(core, storage, this.#proposals, { durable: submit, fail });
    this.#applier = new Applier(core, storage, this.#proposals, settings, () => submit({ type: "tick" }));
    this.#feeder = new Feeder(core, storage, this.#endpoint, settings, submit);
    const lease = new LeaseWatch(settings.election, settings.clock, submit, core);
    this.#ticker = new Ticker(settings, {
      tick: () => this.#onTick(lease),
      tickDelayMs: () => core.tickDelayMs(this.#stepTime()),
      scheduled: (ms) => this.#endpoint.expectTurn(ms),
    });
    this.#stepper = new Stepper(core, {
      stepTime: () => this.#stepTime(),
      persist: persistTo(this.#meta, storage, settings.logger, fail),
      perform: (input, batch, payload) => this.#perform(input, batch, payload),
      drop: (payload) => this.#refuseAll(payload),
      fail,
    });
  }

  get port(): number {
    return this.#endpoint.port;
  }

  get sizeBytes(): number {
    return this.#storage.sizeBytes;
  }

  start(): Promise<void> {
    this.#started ??= this.#start();
    return this.#started;
  }

  async #start(): Promise<void> {
    const { election, peers, clock, timing } = this.#settings;
    await this.#endpoint.start();
    if (this.#stopped) return;
    const connect = () => {
      this.#endpoint.setPeers(peers.peers());
      this.#stepper.submit({ type: "peers", ids: peers.peers().map((peer) => peer.id) });
    };
    connect();
    this.#cleanups.push(
      peers.subscribe(connect),
      election.subscribe(({ observed, term }) => this.#onElection(observed, term?.epoch)),
      this.#ticker.start(),
      clock.every(timing.compactMs, () => this.#compact()),
    );
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  abandon(): Promise<void> {
    this.#stopped ??= this.#close();
    return this.#stopped;
  }

  async #stop(): Promise<void> {
    if (this.#started && !this.#failure) await this.#leave();
    await this.#close();
    if (this.#failure?.code === "closed")
      await this.#compaction.withoutFlushes(() => this.#settings.stateMachine.flush());
  }

  async #close(): Promise<void> {
    for (const cleanUp of this.#cleanups.splice(0)) cleanUp();
    this.#diskFull.stop();
    this.#storage.stopRetrying();
    this.#feeder.stop();
    await this.#stepper.halt();
    await this.#meta.done().catch(() => undefined);
    this.#failure ??= new LeaseLogError("closed", "the log was stopped");
    this.#rejectPending("the log was stopped");
    await this.#snapshots.stop(() => this.#endpoint.stop());
    await this.#storage.close();
  }

  async #leave(): Promise<void> {
    const node = {
      status: () => this.status(),
      isLeading: () => this.#core.isLeading,
      hasLeftInSyncSet: () => this.#core.hasLeftInSyncSet,
      isConnected: (peer: string) => this.#endpoint.isConnected(peer),
      handOver: (to: string, withinMs: number) => this.#handOver(to, withinMs),
      announce: () => this.#stepper.submit({ type: "leave" }),
      stepDown: () => this.#stepDown("stopping"),
    };
    const problem = await leaveGroup(node, this.#settings.clock, this.#settings.timing.tickMs);
    if (problem !== undefined) this.#settings.logger.warn({ error: problem }, "stopping without a hand-over");
  }

  async propose(command: Uint8Array, { isGathered = false }: ProposeOptions = {}): Promise<unknown> {
    const results = this.proposeAll([command]);
    if (isGathered) this.#submitStaged();
    return (await results)[0];
  }

  proposeAll(commands: readonly Uint8Array[]): Promise<readonly unknown[]> {
    const refusal = this.refusal();
    if (refusal) return Promise.reject(refusal);
    try {
      const results = this.#proposals.stage(commands, this.#settings.clock.now());
      this.#scheduleSubmit();
      return results;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  refusal(): LeaseLogError | undefined {
    if (this.#failure) return this.#failure;
    if (!this.#core.isLeading) return this.#notPrimary();
    const { blocked } = this.#core;
    if (this.#diskFull.refusal) return this.#diskFull.refusal;
    return blocked === undefined ? undefined : new LeaseLogError("blocked", `writes are blocked: ${blocked}`);
  }

  #notPrimary(): LeaseLogError {
    const { primary } = this.#core.status(this.#settings.clock.now());
    const message = primary ? `${primary} is the primary` : "there is no primary now";
    return new LeaseLogError("not-primary", message, { primary });
  }

  /** Batches all proposals of one event loop turn into one append. They are "staged" (queued) until then. */
  #scheduleSubmit(): void {
    if (this.#isSubmitScheduled || this.#core.isPaused) return;
    this.#isSubmitScheduled = true;
    setImmediate(() => {
      this.#isSubmitScheduled = false;
      this.#submitStaged();
    });
  }

  #submitStaged(): void {
    if (this.#core.isPaused) return;
    const proposals = this.#proposals.takeStaged();
    const count = proposals.reduce((sum, { commands }) => sum + commands.length, 0);
    if (count > 0) this.#stepper.submit({ type: "propose", count }, { proposals });
  }

  readBarrier(): Promise<void> {
    if (this.#failure) return Promise.reject(this.#failure);
    if (this.canRead()) return Promise.resolve();
    if (!this.#core.hasAuthority(this.#stepTime())) return Promise.reject(this.#notPrimary());
    return new Promise((resolve, reject) => this.#barriers.push({ resolve, reject }));
  }

  canRead(): boolean {
    if (this.#failure) return false;
    return this.#core.canRead(this.#stepTime(), this.#settings.stateMachine.applied().index);
  }

  commandsVersion(): number {
    return this.#core.commandsVersion;
  }

  candidacy(record: ObservedLease | undefined): Candidacy {
    if (this.#failure) return { abstain: this.#failure.message };
    // Otherwise a stopping node could take back the Lease that it has just released for a slow successor.
    if (this.#stopped) return { abstain: "this node is stopping" };
    return this.#core.candidacy(record, this.#settings.clock.now());
  }

  async switchover(to: string): Promise<void> {
    if (this.#failure) throw this.#failure;
    await this.#handOver(to, this.#settings.timing.switchoverMs * 3);
  }

  async #handOver(to: string, withinMs: number): Promise<void> {
    this.#submitStaged();
    const handover = new Handover(to, this.#roles, this.#settings.clock, withinMs);
    this.#stepper.submit({ type: "handover", to }, { done: (batch) => this.#onHandoverBegun(handover, batch) });
    await handover.result;
  }

  #onHandoverBegun(handover: Handover, { handoverFailed }: EffectBatch): void {
    if (handoverFailed !== undefined) handover.giveUp(handoverFailed);
    else this.#handover = handover;
  }

  status(): LogStatus {
    const status = this.#core.status(this.#settings.clock.now());
    const replicas = status.replicas.map((replica) => ({
      ...replica,
      lagBytes: replica.lagEntries === 0 ? 0 : this.#storage.bytesAfter(replica.durableIndex),
    }));
    const blocked = this.#failure?.message ?? this.#diskFull.problem ?? status.blocked;
    return { ...status, ...this.#applier.lag, replicas, blocked };
  }

  subscribe(listener: (state: RoleState) => void): () => void {
    return this.#roles.subscribe(listener);
  }

  #stepTime(): StepTime {
    const { election, clock } = this.#settings;
    const { term } = election;
    // Ignore a newer term that the core does not know of yet: another node may have led between the two.
    const termLeftMs = term?.epoch === this.#termEpoch ? (term?.remainingMs() ?? 0) : 0;
    // `isValid` ends a term that has run out. Call it only then: every read passes here, and clocks cost time.
    if (termLeftMs === 0) term?.isValid();
    return { now: clock.now(), termLeftMs };
  }

  #onElection(observed: LeaderElection["observed"], termEpoch: number | undefined): void {
    this.#termEpoch = termEpoch;
    this.#stepper.submit({ type: "election", observed, termEpoch });
  }

  #onTick(lease: LeaseWatch): void {
    lease.check();
    this.#stepper.submit({ type: "tick" });
    this.#storage.cache.trim(this.#settings.stateMachine.applied().index, this.#core.replicated);
    if (this.#compaction.isDue) this.#compact();
    const isFull = this.#diskFull.pollChange(this.#settings.isFull());
    if (isFull !== undefined) this.#stepper.submit({ type: "disk", isFull });
    if (this.#diskFull.isFullForLong(this.#settings.timing)) this.#stepDownForFullDisk();
  }

  /** While the disk is full, writes wait or are refused here. Hands over to a caught-up replica with free space. */
  #stepDownForFullDisk(): void {
    const to = successors(this.status()).find(({ lagEntries, isFull }) => lagEntries === 0 && !isFull);
    if (!this.#core.isLeading || !to) return;
    void this.#stepDown("the disk is full", to.id);
  }

  #stepDown(reason: string, to?: string): Promise<void> {
    return releaseLease(this.#settings, this.#core, (input) => this.#stepper.submit(input), reason, to);
  }

  #perform(input: Input, batch: EffectBatch, payload: InputPayload): void {
    this.#ticker.onInput(input);
    if (batch.append) this.#appender.append(batch.append, payload);
    else if (payload.proposals) this.#refuseAll(payload);
    for (const { to, message } of batch.sends) sendMessage(this.#endpoint, to, this.#applier.limit(message));
    this.#feeder.feed(batch.feeds);
    this.#applier.advance(batch);
    if (batch.lost !== undefined) this.#rejectPending(batch.lost);
    if (isOffFastPath(input, batch)) this.#performSlowPath(input, batch);
    if (this.#barriers.length > 0 && this.canRead()) for (const barrier of this.#barriers.splice(0)) barrier.resolve();
  }

  #performSlowPath(input: Input, batch: EffectBatch): void {
    const { logger } = this.#settings;
    if (batch.record) writeRecord(this.#settings, this.#meta, batch.record, this.#stepper);
    for (const { to, session, epoch } of batch.snapshots) void this.#sendSnapshot(to, session, epoch);
    if (batch.stepDown) void this.#stepDown(batch.stepDown.reason, batch.stepDown.to);
    if (batch.handoverFailed !== undefined) {
      if (input.type !== "handover") this.#handover?.giveUp(batch.handoverFailed);
      if (this.#proposals.hasStaged) this.#scheduleSubmit();
    }
    for (const warning of batch.warnings) logger.warn({}, warning);
    this.#publishRole(input);
  }

  #refuseAll({ proposals = [] }: InputPayload): void {
    for (const proposal of proposals) this.#proposals.refuse(proposal, this.#notPrimary());
  }

  async #sendSnapshot(to: string, session: number, epoch: number): Promise<void> {
    const isInstalled = await this.#snapshots.send(this.#endpoint, to, epoch);
    this.#stepper.submit({ type: "snapshot-sent", to, session, isInstalled });
  }

  #compact(): void {
    this.#compaction.run().then(
      (index) => {
        this.#diskFull.recordFlush();
        const epoch = index === undefined ? undefined : this.#core.epochAt(index);
        if (index !== undefined && epoch !== undefined)
          this.#stepper.submit({ type: "compacted", base: { epoch, index } });
      },
      (error: unknown) => {
        if (isNoSpace(error)) this.#diskFull.recordFlush(error);
        else this.#fail(new LeaseLogError("failed", `the state can't be flushed: ${String(error)}`, { cause: error }));
      },
    );
  }

  #publishRole(input: Input): void {
    const { role, isLeading } = this.#core;
    if (this.#roles.update(role) === "gained") {
      const { inSync } = this.status();
      this.#settings.metrics.becamePrimary?.(role.epoch);
      this.#settings.logger.info({ epoch: role.epoch, inSync }, "replication: is the primary");
    }
    if (!isLeading && input.type === "election" && this.#proposals.hasStaged) this.#rejectPending("not the primary");
  }

  #rejectPending(reason: string): void {
    const { primary } = this.#core.role;
    const other = primary === this.#settings.id ? undefined : primary;
    this.#proposals.rejectAll(reason, other);
    for (const barrier of this.#barriers.splice(0))
      barrier.reject(new LeaseLogError("not-primary", reason, { primary: other }));
    if (this.#roles.role !== "primary") return;
    this.#settings.metrics.lostPrimary?.(this.#roles.epoch, reason);
    this.#settings.logger.warn({ reason, epoch: this.#roles.epoch }, "is no longer the primary");
  }

  /** After a failed write, this node acknowledges nothing more. It releases the Lease, for a node whose disk works. */
  #fail(error: LeaseLogError): void {
    if (this.#failure || this.#stopped) return;
    this.#failure = error;
    const { logger } = this.#settings;
    const cause = String(error.cause ?? "");
    logger.error({ error: error.message, cause }, "the log has failed, so this member no longer takes part");
    void this.#stepper.halt();
    this.#rejectPending(error.message);
    this.#roles.update({ role: "replica", primary: undefined, epoch: this.#roles.epoch });
    void this.#stepDown(error.message);
  }
}
