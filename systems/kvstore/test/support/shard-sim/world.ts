/** Simulated shards with their clients and faults, and the checks of what they promise. */
import { strict as assert } from "node:assert";
import {
  checkLinearizable,
  Network,
  Random,
  RegisterClients,
  registerModel,
  Scheduler,
  type WriteOutcome,
} from "@coracle/sim";
import { quotaOf } from "../../../src/shards/plan.ts";
import { progressOf } from "../../../src/shards/progress.ts";
import { applyChange, ownSlots, type ShardRecord } from "../../../src/shards/record.ts";
import { countSlots, intersection, SLOTS } from "../../../src/shards/slot.ts";
import type { Message } from "../../../src/shards/status.ts";
import { Primary, State } from "./shard.ts";

/** Handovers that are broken on purpose. */
export type Flaw =
  | "the copy misses writes"
  | "frozen slots take writes"
  | "the target accepts before the release"
  | "a sealed target drops its keys"
  | "a failover loses the last step"
  | "a replaced primary answers reads"
  | "shard 0 asks nobody"
  | "an old disk is believed"
  | "an old disk asks nobody";

interface Shard {
  state: State;
  /** The newest primary, and some before it that still run. */
  processes: Primary[];
}

const CALM = { loss: 0, duplicate: 0, minDelayMs: 0.1, maxDelayMs: 2 };
const ROUGH = { loss: 0.03, duplicate: 0.05, minDelayMs: 0.1, maxDelayMs: 25 };
const FAILOVER_MS = 1000;
const OTHER_KEYS = 80;
const MAX_HOPS = 4;

export class World {
  readonly scheduler = new Scheduler();
  readonly random: Random;
  readonly flaw: Flaw | undefined;
  readonly shards: Shard[] = [];
  /** A copy of more slots is too large. */
  readonly maxSlots: number;
  wanted = 1;
  /** What has happened, so that a test can tell that it was not spared. */
  readonly seen = { movedSlots: 0, abortedMoves: 0, failoversInHandover: 0 };
  readonly #network: Network;
  readonly #clients: RegisterClients<Primary>;
  /** The last value that an owner has written to each key. */
  readonly #truth = new Map<string, string>();
  /** Puts the clients' few keys into other slots in each run. */
  readonly #prefix: string;
  #isRough = false;
  #terms = 0;
  #hasOldDisks = false;

