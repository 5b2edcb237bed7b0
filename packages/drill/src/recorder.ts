/** Records what the clients did and saw: the history for the checker, and the counts for the plot. */
import type { Operation } from "@coracle/sim";
import type { WorkloadOperation } from "./anomalies/anomaly.ts";
import type { Outcome } from "./plugin.ts";

/** One slice of the plot. */
export interface TimeSlice {
  /** Its start, in milliseconds since the start of the drill. */
  readonly atMs: number;
  readonly reads: number;
  readonly writes: number;
  readonly failures: number;
}

export interface OperationCounts {
  reads: number;
  writes: number;
  refused: number;
  unknown: number;
}

export const SLICE_MS = 100;
const MAX_FAILURES = 100_000;
const MAX_KINDS_OF_ERROR = 100;

/** Records operations. Times are milliseconds since `startedAt` on one monotonic clock. */
export class HistoryRecorder<In, Out> {
  readonly history: Operation<In, Out>[] = [];
  /** The last acknowledged write of each key. */
  readonly lastWrites = new Map<string, Operation<In, Out>>();
  /** Writes that must have had no effect. */
  readonly refusedWrites: Operation<In, Out>[] = [];
  /** The calls that got no answer, each with its error, up to a limit. The checker does not need them. */
  readonly failures: WorkloadOperation<In, Out>[] = [];
  failuresLeftOut = 0;
  readonly counts: OperationCounts = { reads: 0, writes: 0, refused: 0, unknown: 0 };
  /** When writes were acknowledged, in ascending order. With shards, only those of shard 0. */
  readonly writeTimes: number[] = [];
  /** When operations failed, in ascending order. */
  readonly failureTimes: number[] = [];
  /** When each write of `writeTimes` was sent. */
  readonly #writeCallTimes: number[] = [];
  readonly #slices: { reads: number; writes: number; failures: number }[] = [];
  /** By the reason without its numbers, which differ between members and calls. */
  readonly #errors = new Map<string, { readonly reason: string; count: number }>();
  readonly #startedAt: number;
  readonly #clock: () => number;

  constructor(clock: () => number = () => performance.now()) {
    this.#clock = clock;
    this.#startedAt = clock();
  }

  now(): number {
    return this.#clock() - this.#startedAt;
  }

  /**
   * Records an operation that began at `calledAt` and has ended now. Refused operations don't belong in the history.
   */
  record(
    call: Pick<Operation<In, Out>, "client" | "key" | "input" | "calledAt">,
    isWrite: boolean,
    outcome: Outcome<Out>,
  ) {
    const atMs = this.now();
    const sent = outcome.member === undefined ? call : { ...call, member: outcome.member };
    if (outcome.kind === "done") {
      this.#count(atMs, isWrite ? "writes" : "reads");
      const operation = { ...sent, returnedAt: atMs, output: outcome.output };
      this.history.push(operation);
      if (isWrite && !outcome.shard) {
        this.writeTimes.push(atMs);
        this.#writeCallTimes.push(call.calledAt);
      }
      if (isWrite) this.lastWrites.set(call.key, operation);
      return;
    }
    if (outcome.kind === "refused" && isWrite)
      this.refusedWrites.push({ ...call, returnedAt: Infinity, output: undefined });
    this.noteFailure(call, outcome);
    this.counts[outcome.kind]++;
    this.#countError(outcome.reason);
    this.failureTimes.push(atMs);
    this.#slice(atMs).failures++;
    if (outcome.kind === "unknown" && isWrite) this.history.push({ ...sent, returnedAt: Infinity, output: undefined });
  }

  /** Keeps the error of a call that has failed now, without counting it. */
  noteFailure(
    call: Pick<WorkloadOperation<In, Out>, "client" | "key" | "input" | "calledAt" | "member">,
    { kind, reason, member = call.member }: Exclude<Outcome<Out>, { kind: "done" }>,
  ): void {
    const failure = { member, error: String(reason), failedAt: this.now(), isRefused: kind === "refused" };
    if (this.failures.length >= MAX_FAILURES) this.failuresLeftOut++;
    else this.failures.push({ ...call, returnedAt: Infinity, output: undefined, ...failure });
  }

  /** When the first write that was sent at `atMs` or later was acknowledged. An answer on its way shows no recovery. */
  firstWriteSentAfter(atMs: number): number | undefined {
    return this.writeTimes[this.#writeCallTimes.findIndex((calledAt) => calledAt >= atMs)];
  }

  /** All slices from the one with that number until now, without gaps. */
  slices(from = 0): TimeSlice[] {
    this.#slice(this.now());
    return this.#slices.slice(from).map((slice, index) => ({ atMs: (from + index) * SLICE_MS, ...slice }));
  }

  /** The reason for which most calls have failed; undefined if none has. */
  commonestError(): { readonly reason: string; readonly count: number } | undefined {
    return [...this.#errors.values()].sort((a, b) => b.count - a.count)[0];
  }

  #countError(reason: string): void {
    const kind = String(reason).replaceAll(/\d+/g, "");
    const known = this.#errors.get(kind);
    if (known) known.count++;
    else if (this.#errors.size < MAX_KINDS_OF_ERROR) this.#errors.set(kind, { reason, count: 1 });
  }

  #count(atMs: number, kind: "reads" | "writes"): void {
    this.counts[kind]++;
    this.#slice(atMs)[kind]++;
  }

  #slice(atMs: number): { reads: number; writes: number; failures: number } {
    const index = Math.floor(atMs / SLICE_MS);
    while (this.#slices.length <= index) this.#slices.push({ reads: 0, writes: 0, failures: 0 });
    return this.#slices[index] as { reads: number; writes: number; failures: number };
  }
}
