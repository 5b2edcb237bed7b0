/**
 * A sweep measures the CPU time of every call that a server offers, beside a peer: on data of three sizes, idle and
 * just after writes. Each workload is warmed by a count of calls, and the cost of its first calls is kept apart. This
 * file knows no protocol. Both servers get the same calls, so their replies can be compared.
 */
import { type Cost, costOf } from "./cpu-clock.ts";
import { alternate, pluck } from "./measure.ts";
import { isChosen } from "./only.ts";

export const SIZES = ["small", "usual", "tenfold"] as const;
export type Size = (typeof SIZES)[number];
export const STATES = ["idle", "after writes"] as const;
export type State = (typeof STATES)[number];

/** How the peer's documentation lets a call's time grow with the size of the data. */
export type Growth = "1" | "log n" | "n" | "n log n" | "n²";

/** A call may take this many times the peer's CPU time. */
export const MAX_RATIO = 10;

/** For a server in Node.js. V8 then compiles within one batch, instead of adding its time to many on another thread. */
export const STEADY_NODE_FLAGS = [
  "--no-concurrent-recompilation",
  "--no-concurrent-osr",
  // V8's default. Without the flag, a member on a busy machine would optimize later.
  "--invocation-count-for-turbofan=3000",
];

export interface Server {
  readonly pid: number;
  /** Resolves once the server has done what it put off, such as writing changes to its data file. */
  readonly settle?: () => Promise<unknown>;
  /** From `measureSettling`. It is not counted: a server that is left alone settles far less often. */
  readonly settlingMicros?: number;
}

export interface Batch {
  readonly size: Size;
  /** The number of the first call. Numbers rise, and none is used twice in a sweep. */
  readonly first: number;
  readonly count: number;
}

/** Its calls must leave the data about as large as it was. `R` is the replies to a batch. */
export interface Workload<S, R> {
  readonly name: string;
  readonly growth: Growth;
  /** In one batch. */
  readonly maxCalls?: number | undefined;
  /** Operators and their tools send it, and applications hardly ever. */
  readonly isForTools?: boolean;
  /** Not measured: makes what the calls will use up. */
  prepare?(server: S, batch: Batch): Promise<unknown>;
  run(server: S, batch: Batch): Promise<R>;
  /** Returns what is wrong with the replies, if anything. */
  check(ours: R, peers: R): string | undefined;
}

/** Workloads that share their data. */
export interface Suite<S, R> {
  readonly name: string;
  /** What each size means, such as "1,000 fields". A size that is absent is not measured. */
  readonly sizes: Partial<Record<Size, string>>;
  readonly workloads: readonly Workload<S, R>[];
  /** Replaces the server's data. */
  fill(server: S, size: Size): Promise<unknown>;
  /** The writes of the state "after writes". Without it, the suite is only measured idle. */
  write?(server: S, size: Size): Promise<unknown>;
}

/** The cost of one call. */
export interface Cell {
  readonly size: Size;
  readonly state: State;
  readonly ours: Cost;
  readonly peer: Cost;
}

export interface Result {
  readonly suite: string;
  readonly name: string;
  readonly growth: Growth;
  readonly isForTools: boolean;
  /** The first batch, for which V8 has compiled only what earlier workloads share with this one. */
  cold?: Cell;
  readonly cells: Cell[];
  /** Why the replies were not accepted. The workload is measured no further then. */
  problem?: string | undefined;
}

export interface SweepOptions {
  /** A regular expression for "suite: workload". */
  readonly only: string;
  /** How much CPU time one batch should take on our main thread. */
  readonly batchMs: number;
}

/** A batch has a fixed cost, such as a sync of the log, which would hide the cost of a few cheap calls. */
const FIRST_CALLS = 32;
const MAX_CALLS = 2000;
export const WARM_UP_CALLS = 5000;
const WARM_UP_BATCHES = 10;
/** Slow calls end the warm-up at this much CPU time of either server. V8 optimizes their loops within a few calls. */
export const MAX_WARM_UP_MS = 500;
/** The same number for a good result as for a bad one. */
const BATCHES = { idle: 3, "after writes": 2 };
/** A call that takes the time of this many batches is repeated only once. */
const SLOW_BATCHES = 4;
const SETTLING_SAMPLES = 30;

export const ratioOf = ({ ours, peer }: Cell, threads: keyof Cost = "allThreads"): number =>
  ours[threads] / peer[threads];

export const selected = <W extends { readonly name: string }>(suite: string, all: readonly W[], only: string): W[] =>
  all.filter(({ name }) => isChosen(`${suite}: ${name}`, only));

export async function sweep<S extends Server, R>(
  servers: readonly [ours: S, peer: S],
  suites: readonly Suite<S, R>[],
  { only, batchMs }: SweepOptions,
): Promise<Result[]> {
  const results: Result[] = [];
  for (const suite of suites) {
    const trials = selected(suite.name, suite.workloads, only).map((each) => new Trial(servers, suite, each, batchMs));
    for (const size of SIZES.filter((each) => trials.length > 0 && each in suite.sizes)) {
      console.error(`${suite.name}: ${suite.sizes[size]}`);
      for (const server of servers) await suite.fill(server, size);
      for (const trial of trials) await trial.measure(size);
    }
    results.push(...trials.map(({ result }) => result));
  }
  return results;
}