  constructor(seed: number, flaw?: Flaw) {
    this.random = new Random(seed);
    this.flaw = flaw;
    this.maxSlots = seed % 4 === 0 ? 3000 : SLOTS;
    this.#prefix = `${seed}:`;
    this.#network = new Network(this.scheduler, this.random.fork(), CALM);
    this.#clients = new RegisterClients<Primary>(
      this.scheduler,
      this.random.fork(),
      {
        targets: () => this.shards.flatMap(({ processes }) => processes),
        write: (target, { key, value }, answer) => this.#write(target, this.#prefix + key, value, answer),
        read: (target, key, answer) => this.#read(target, this.#prefix + key, answer),
      },
      { timeoutMs: 300, pauseMs: 120, staysWithGood: true },
    );
    this.#clients.start(3);
    this.#writeOthers(0);
    this.#disturb();
  }

  /** Asks for so many shards, with faults for a while. Then they must be reached, by moving no more slots than needed. */
  resize(wanted: number, roughMs: number, { wasInterrupted = false } = {}): void {
    const before = this.shards.map(({ state }) => (state.record ? countSlots(ownSlots(state.record)) : 0));
    const needed = before.reduce((sum, slots, shard) => sum + Math.max(0, slots - quotaOf(shard, wanted)), 0);
    const moved = this.seen.movedSlots;
    this.wanted = wanted;
    while (this.shards.length < wanted) this.empty(this.shards.length);
    this.runRough(roughMs);
    for (const deadline = this.scheduler.now + 300_000; !this.#isBalanced();) {
      assert(this.scheduler.now < deadline, `the slots were not spread over ${wanted} shards in the end`);
      this.scheduler.runUntil(this.scheduler.now + 200);
    }
    for (const [shard, { state }] of this.shards.entries())
      assert.equal(state.record ? countSlots(ownSlots(state.record)) : 0, quotaOf(shard, wanted));
    if (!wasInterrupted) assert.equal(this.seen.movedSlots - moved, needed, "more slots have moved than had to");
  }

  runRough(ms: number): void {
    this.#isRough = true;
    this.#network.faults = ROUGH;
    this.scheduler.runUntil(this.scheduler.now + ms);
    this.#isRough = false;
    this.#network.faults = CALM;
    this.#network.heal();
  }

  /** Starts the shard with empty disks. */
  empty(shard: number): void {
    this.#start(shard, new State());
  }

  /**
   * Starts the shard from a volume snapshot, and accepts the loss of all writes but those that other shards hold. Without
   * a snapshot, its disks are whole, but it can't know that.
   */
  goOnFrom(shard: number, snapshot?: State): void {
    const { state } = this.shards[shard] as Shard;
    const isKept = (key: string) => this.shards.some((other) => other.state !== state && other.state.owns(key));
    if (snapshot) for (const key of this.#truth.keys()) if (!isKept(key)) this.#truth.delete(key);
    this.#hasOldDisks = true;
    const history = this.flaw === "an old disk is believed" ? undefined : `history-${++this.#terms}`;
    this.#start(shard, Object.assign((snapshot ?? state).copy(), { history }));
  }

  #start(shard: number, state: State): void {
    for (const process of this.shards[shard]?.processes ?? []) process.isAlive = false;
    this.shards[shard] = { state, processes: [] };
    this.#elect(shard, this.shards[shard]);
  }

  /** Checks what the clients have seen, and that no shard keeps another's keys. */
  finish(): void {
    this.#clients.stop();
    this.scheduler.runUntil(this.scheduler.now + 500);
    for (const [key, value] of this.#truth)
      assert.equal(
        this.shards.find(({ state }) => state.owns(key))?.state.rows.get(key),
        value,
        `a write to ${key} was lost`,
      );
    assert(
      this.#hasOldDisks || checkLinearizable(this.#clients.history, registerModel).isLinearizable,
      "the history is not linearizable",
    );
    assert(this.#clients.acknowledged.size > 0, "no write was acknowledged");
    for (const { state } of this.shards.filter(({ state }) => !state.record?.incoming && !state.record?.hasLeftovers))
      for (const key of state.rows.keys()) assert(state.owns(key), `${key} was left behind`);
  }

  /** Call this after each change of a shard's record. */
  check(shard: number, before: ShardRecord | undefined): void {
    const { state } = this.shards[shard] as Shard;
    const record = state.record as ShardRecord;
    if (before?.outgoing && !record.outgoing && before.outgoing.stage !== "released") this.seen.abortedMoves++;
    if (before?.claims === record.claims) return;
    if (before?.incoming) this.seen.movedSlots += countSlots(before.incoming.move.slots);
    const owned = ownSlots(record);
    for (const { record: other, isUnconfirmed } of this.shards.map((one) => one.state))
      if (other && other !== record && !isUnconfirmed)
        assert.deepEqual(intersection(owned, ownSlots(other)), [], `shards ${shard} and ${other.shard} own one slot`);
    for (const [key, value] of this.#truth)
      if (state.owns(key)) assert.equal(state.rows.get(key), value, `a write to ${key} was lost`);
  }

  /** A fault right after a step finds more than one at any time. */
  stepped(primary: Primary): void {
    const { outgoing, incoming } = primary.state.record ?? {};
    const isHandingOver = incoming?.isSealed === true || (outgoing !== undefined && outgoing.stage !== "copying");
    if (!this.#isRough || !this.random.chance(isHandingOver ? 0.2 : 0.02)) return;
    // Before or after the other shards were told of the step.
    if (this.random.chance(0.5)) this.#strike(primary.shard);
    else this.scheduler.after(1, () => this.#isRough && this.#strike(primary.shard));
  }

  send(from: number, to: number, message: Message, rows: Uint8Array | undefined): void {
    const received = this.flaw === "the target accepts before the release" ? releasedEarly(message) : message;
    const deliver = (): void => {
      for (const process of this.shards[to]?.processes ?? []) process.run(() => process.receive(received, rows));
    };
    if (this.#isRough && this.random.chance(0.02)) this.scheduler.after(this.random.between(0, 15_000), deliver);
    this.#network.send(`${from}`, `${to}`, deliver, message.type === "stage" && message.batch === 0);
  }

  #isBalanced(): boolean {
    const coordinator = this.shards[0]?.processes.findLast(({ isCurrent }) => isCurrent);
    const storeId = coordinator?.state.record?.storeId;
    const present = [...this.shards.keys()];
    // Shard 0 may not have heard yet that a shard without slots is back on an old disk.
    if (this.shards.some(({ state }) => state.isUnconfirmed)) return false;
    return coordinator !== undefined && progressOf(storeId, coordinator.statuses, this.wanted, present).isBalanced;
  }

  #disturb(): void {
    if (this.#isRough) this.#strike(this.random.int(this.shards.length));
    this.scheduler.after(this.random.between(100, 1500), () => this.#disturb());
  }

  #strike(number: number): void {
    const { random, scheduler } = this;
    const shard = this.shards[number] as Shard;
    const primary = shard.processes.findLast(({ isCurrent }) => isCurrent);
    if (!primary) return;
    const other = `${random.int(this.shards.length)}`;
    const forMs = random.between(50, 3000);
    const faults = {
      kill: () => {
        primary.isAlive = false;
        this.#failOver(number, primary, random.between(20, FAILOVER_MS));
      },
      pause: () => {
        primary.pausedUntil = scheduler.now + forMs;
        if (forMs > FAILOVER_MS) scheduler.after(FAILOVER_MS, () => this.#failOver(number, primary, 0));
      },
      replace: () => this.#failOver(number, primary, random.between(1, 50)),
      cut: () => {
        if (random.chance(0.5)) this.#network.cut(`${number}`, other);
        else this.#network.isolate(`${number}`, Object.keys(this.shards));
        scheduler.after(2 * forMs, () => this.#network.heal());
      },
      replay: () => this.#network.replay(other, `${number}`, 1 + random.int(64)),
      restore: () =>
        primary.propose({
          apply: (state) => {
            state.restore(this.flaw === "a sealed target drops its keys");
            return true;
          },
          done: () => {},
        }),
      hold: () => {
        primary.obstacle = "a backup is under way";
        scheduler.after(forMs, () => Object.assign(primary, { obstacle: undefined }));
      },
    };
    random.pick(Object.values(faults))();
  }

  #failOver(number: number, primary: Primary, afterMs: number): void {
    const shard = this.shards[number] as Shard;
    if (!primary.isCurrent || !shard.processes.includes(primary)) return;
    primary.depose();
    const { record, previous } = shard.state;
    if (record?.incoming?.isSealed || record?.outgoing?.stage === "released") this.seen.failoversInHandover++;
    if (this.flaw === "a failover loses the last step" && record?.outgoing?.stage === "released") {
      shard.state.record = previous;
      this.check(number, record);
    }
    this.scheduler.after(afterMs, () => this.#elect(number, shard));
    this.scheduler.after(4000, () => Object.assign(primary, { isAlive: false }));
  }

  #elect(number: number, shard: Shard): void {
    if (this.shards[number] !== shard) return;
    const primary = new Primary(this, number, shard.state, `term-${++this.#terms}`);
    shard.processes = [...shard.processes.filter(({ isAlive }) => isAlive), primary];
  }

  /** Follows redirections, and calls `serve` on the primary that the key is routed to, or `refuse`. */
  #route(at: Primary, key: string, isWrite: boolean, serve: (at: Primary) => void, refuse: () => void, hops = 0): void {
    at.run(() => {
      const mayAnswer = at.isCurrent || (!isWrite && this.flaw === "a replaced primary answers reads");
      const route = mayAnswer && hops < MAX_HOPS ? at.route(key, isWrite) : undefined;
      const next = route?.kind === "moved" ? this.shards[route.shard]?.processes.at(-1) : at;
      const isLetThrough = route?.kind === "wait" && isWrite && this.flaw === "frozen slots take writes";
      if (route?.kind === "serve" || isLetThrough) serve(at);
      else if (!route || route.kind === "unknown" || !next) refuse();
      else this.scheduler.after(5, () => this.#route(next, key, isWrite, serve, refuse, hops + 1));
    });
  }

  #read(target: Primary, key: string, answer: (value: string | undefined) => void): void {
    const read = ({ state }: Primary): void => answer(state.rows.get(key));
    this.#route(target, key, false, read, () => {});
  }

  #write(target: Primary, key: string, value: string, answer: (outcome: WriteOutcome) => void): void {
    const apply = (state: State): boolean => {
      const isDone = state.write(key, value, this.flaw === "frozen slots take writes" ? "no freeze" : "the freeze");
      if (isDone) this.#truth.set(key, value);
      return isDone;
    };
    const done = (isDone: boolean | undefined): void =>
      answer(isDone ? "ok" : isDone === false ? "refused" : "unknown");
    const write = (primary: Primary): void => primary.propose({ apply, done });
    this.#route(target, key, true, write, () => answer("refused"));
  }

  /** Keeps many keys changing, each at its owner. */
  #writeOthers(count: number): void {
    const key = `other-${count % OTHER_KEYS}`;
    const owner = this.shards.find(({ state }) => state.owns(key))?.processes.at(-1);
    if (owner) this.#write(owner, key, `${count}`, () => {});
    this.scheduler.after(count < 2 * OTHER_KEYS ? 5 : this.random.between(1, 60), () => this.#writeOthers(count + 1));
  }
}

function releasedEarly(message: Message): Message {
  const record = message.type === "status" ? message.status.record : undefined;
  if (message.type !== "status" || record?.outgoing?.stage !== "frozen") return message;
  const { claims } = applyChange(record, {
    type: "release",
    id: record.outgoing.move.id,
    keys: 0,
    bytes: 0,
  }) as ShardRecord;
  return { type: "status", status: { ...message.status, record: { ...record, claims } } };
}
