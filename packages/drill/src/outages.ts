/** The times without an acknowledged write, and what the clients were told when their calls failed. Pure. */
import type { FaultReport } from "./faults/types.ts";

/** A time without an acknowledged write. */
export interface Outage {
  readonly fromMs: number;
  readonly durationMs: number;
  /** The fault under which it began. Undefined if none explains it. */
  readonly fault?: string | undefined;
  /** Without `fault`: the fault that was being prepared when it began. */
  readonly preparing?: string | undefined;
  /** How long it went on after that fault's election. */
  readonly afterElectionMs?: number | undefined;
}

export interface Outages {
  readonly longest?: Outage | undefined;
  /** The longest that no fault explains, if it lasted for two seconds or more. */
  readonly unexplained?: Outage | undefined;
}

/** A light load leaves shorter gaps by itself. So the last write before a fault may be this much earlier, too. */
const MIN_OUTAGE_MS = 2000;
/** Clients need less to find a new leader. */
const LATE_AFTER_ELECTION_MS = 10_000;

const longer = (a: Outage | undefined, b: Outage | undefined) =>
  (b?.durationMs ?? -1) > (a?.durationMs ?? -1) ? b : a;

/** From the first write until `endMs`, when the clients were stopped. `writeTimes` must be ascending. */
export function outagesOf(writeTimes: readonly number[], endMs: number, faults: readonly FaultReport[]): Outages {
  let found: Outages = {};
  for (const [n, fromMs] of writeTimes.entries()) {
    const durationMs = (writeTimes[n + 1] ?? endMs) - fromMs;
    if (durationMs <= Math.min(MIN_OUTAGE_MS - 1, found.longest?.durationMs ?? 0)) continue;
    const outage = explain(fromMs, durationMs, faults);
    const isUnexplained = outage.fault === undefined && durationMs >= MIN_OUTAGE_MS;
    found = longestOf(found, { longest: outage, unexplained: isUnexplained ? outage : undefined });
  }
  return found;
}

export const longestOf = (a: Outages = {}, b: Outages = {}): Outages => ({
  longest: longer(a.longest, b.longest),
  unexplained: longer(a.unexplained, b.unexplained),
});

function explain(fromMs: number, durationMs: number, faults: readonly FaultReport[]): Outage {
  const toMs = fromMs + durationMs;
  const cause = faults.findLast(
    ({ atMs, recoveredMs }) => atMs < toMs && atMs - MIN_OUTAGE_MS <= fromMs && fromMs < atMs + recoveredMs,
  );
  if (cause) {
    const afterElectionMs = cause.electedMs === undefined ? 0 : toMs - Math.max(fromMs, cause.atMs + cause.electedMs);
    return { fromMs, durationMs, fault: cause.fault, ...(afterElectionMs > 0 && { afterElectionMs }) };
  }
  const next = faults.find(({ atMs, preparedMs = 0 }) => atMs - preparedMs < toMs && fromMs < atMs);
  return { fromMs, durationMs, ...(next?.preparedMs && { preparing: next.fault }) };
}

const secondsOf = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

const preparingText = ({ preparing }: Outage): string => (preparing ? `, while ${preparing} was being prepared` : "");

/** For the end of a verdict. Empty if no write was acknowledged. */
export function outageSentences({ longest, unexplained }: Outages = {}): string {
  if (!longest) return "";
  const first = ` The longest time without an acknowledged write was ${Math.round(longest.durationMs)} ms`;
  if (unexplained?.durationMs === longest.durationMs) return `${first}${preparingText(longest)}. No fault explains it.`;
  const { afterElectionMs = 0, fault } = longest;
  const late =
    afterElectionMs > LATE_AFTER_ELECTION_MS
      ? ` It went on for ${secondsOf(afterElectionMs)} after the election under ${fault}.`
      : "";
  const other = unexplained
    ? ` No fault explains another of ${secondsOf(unexplained.durationMs)}${preparingText(unexplained)}.`
    : "";
  return `${first}.${late}${other}`;
}

/** Calls that failed one soon after the other, or without an acknowledged write between them. */
export interface FailureStretch {
  readonly fromMs: number;
  readonly toMs: number;
  readonly count: number;
  /** The commonest first. Reasons that differ only in numbers count as one. */
  readonly errors: readonly { readonly reason: string; readonly count: number }[];
}

const STRETCH_GAP_MS = 1000;
const MAX_STRETCHES = 200;
const MAX_KINDS_OF_ERROR = 50;
const ERRORS_SHOWN = 3;
const MAX_REASON_LENGTH = 200;

/** Groups failures into stretches as they happen. Beyond `MAX_STRETCHES`, those with the fewest failures are dropped. */
export class FailureLog {
  readonly #stretches: {
    readonly fromMs: number;
    toMs: number;
    count: number;
    readonly errors: Map<string, { readonly reason: string; count: number }>;
  }[] = [];

  add(atMs: number, reason: string, lastWriteMs = -Infinity): void {
    let stretch = this.#stretches.at(-1);
    if (!stretch || (atMs - stretch.toMs > STRETCH_GAP_MS && lastWriteMs > stretch.toMs)) {
      const counts = this.#stretches.map(({ count }) => count);
      if (counts.length === MAX_STRETCHES) this.#stretches.splice(counts.indexOf(Math.min(...counts)), 1);
      stretch = { fromMs: atMs, toMs: atMs, count: 0, errors: new Map() };
      this.#stretches.push(stretch);
    }
    stretch.toMs = atMs;
    stretch.count++;
    const text = String(reason).slice(0, MAX_REASON_LENGTH);
    const kind = text.replaceAll(/\d+/g, "");
    const known = stretch.errors.get(kind);
    if (known) known.count++;
    else if (stretch.errors.size < MAX_KINDS_OF_ERROR) stretch.errors.set(kind, { reason: text, count: 1 });
  }

  stretches(): FailureStretch[] {
    return this.#stretches.map(({ errors, ...stretch }) => ({
      ...stretch,
      errors: [...errors.values()].sort((a, b) => b.count - a.count).slice(0, ERRORS_SHOWN),
    }));
  }
}
