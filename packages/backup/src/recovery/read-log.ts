/** Reads a branch of the archived log, and checks that no entry is left out. */
import { type Access, listSegments } from "../catalogue/load.ts";
import type { Branch } from "../catalogue/types.ts";
import { BackupError, isBackupError } from "../errors.ts";
import { spanFolder } from "../format/names.ts";
import { readWhole } from "../format/objects.ts";
import { decodeSegment, MAX_SEGMENT_BYTES, type Segment } from "../format/segment.ts";
import { prefetch } from "../prefetch.ts";
import type { LogEntry } from "../source.ts";
import { formatTime } from "../units.ts";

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
  const { destination, signal, identities } = access;
  const advise = (error: unknown, { fromMs }: Step): never => {
    if (!isBackupError(error, "damaged") && !isBackupError(error, "missing")) throw error;
    const advice = `The log before it reaches --to-time ${formatTime(Math.max(baseMs, fromMs))}.`;
    throw new BackupError(error.code, `${error.message} ${advice}`, { cause: error });
  };
  const download = async (step: Step) => {
    if ("error" in step) throw step.error;
    const { key } = step.segment;
    return { ...step, bytes: await readWhole(key, destination.get(key, signal), MAX_SEGMENT_BYTES) };
  };
  const downloads = prefetch(
    stepsOf(access, branch, bounds),
    (step) => download(step).catch((error) => advise(error, step)),
    (step) => ("segment" in step ? step.segment.sizeBytes : 0),
  );
  // Entries take several times the memory of their bytes, so they are decoded only in their turn.
  for await (const step of downloads) {
    signal?.throwIfAborted();
    const entries = await decodeSegment(step.segment, step.bytes, identities).catch((error) => advise(error, step));
    yield entries.slice(Math.max(0, bounds.afterIndex - step.segment.afterIndex));
  }
}

async function* stepsOf(access: ReadAccess, { spans, tip }: Branch, bounds: LogBounds): AsyncGenerator<Step, void> {
  let index = bounds.afterIndex;
  for (const [at, span] of spans.entries()) {
    const next = spans[at + 1];
    const endIndex = (next?.after ?? tip.position).index;
    let { fromMs } = span;
    const isDone = () => fromMs >= bounds.timeMs || index >= bounds.lastIndex;
    if (isDone()) return;
    if (endIndex <= index) continue;
    const count = (next?.parent ?? tip).segments;
    const segments = (await listSegments(access, access.root, span)).filter(({ number }) => number < count);
    for (const segment of segments) {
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
