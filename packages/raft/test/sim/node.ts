/**
 * One simulated member: the real core with a simulated disk, network and clock. It performs batches as the driver does.
 */
import { type Latencies, LatencyMonitor } from "@coracle/base/slow-members";
import {
  type Network,
  NodeClock,
  type Random,
  type RegisterWrite,
  type Scheduler,
  type WriteOutcome,
} from "@coracle/sim";
import { Core } from "../../src/core/core.ts";
import { checkInvariants } from "../../src/core/invariants.ts";
import type { Message } from "../../src/core/messages.ts";
import type { Batch, CoreConfig, Input, LogEntry, PeerReport, RecoveryEvent } from "../../src/core/types.ts";
import { type Proposal, Proposals } from "../../src/driver/proposals.ts";
import type { RaftError } from "../../src/errors.ts";
import type { MemberChange } from "../../src/types.ts";
import { EMPTY, type MemberDisk, type State } from "./disk.ts";

export interface World {
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly random: Random;
  /** A snapshot is taken after `snapshotEntries` applied entries, and `retainEntries` of them remain in the log. */
  readonly snapshotEntries: number;
  readonly retainEntries: number;
  /** Called for each snapshot that is sent. Returns how long that takes. */
  transferMs(): number;
  node(id: string): SimNode | undefined;
  stepped(node: SimNode): void;
  recovered(node: SimNode, event: RecoveryEvent): void;
  /** The write that an entry contains. */
  writeOf(entry: LogEntry): RegisterWrite | undefined;
  applied(node: SimNode, entry: LogEntry): void;
  crash(id: string): void;
}

export type Part = "disk" | "apply";

const REQUEST_MS = 1500;
const BUSY_SIGNAL_MS = 100;
const LIMITS = { maxCommandBytes: 10_000, maxPending: 100, maxPendingBytes: 100_000 };

export class SimNode {
  readonly id: string;
  readonly core: Core;
  readonly clock: NodeClock;
  readonly disk: MemberDisk;
  /** Increased while the disk is slow. */
  diskDelay = 1;
  /** Added to each operation of the disk. */
  syncMs = 0;
  #monitor: LatencyMonitor | undefined;
  /** The number of disk operations that the member still does before it crashes. */
  operationsLeft = Infinity;
  readonly values: Map<string, string>;
  applied: number;
  /** Increased by a long apply that gets further. */
  applySteps = 0;
  /** The work that waits for each part that hangs. */
  readonly #hung = new Map<Part, (() => void)[]>();
  readonly #world: World;
  readonly #proposals: Proposals;
  #queue: { readonly input: Input; readonly done: ((batch: Batch) => void) | undefined }[] = [];
  #isBusy = false;
  #isDead = false;
  #isAsleep = false;
  #isBlocked = false;
  #backlog: (() => void)[] = [];
  #sinceSnapshot = 0;
  #incoming: State | undefined;
  #nextRead = 1;
  readonly #reads = new Map<number, (index: number | undefined) => void>();
  #waiting: { readonly index: number; readonly done: () => void }[] = [];

