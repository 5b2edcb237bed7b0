/** An in-memory index of the log: the epoch of each entry, run-length encoded. It holds no commands. */
import { assert } from "../errors.ts";
import type { Position } from "../types.ts";
import type { EpochCount, LogSummary } from "./messages.ts";

/** Maximum number of runs that a replica reports. A replica more epochs behind than this gets a snapshot. */
const MAX_REPORTED_RUNS = 1000;

interface EpochRun {
  readonly epoch: number;
  readonly first: number;
}

/**
 * Invariants: (1) runs have growing `epoch` and `first`, all above `base`; (2) an index has one epoch: that of the last
 * run that begins at or before it. Log matching: two logs with the same epoch at an index are identical up to it,
 * because an epoch has only one writer.
 */
export class LogIndex {
  base: Position;
  last: number;
  readonly #runs: EpochRun[];

  constructor(shape: LogSummary) {
    this.base = shape.base;
    this.last = shape.last;
    this.#runs = [...shape.runs];
  }

  get lastPosition(): Position {
    return { epoch: this.epochAt(this.last) ?? 0, index: this.last };
  }

  /** Undefined outside of `base.index..last`. */
  epochAt(index: number): number | undefined {
    if (index > this.last || index < this.base.index) return undefined;
    return runAt(this.#runs, index)?.epoch ?? this.base.epoch;
  }

  append(epoch: number, count: number): void {
    assert(epoch >= this.lastPosition.epoch, "epochs grow along the log");
    if (this.lastPosition.epoch !== epoch && count > 0) this.#runs.push({ epoch, first: this.last + 1 });
    this.last += count;
  }

  truncateAfter(index: number): void {
    assert(index >= this.base.index, "what is before the base is part of the state");
    assert(index <= this.last, "a truncation makes the log no longer");
    while ((this.#runs.at(-1)?.first ?? 0) > index) this.#runs.pop();
    this.last = index;
  }

  compactTo(base: Position): void {
    assert(this.epochAt(base.index) === base.epoch, "a base is an entry of the log");
    const later = this.#runs.filter((run) => run.first > base.index);
    const current = runAt(this.#runs, base.index);
    const continuesAfterBase = current && this.last > base.index && (later[0]?.first ?? Infinity) > base.index + 1;
    this.#runs.splice(
      0,
      this.#runs.length,
      ...(continuesAfterBase ? [{ epoch: current.epoch, first: base.index + 1 }] : []),
      ...later,
    );
    this.base = base;
  }

  reset(base: Position): void {
    this.#runs.length = 0;
    this.base = base;
    this.last = base.index;
  }

  /** The entries after `after` up to `through`, as counts per epoch. */
  counts(after: number, through: number): EpochCount[] {
    const counts: EpochCount[] = [];
    for (let at = after + 1; at <= through;) {
      const next = this.#runs.find((run) => run.first > at)?.first ?? Infinity;
      const end = Math.min(through + 1, next);
      counts.push({ epoch: this.epochAt(at) ?? 0, count: end - at });
      at = end;
    }
    return counts;
  }

  shape(): LogSummary {
    const reported = this.#runs.slice(-MAX_REPORTED_RUNS);
    const first = reported[0];
    const isCut = first !== undefined && reported.length < this.#runs.length;
    const base = isCut ? { epoch: first.epoch, index: first.first } : this.base;
    return { base, runs: reported, last: this.last };
  }

  /** The highest index up to which both logs are the same; undefined if the parts that they keep don't overlap. */
  commonPrefix(other: LogSummary): number | undefined {
    const lowest = Math.max(this.base.index, other.base.index);
    let at = Math.min(this.last, other.last);
    while (at >= lowest) {
      const mine = runAt(this.#runs, at) ?? { epoch: this.base.epoch, first: this.base.index };
      const theirs = runAt(other.runs, at) ?? { epoch: other.base.epoch, first: other.base.index };
      if (mine.epoch === theirs.epoch) return at;
      // The other log can't contain any of the newer epoch's run, so go on before its beginning.
      at = (mine.epoch > theirs.epoch ? mine.first : theirs.first) - 1;
    }
    return undefined;
  }
}

function runAt(runs: readonly EpochRun[], index: number): EpochRun | undefined {
  return runs.findLast((run) => run.first <= index);
}

export function comparePositions(a: Position, b: Position): number {
  return a.epoch - b.epoch || a.index - b.index;
}
