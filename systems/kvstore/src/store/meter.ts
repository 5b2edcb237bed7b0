/**
 * Measures the memory and the work of a command, and stops it at a limit. The storage layer charges every row that is
 * read or written, so a new command is bounded without any code of its own.
 *
 * The figures are estimates, and differ between members: a row costs more if it is not cached. So they must never
 * decide what an entry of the log does. They stop reads, and the primary's dry run of a write (dry-run.ts). A write
 * must never catch that error: the rows of a dry run that succeeds become the primary's data.
 *
 * Commands run one at a time and without an await, so the meter in use is a variable of this module. Passing it along
 * would change every function that touches data.
 */

import { KvStoreError } from "../errors.ts";
import { OVER_LIMIT } from "../reply-codes.ts";
import { Turn } from "../turns.ts";

export interface WorkLimits {
  /** The memory for what a command has read and written, until it ends. */
  readonly maxBytes: number;
  /** A step takes about a microsecond: a lookup in memory, or a copy of 1 KiB. */
  readonly maxSteps: number;
  /** Work that takes more steps counts as "long", and moves to another thread (prepared.ts). Default: none does. */
  readonly longSteps?: number;
}

export const NO_LIMITS: WorkLimits = { maxBytes: Number.POSITIVE_INFINITY, maxSteps: Number.POSITIVE_INFINITY };

/** The memory that a row or an item takes as an object, beside its bytes. */
export const OBJECT_BYTES = 200;
const STEP_BYTES = 1024;

export class WorkMeter {
  readonly limits: WorkLimits;
  bytes = 0;
  steps = 0;

  constructor(limits: WorkLimits) {
    this.limits = limits;
  }

  /** Throws `too-large` if a limit is exceeded. */
  check(): void {
    if (this.bytes > this.limits.maxBytes)
      throw tooLarge(`${Math.round(this.limits.maxBytes / 2 ** 20)} MiB of memory (MAX_COMMAND_MIB)`);
    if (this.steps > this.limits.maxSteps) throw tooLarge(`${this.limits.maxSteps} steps of work in one piece`);
  }
}

const tooLarge = (limit: string): KvStoreError =>
  new KvStoreError("too-large", `${OVER_LIMIT} ${limit}; nothing was changed. Do it in parts`);

export const isTooLarge = (error: unknown): error is KvStoreError =>
  error instanceof KvStoreError && error.code === "too-large";

const UNMETERED = new WorkMeter(NO_LIMITS);
let current = UNMETERED;

/** The steps of the meter in use, if there is one. */
export const stepsSoFar = (): number => current.steps;

/** Charges what `run` does to the meter. Its steps count for an enclosing meter too; its memory is free afterwards. */
export function metered<T>(meter: WorkMeter, run: () => T): T {
  const [outer, before] = [current, meter.steps];
  current = meter;
  try {
    return run();
  } finally {
    current = outer;
    if (outer !== UNMETERED) outer.steps += meter.steps - before;
  }
}

/** Charges work, and the time for copying `bytes`. */
export function chargeSteps(steps: number, bytes = 0): void {
  if (current === UNMETERED) return;
  current.steps += steps + bytes / STEP_BYTES;
  advance(steps + bytes / STEP_BYTES);
  current.check();
}

/** `expectedSteps` are certain to follow. */
type OnSteps = (takenSteps: number, expectedSteps: number) => void;

/** The countdown of the innermost `everySteps`, across all meters. */
let stepTimer = { leftSteps: Number.POSITIVE_INFINITY, steps: 0, callback: (() => {}) as OnSteps };

function advance(steps: number): void {
  stepTimer.leftSteps -= steps;
  if (stepTimer.leftSteps < 0) checkClock();
}

/**
 * Runs the callback of `everySteps` early. Call this before each command. Then `unlessLong` stops a series of commands
 * in time even if they charge far fewer steps than they take.
 */
export function checkClock(): void {
  if (stepTimer.steps === 0) return;
  const takenSteps = stepTimer.steps - stepTimer.leftSteps;
  stepTimer.leftSteps = stepTimer.steps;
  stepTimer.callback(takenSteps, 0);
}

/** Announces work without charging it. If `unlessLong` would interrupt it halfway, it does so now. */
export function expectSteps(steps: number): void {
  if (current !== UNMETERED && steps > stepTimer.leftSteps) stepTimer.callback(0, steps);
}

/** Calls `callback` each time `run` has taken another `steps` steps. An enclosing `everySteps` does not count them. */
export function everySteps<T>(steps: number, callback: OnSteps, run: () => T): T {
  const outer = stepTimer;
  stepTimer = { leftSteps: steps, steps, callback };
  try {
    return run();
  } finally {
    stepTimer = outer;
  }
}

export const LONG = Symbol("long");
const INTERRUPTION = new KvStoreError("ended", "ERR the command takes too long for this thread");

function interrupt(): never {
  throw INTERRUPTION;
}

/** The CPU time after which a command moves to another thread, however few steps it has taken. */
const MAX_ATTEMPT_MS = 40;
/** The clock is read after this many steps, and at each `checkClock`. */
const UNTIMED_STEPS = 500;

/**
 * Returns the result of `run`, or `LONG` if it is too slow for this thread: after half of `longSteps` (a successful
 * attempt may be repeated for real), or after `MAX_ATTEMPT_MS` (steps take longer on a slow machine). `run` is interrupted at
 * any point, so it must change nothing but a throwaway overlay.
 */
export function unlessLong<T>({ longSteps = Number.POSITIVE_INFINITY }: WorkLimits, run: () => T): T | typeof LONG {
  const maxSteps = longSteps / 2;
  try {
    if (!Number.isFinite(maxSteps)) return run();
    return everySteps(Math.min(maxSteps, UNTIMED_STEPS), interruptAfter(maxSteps), run);
  } catch (error) {
    if (error === INTERRUPTION) return LONG;
    throw error;
  }
}

/** A callback for `everySteps` that interrupts at either limit. The time counts from its first call. */
function interruptAfter(maxSteps: number): OnSteps {
  let leftSteps = maxSteps;
  let turn: Turn | undefined;
  return (takenSteps, expectedSteps) => {
    leftSteps -= takenSteps;
    if (leftSteps <= expectedSteps || turn?.isOver()) interrupt();
    turn ??= new Turn(MAX_ATTEMPT_MS);
  };
}

const COMPARISON_STEPS = 0.1;

/** Wraps a comparator so that a long sort can be interrupted: it counts for `everySteps`, but not for the limits. */
export const meteredCompare =
  <T>(compare: (a: T, b: T) => number) =>
  (a: T, b: T): number => {
    advance(COMPARISON_STEPS);
    return compare(a, b);
  };

/** Charges memory that stays in use until the command ends. Call this before a large allocation. */
export function chargeMemory(bytes: number): void {
  if (current === UNMETERED) return;
  current.bytes += bytes;
  current.check();
}

/** Like `chargeMemory`, for data that is loaded already. It never throws, so that any single value can be read. */
export function chargeLoadedMemory(bytes: number): void {
  if (current !== UNMETERED) current.bytes += bytes;
}

/** Yields the items and refunds their memory, for a loop that does not keep them. Their steps still count. */
export function* exemptFromMemoryLimit<T>(items: Iterable<T>): Generator<T> {
  let before = current.bytes;
  for (const item of items) {
    current.bytes = before;
    yield item;
    before = current.bytes;
  }
}

/** Refunds the memory that `run` was charged. Its result must keep nothing of what it has read. */
export function withTemporaryMemory<T>(run: () => T): T {
  const before = current.bytes;
  const result = run();
  current.bytes = before;
  return result;
}