  constructor(world: World, config: CoreConfig, disk: MemberDisk) {
    this.#world = world;
    this.id = config.id;
    this.disk = disk;
    this.clock = new NodeClock(world.scheduler, world.random, 0.1);
    this.#proposals = new Proposals(LIMITS, world.random.bits());
    const state = disk.isDamaged ? EMPTY : disk.snapshot.value;
    this.values = new Map(state.values);
    this.applied = state.meta.index;
    this.core = new Core(config, disk.recover());
    this.#every(50, () => {
      this.submit({
        type: "tick",
        progress: { applied: this.applied, steps: this.applySteps },
        verdicts: this.#monitor?.verdicts,
        isStarved: this.clock.now() % 20_000 > 17_000,
      });
      this.#proposals.expire(this.clock.now() - REQUEST_MS);
      this.#pump();
    });
  }

  monitorLatency(): void {
    const { id, clock, core } = this;
    this.#monitor = new LatencyMonitor({
      id,
      clock: { now: () => clock.now(), after: (ms, task) => clock.after(ms, () => this.#awake(task)) },
      group: () => ({
        members: core.membership.members.map((each) => each.id),
        leader: core.leader,
        lastIndex: core.last,
      }),
      sync: (done) => this.#operation(() => done(true)),
      ping: (to, own, done) =>
        this.#ask<Latencies | undefined>(to, (node, reply) => reply(node.#monitor?.answer(id, own)), done),
    });
    this.#monitor.start();
  }

  /** Ends this incarnation of the member. The disk keeps what a real one would. */
  crash(): void {
    this.#isDead = true;
    this.disk.log.crash(this.#world.random);
    this.disk.snapshot.crash(this.#world.random);
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  /** Pauses the member like SIGSTOP. Everything that happens to it waits. */
  sleep(): void {
    this.#isAsleep = true;
  }

  /** Blocks the event loop until `wake`. Another thread tells the others so, here without a limit. */
  block(): void {
    this.sleep();
    if (this.#isBlocked) return;
    this.#isBlocked = true;
    const { network, scheduler } = this.#world;
    const signal = () => {
      if (this.#isDead || !this.#isBlocked) return;
      for (const { id } of this.core.membership.members)
        if (id !== this.id) network.send(this.id, id, () => this.#world.node(id)?.toldBusy(this.id));
      scheduler.after(BUSY_SIGNAL_MS, signal);
    };
    scheduler.after(BUSY_SIGNAL_MS, signal);
  }

  toldBusy(id: string): void {
    this.#awake(() => this.submit({ type: "peer-busy", id }));
  }

  wake(): void {
    this.#isAsleep = false;
    this.#isBlocked = false;
    for (const task of this.#backlog.splice(0)) this.#awake(task);
  }

  /** Nothing that this part does ends any more, while the rest of the member goes on. */
  hang(part: Part): void {
    if (!this.#hung.has(part)) this.#hung.set(part, []);
  }

  release(part: Part): void {
    this.#awake(() => {
      const tasks = this.#hung.get(part) ?? [];
      this.#hung.delete(part);
      for (const task of tasks) task();
    });
  }

  #unlessHung(part: Part, task: () => void): void {
    const waiting = this.#hung.get(part);
    if (waiting) waiting.push(task);
    else task();
  }

  receive(from: string, message: Message): void {
    this.#awake(() => this.submit({ type: "message", from, message }));
  }

  connection(to: string, isUp: boolean): void {
    this.#awake(() => this.submit({ type: isUp ? "peer-up" : "peer-down", id: to }));
  }

  propose(command: RegisterWrite, answer: (outcome: WriteOutcome) => void): void {
    this.#awake(() => {
      const resolve = () => answer("ok");
      const reject = (error: RaftError) => answer(error.code === "indeterminate" ? "unknown" : "refused");
      this.#proposals.add(Buffer.from(JSON.stringify(command)), this.clock.now(), { resolve, reject });
      this.#pump();
    });
  }

  /** Calls back with the value, or never if it cannot be read now. */
  read(key: string, answer: (value: string | undefined) => void): void {
    this.#awake(() => {
      const serve = (index: number | undefined) => {
        if (index !== undefined) this.#whenApplied(index, () => answer(this.values.get(key)));
      };
      const { leader } = this.core;
      if (this.core.isLeading) this.readIndex(serve);
      else if (leader !== undefined) this.#ask(leader, (node, reply) => node.readIndex(reply), serve);
    });
  }

  readIndex(answer: (index: number | undefined) => void): void {
    const id = this.#nextRead++;
    this.#reads.set(id, answer);
    this.submit({ type: "read", id }, ({ refused }) => {
      if (refused) this.#answerRead(id, undefined);
    });
  }

  change(change: MemberChange): void {
    this.#awake(() => this.submit({ type: "change", change }));
  }

  transfer(to: string | undefined): void {
    this.#awake(() => this.submit({ type: "transfer", to }));
  }

  submit(input: Input, done?: (batch: Batch) => void): void {
    if (this.#isDead || (input.type === "tick" && this.#isBusy)) return;
    this.#queue.push({ input, done });
    if (!this.#isBusy) this.#drain();
  }

  #drain(): void {
    this.#isBusy = true;
    for (let next = this.#queue.shift(); next && !this.#isDead; next = this.#queue.shift()) {
      const { input, done } = next;
      const batch = this.core.step(input);
      checkInvariants(this.core.state);
      this.#world.stepped(this);
      if (batch.recovery) {
        this.#world.recovered(this, batch.recovery);
        this.disk.record(batch.recovery);
      }
      const finish = () => {
        this.#perform(batch);
        done?.(batch);
      };
      if (batch.hardState || batch.install) {
        this.#persist(batch, () => {
          finish();
          this.#drain();
        });
        return;
      }
      finish();
    }
    this.#isBusy = false;
  }

  /** Writes the snapshot's file first, then base, hard state and entries in one write. */
  #persist({ hardState, install, append }: Batch, done: () => void): void {
    const write = () => {
      if (install) this.disk.log.append([{ base: install }]);
      if (hardState) this.disk.log.append([{ hardState }]);
      if (append) this.disk.log.append([{ entries: append.entries }]);
      this.#sync(done);
    };
    if (!install) {
      write();
      return;
    }
    this.disk.snapshot.write(this.#incoming as State);
    this.#operation(() => {
      this.disk.snapshot.synced();
      write();
    });
  }

  #perform(batch: Batch): void {
    const { hardState, install, append, sends, snapshots, applyTo, reads, lostReads } = batch;
    if (append) this.#append(append, hardState !== undefined || install !== undefined);
    for (const { to, message } of sends) {
      if (this.#isDead) return;
      this.#world.network.send(this.id, to, () => this.#world.node(to)?.receive(this.id, message));
    }
    for (const to of snapshots) this.#sendSnapshot(to);
    for (const to of batch.surveys) this.#survey(to);
    if (install) this.#restore(this.#incoming as State);
    if (applyTo !== undefined) this.#unlessHung("apply", () => this.#apply(applyTo));
    for (const { id, index } of reads) this.#answerRead(id, index);
    for (const id of lostReads) this.#answerRead(id, undefined);
    if (batch.isChanged) this.#pump();
  }

  #survey(to: string): void {
    const survey = { type: "survey", from: this.id, hasLoss: this.core.state.recovery?.loss !== undefined } as const;
    this.#ask<PeerReport | undefined>(
      to,
      (node, reply) => node.submit(survey, ({ report }) => reply(report)),
      (report) => this.submit({ type: "report", from: to, report }),
    );
  }

  #append({ write, entries }: NonNullable<Batch["append"]>, isDurable: boolean): void {
    if (isDurable) {
      this.submit({ type: "durable", write });
      return;
    }
    this.disk.log.append([{ entries }]);
    this.#sync(() => this.submit({ type: "durable", write }));
  }

  #sync(done: () => void): void {
    const through = this.disk.log.lastIndex;
    this.#operation(() => {
      this.disk.synced(through);
      done();
    });
  }

  /** Does one operation of the disk, which may be the last. */
  #operation(done: () => void): void {
    if (this.operationsLeft-- <= 0) {
      // Do not crash within the step that is being performed.
      this.#world.scheduler.after(0, () => !this.#isDead && this.#world.crash(this.id));
      return;
    }
    const ms = this.#world.random.between(0.05, 4) * this.diskDelay + this.syncMs;
    this.clock.after(ms, () => this.#awake(() => this.#unlessHung("disk", done)));
  }

  /** Entries that still wait to be applied never will be. */
  #restore(state: State): void {
    this.#hung.get("apply")?.splice(0);
    this.#unlessHung("apply", () => this.#install(state));
  }

  #install(state: State): void {
    this.values.clear();
    for (const [key, value] of state.values) this.values.set(key, value);
    this.#appliedTo(state.meta.index);
    this.#proposals.giveUpThrough(state.meta.term);
  }

  #apply(to: number): void {
    // The log already begins after a snapshot that is about to be restored.
    if (this.applied < this.core.base.index) return;
    const entries = this.core.entries(this.applied + 1, to);
    for (const entry of entries) {
      const write = this.#world.writeOf(entry);
      if (write) this.values.set(write.key, write.value);
      this.#world.applied(this, entry);
    }
    this.#appliedTo(to);
    this.#proposals.applied(
      entries,
      entries.map(() => undefined),
    );
    this.#sinceSnapshot += entries.length;
    if (this.#sinceSnapshot >= this.#world.snapshotEntries) this.#snapshot();
  }

  #appliedTo(index: number): void {
    this.applied = index;
    this.disk.marks.commit = index;
    const due = this.#waiting.filter((each) => each.index <= index);
    this.#waiting = this.#waiting.filter((each) => each.index > index);
    for (const { done } of due) done();
  }

  #whenApplied(index: number, done: () => void): void {
    if (this.applied >= index) done();
    else this.#waiting.push({ index, done });
  }

  #snapshot(): void {
    this.#sinceSnapshot = 0;
    const index = this.applied;
    const meta = { index, term: this.core.termAt(index) as number, membership: this.core.membershipAt(index) };
    const state = { meta, values: new Map(this.values) };
    this.#operation(() => {
      if (this.disk.snapshot.value.meta.index >= index) return;
      this.disk.snapshot.write(state);
      this.disk.snapshot.synced();
      this.submit({ type: "compact", index: Math.max(0, index - this.#world.retainEntries) }, () =>
        this.#dropRecords(),
      );
    });
  }

  /**
   * Does the same as the driver's storage: writes the hard state again, then drops every record before the one that
   * holds the entry after the base.
   */
  #dropRecords(): void {
    const { log } = this.disk;
    const next = this.core.base.index + 1;
    let keep: number | undefined;
    for (let at = log.lastIndex; at >= log.firstIndex && keep === undefined; at--) {
      const first = log.at(at)?.entries?.[0]?.index;
      if (first !== undefined && first <= next) keep = at;
    }
    if (keep === undefined) return;
    log.append([{ hardState: this.core.state.persisted }]);
    const kept = keep;
    this.#sync(() => log.dropBefore(Math.max(kept, log.firstIndex)));
  }

  /** Sends the snapshot as a stream, which takes time and breaks if the network does. */
  #sendSnapshot(to: string): void {
    const state = this.disk.snapshot.value;
    const { term } = this.core;
    const { scheduler, network } = this.#world;
    let isOver = false;
    const finish = (isInstalled: boolean) => {
      if (isOver) return;
      isOver = true;
      this.#awake(() => this.submit({ type: "snapshot-sent", to, index: state.meta.index, isInstalled }));
    };
    scheduler.after(2000, () => finish(false));
    scheduler.after(this.#world.transferMs(), () =>
      network.send(this.id, to, () =>
        this.#world.node(to)?.offered(this.id, term, state, () => network.send(to, this.id, () => finish(true))),
      ),
    );
  }

  offered(from: string, term: number, state: State, done: () => void): void {
    this.#awake(() => {
      if (this.#incoming) return;
      this.#incoming = state;
      this.#operation(() =>
        this.submit({ type: "snapshot", from, term, meta: state.meta }, () => {
          this.#incoming = undefined;
          done();
        }),
      );
    });
  }

  #pump(): void {
    const { leader } = this.core;
    if (this.#isDead || leader === undefined || !this.#proposals.hasWaiting) return;
    const proposals = this.#proposals.take(1000);
    const { term } = this.core;
    this.#proposals.sent(proposals, term);
    const refused = () => this.#proposals.putBack(proposals, term);
    if (this.core.isLeading) this.take(proposals, term, refused);
    else this.#ask<boolean>(leader, (node, reply) => node.take(proposals, term, () => reply(false)), refused);
  }

  take(proposals: readonly Proposal[], term: number, refused: () => void): void {
    const commands = proposals.map(({ bytes }) => bytes);
    this.submit({ type: "propose", commands, term }, (batch) => batch.refused && refused());
  }

  /** Sends a request over a connection. It arrives once or not at all, and so does its answer. */
  #ask<R>(to: string, request: (node: SimNode, reply: (value: R) => void) => void, answer: (value: R) => void): void {
    const { network } = this.#world;
    network.send(
      this.id,
      to,
      once(() => {
        const node = this.#world.node(to);
        if (!node) return;
        node.#awake(() =>
          request(node, (value) =>
            network.send(
              to,
              this.id,
              once(() => this.#awake(() => answer(value))),
            ),
          ),
        );
      }),
    );
  }

  #answerRead(id: number, index: number | undefined): void {
    this.#reads.get(id)?.(index);
    this.#reads.delete(id);
  }

  #awake(task: () => void): void {
    if (this.#isDead) return;
    if (this.#isAsleep) this.#backlog.push(task);
    else task();
  }

  #every(ms: number, task: () => void): void {
    this.clock.after(ms, () => {
      if (this.#isDead) return;
      // A paused process misses all of its ticks but one.
      if (!this.#isAsleep) task();
      this.#every(ms, task);
    });
  }
}

function once(task: () => void): () => void {
  let isDone = false;
  return () => {
    if (!isDone) task();
    isDone = true;
  };
}