/** What `settle` costs after a single small write. */
export async function measureSettling(
  pid: number,
  write: () => Promise<unknown>,
  settle: () => Promise<unknown>,
): Promise<number> {
  const [costs] = await alternate([pid], { rounds: SETTLING_SAMPLES }, () => write().then(() => costOf(pid, settle)));
  return Math.min(...pluck(costs, "allThreads"));
}

let nextCall = 0;

export function nextBatch(size: Size, count: number): Batch {
  nextCall += count;
  return { size, first: nextCall - count, count };
}

/** The measurements of one workload. */
class Trial<S extends Server, R> {
  readonly result: Result;
  readonly #servers: readonly S[];
  readonly #suite: Suite<S, R>;
  readonly #workload: Workload<S, R>;
  readonly #batchMicros: number;
  readonly #maxCalls: number;
  readonly #states: readonly State[];
  #count = 0;

  constructor(servers: readonly S[], suite: Suite<S, R>, workload: Workload<S, R>, batchMs: number) {
    this.#servers = servers;
    this.#suite = suite;
    this.#workload = workload;
    this.#batchMicros = 1000 * batchMs;
    this.#maxCalls = workload.maxCalls ?? MAX_CALLS;
    this.#states = suite.write ? STATES : ["idle"];
    const { name, growth, isForTools = false } = workload;
    this.result = { suite: suite.name, name, growth, isForTools, cells: [] };
  }

  async measure(size: Size): Promise<void> {
    const share = this.#workload.growth.startsWith("n") ? 0.1 : 1;
    this.#count = Math.ceil(share * (this.#count || Math.min(FIRST_CALLS, this.#maxCalls)));
    // Small data may be stored differently from usual data. The tenfold runs the same code as the usual.
    if (size !== "tenfold") await this.#warmUp(size);
    for (const state of this.#states)
      if (!this.result.problem) this.result.cells.push(await this.#cheapest(size, state));
  }

  async #warmUp(size: Size): Promise<void> {
    const perBatch = Math.min(WARM_UP_CALLS / WARM_UP_BATCHES, this.#maxCalls);
    let [callsLeft, microsLeft] = [WARM_UP_BATCHES * perBatch, 1000 * MAX_WARM_UP_MS];
    let count = this.#count;
    for (let batch = 0; count > 0 && !this.result.problem; batch++) {
      const cell = await this.#runBatch(size, this.#states[batch % this.#states.length] as State, count);
      this.result.cold ??= cell;
      this.#count = this.#fitting(cell);
      const micros = Math.max(cell.ours.allThreads, cell.peer.allThreads);
      callsLeft -= count;
      microsLeft -= count * micros;
      count = Math.min(perBatch, callsLeft, Math.floor(microsLeft / micros));
    }
  }

  /** How many such calls fill a batch. */
  #fitting({ ours }: Cell): number {
    return Math.min(Math.ceil(this.#batchMicros / Math.max(ours.mainThread, ours.allThreads / 3)), this.#maxCalls);
  }

  /** Compilation and other programs only ever add time, so each server's cheapest batch counts. */
  async #cheapest(size: Size, state: State): Promise<Cell> {
    let best = await this.#runBatch(size, state, this.#count);
    const batches = best.ours.allThreads > SLOW_BATCHES * this.#batchMicros ? 2 : BATCHES[state];
    for (let batch = 1; batch < batches && !this.result.problem; batch++) {
      this.#count = Math.max(this.#fitting(best), state === "idle" ? 1 : this.#count);
      const { ours, peer } = await this.#runBatch(size, state, this.#count);
      best = { size, state, ours: least(best.ours, ours), peer: least(best.peer, peer) };
    }
    return best;
  }

  /** When idle, work that the calls put off counts too. After writes, it can't be told from that of those writes. */
  async #runBatch(size: Size, state: State, count: number): Promise<Cell> {
    const batch = nextBatch(size, count);
    const costs: Cost[] = [];
    const replies: R[] = [];
    for (const server of this.#servers) {
      await this.#workload.prepare?.(server, batch);
      await (state === "idle" ? server.settle?.() : this.#suite.write?.(server, size));
      const { mainThread, allThreads } = await costOf(server.pid, async () => {
        replies.push(await this.#workload.run(server, batch));
      });
      const { pid, settle, settlingMicros = 0 } = server;
      const settling = state === "idle" && settle ? (await costOf(pid, settle)).allThreads : 0;
      const total = allThreads + Math.max(0, settling - settlingMicros);
      costs.push({ mainThread: mainThread / batch.count, allThreads: total / batch.count });
    }
    this.result.problem ??= this.#workload.check(replies[0] as R, replies[1] as R);
    return { size, state, ours: costs[0] as Cost, peer: costs[1] as Cost };
  }
}

const least = (a: Cost, b: Cost): Cost => ({
  mainThread: Math.min(a.mainThread, b.mainThread),
  allThreads: Math.min(a.allThreads, b.allThreads),
});
