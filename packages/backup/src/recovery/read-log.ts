/** Reads a branch of the archived log, and checks that no entry is left out. */

import { formatTime } from "@coracle/base";
import { type Access, listMergedSegments, listSegments } from "../catalogue/load.ts";
import type { Branch } from "../catalogue/types.ts";
import { BackupError, isBackupError } from "../errors.ts";
import { type Span, spanFolder } from "../format/names.ts";
import { readWhole } from "../format/objects.ts";
import { decodeSegment, MAX_SEGMENT_BYTES, type Segment } from "../format/segment.ts";
import { prefetch } from "../prefetch.ts";
import type { LogEntry } from "../source.ts";

export interface ReadAccess extends Access {
  readonly root: string;
  readonly identities: readonly string[];
}

export interface LogBounds {
  readonly afterIndex: number;
  /** Segments are read until one reaches this index, or is complete up to this time. */
  readonly lastIndex: number;
  readonly timeMs: number;
}

/** A segment to read, or the lack of one. Without it, the log is complete up to `fromMs`. */
type Step = { readonly fromMs: number } & ({ readonly segment: Segment } | { readonly error: BackupError });

/** `baseMs` is the time of the base backup, for the advice in errors. */
export async function* readLog(
  access: ReadAccess,
  branch: Branch,
  bounds: LogBounds,
  baseMs: number,
): AsyncGenerator<LogEntry[]> {
  let { afterIndex } = bounds;
  try {
    for await (const entries of readSteps(access, stepsOf(access, branch, bounds, withMerged), afterIndex, baseMs)) {
      afterIndex = entries.at(-1)?.index ?? afterIndex;
      yield entries;
    }
  } catch (error) {
    if (!isFault(error)) throw error;
    // A merged segment only saves time. The single ones have the last word.
    yield* readSteps(access, stepsOf(access, branch, { ...bounds, afterIndex }, singleSegments), afterIndex, baseMs);
  }
}

export interface LogSize {
  readonly sizeBytes: number;
  readonly entries: number;
}

/** Only lists the segments. One that is missing ends the count, and fails the reading later. */
export async function measureLog(access: ReadAccess, branch: Branch, bounds: LogBounds): Promise<LogSize> {
  let [sizeBytes, entries] = [0, 0];
  for await (const step of stepsOf(access, branch, bounds, withMerged)) {
    if ("error" in step) break;
    sizeBytes += step.segment.sizeBytes;
    entries = step.segment.lastIndex - bounds.afterIndex;
  }
  return { sizeBytes, entries };
}

const isFault = (error: unknown): error is BackupError =>
  isBackupError(error, "damaged") || isBackupError(error, "missing");

async function* readSteps(
  access: ReadAccess,
  steps: AsyncIterable<Step>,
  afterIndex: number,
  baseMs: number,
): AsyncGenerator<LogEntry[]> {
  const { destination, signal, identities } = access;
  const advise = (error: unknown, { fromMs }: Step): never => {
    if (!isFault(error)) throw error;
    const advice = `The log before it reaches --to-time ${formatTime(Math.max(baseMs, fromMs))}.`;
    throw new BackupError(error.code, `${error.message} ${advice}`, { cause: error });
  };
  const download = async (step: Step) => {
    if ("error" in step) throw step.error;
    const { key } = step.segment;
    return { ...step, bytes: await readWhole(key, destination.get(key, signal), MAX_SEGMENT_BYTES) };
  };
  const downloads = prefetch(
    steps,
    (step) => download(step).catch((error) => advise(error, step)),
    (step) => ("segment" in step ? step.segment.sizeBytes : 0),
  );
  // Entries take several times the memory of their bytes, so they are decoded only in their turn.
  for await (const step of downloads) {
    signal?.throwIfAborted();
    const entries = await decodeSegment(step.segment, step.bytes, identities).catch((error) => advise(error, step));
    yield entries.slice(Math.max(0, afterIndex - step.segment.afterIndex));
  }
}

/** What is wanted of a span: its first `count` segments, which end with `endIndex`. */
interface Extent extends LogBounds {
  readonly span: Span;
  readonly count: number;
  readonly endIndex: number;
}

const singleSegments = async (access: ReadAccess, { span, count }: Extent): Promise<Segment[]> =>
  (await listSegments(access, access.root, span)).filter(({ number }) => number < count);

/** Takes merged segments that end before the target. If they are enough, it does not even list the single ones. */
async function withMerged(access: ReadAccess, extent: Extent): Promise<Segment[]> {
  const { span, count, afterIndex, endIndex, timeMs } = extent;
  const merged = (await listMergedSegments(access, access.root, span)).filter(
    ({ number, untilMs }) => number < count && untilMs < timeMs,
  );
  const reached = merged.reduce((at, each) => (each.afterIndex > at ? at : Math.max(at, each.lastIndex)), afterIndex);
  if (reached >= endIndex) return merged;
  const isMerged = ({ number, lastIndex }: Segment) =>
    merged.some((each) => lastIndex > each.afterIndex && number <= each.number);
  const rest = (await singleSegments(access, extent)).filter((segment) => !isMerged(segment));
  return [...merged, ...rest].sort((a, b) => a.number - b.number);
}

async function* stepsOf(
  access: ReadAccess,
  { spans, tip }: Branch,
  bounds: LogBounds,
  list: typeof singleSegments,
): AsyncGenerator<Step, void> {
  let index = bounds.afterIndex;
  for (const [at, span] of spans.entries()) {
    const next = spans[at + 1];
    const endIndex = (next?.after ?? tip.position).index;
    let { fromMs } = span;
    const isDone = () => fromMs >= bounds.timeMs || index >= bounds.lastIndex;
    if (isDone()) return;
    if (endIndex <= index) continue;
    const count = (next?.parent ?? tip).segments;
    for (const segment of await list(access, { ...bounds, afterIndex: index, span, count, endIndex })) {
      if (segment.afterIndex > index) break;
      if (segment.lastIndex > index) yield { fromMs, segment };
      index = Math.max(index, segment.lastIndex);
      fromMs = segment.untilMs;
      if (isDone()) return;
    }
    if (index === endIndex) continue;
    const message = `The segment with entry ${index + 1} is missing from ${spanFolder(access.root, span)}.`;
    yield { fromMs, error: new BackupError("missing", message) };
    return;
  }
}
