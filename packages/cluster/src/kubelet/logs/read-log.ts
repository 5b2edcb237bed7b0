/** `kubectl logs`: streams the lines of a container's log according to the options of the API. */
import { open } from "node:fs/promises";
import type { LogOptions } from "../types.ts";
import type { ContainerLog } from "./container-log.ts";

interface Line {
  /** Includes the newline, if there is one. */
  readonly bytes: Buffer;
  readonly at: number;
}

/**
 * Yields the output that `options` select. With `follow`, continues until the container ends or the signal aborts.
 * `now` is used for `sinceSeconds`.
 */
export async function* readLog(
  log: ContainerLog,
  options: LogOptions,
  now: number,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  let remainingBytes = options.limitBytes ?? Number.POSITIVE_INFINITY;
  for await (const { bytes, at } of selectedLines(log, options, now, signal)) {
    const line = options.timestamps ? Buffer.concat([Buffer.from(`${timestamp(at)} `), bytes]) : bytes;
    const piece = line.subarray(0, Math.min(line.length, remainingBytes));
    remainingBytes -= piece.length;
    yield piece;
    if (remainingBytes <= 0) return;
  }
}

/** The format of container runtimes, with nine fractional digits. */
const timestamp = (at: number): string => new Date(at).toISOString().replace("Z", "000000Z");

async function* selectedLines(
  log: ContainerLog,
  options: LogOptions,
  now: number,
  signal: AbortSignal,
): AsyncGenerator<Line> {
  const since = sinceOf(options, now);
  const cursor = new Cursor(log);
  const existing: Line[] = [];
  for await (const line of cursor.existing(!options.follow)) if (line.at >= since) existing.push(line);
  yield* options.tailLines === undefined ? existing : tail(existing, options.tailLines);
  if (!options.follow) return;
  while (!signal.aborted) {
    const { isClosed: wasClosed, changes } = log;
    yield* cursor.existing(wasClosed);
    if (wasClosed) return;
    if (cursor.isCaughtUp) await log.changed(signal, changes);
  }
}

const tail = (lines: readonly Line[], count: number): readonly Line[] => (count === 0 ? [] : lines.slice(-count));

function sinceOf({ sinceSeconds, sinceTime }: LogOptions, now: number): number {
  if (sinceTime !== undefined) return Date.parse(sinceTime);
  return sinceSeconds === undefined ? Number.NEGATIVE_INFINITY : now - sinceSeconds * 1000;
}

const CHUNK_BYTES = 256 * 1024;
const NEWLINE = 0x0a;

/** A reader's position in a log that may be rotated while it is read. */
class Cursor {
  readonly #log: ContainerLog;
  #rotation: number;
  /** Whether to read on in the rotated file first. It is a copy of the former log, so `#offset` holds there too. */
  #readsRotatedFile: boolean;
  #offset = 0;
  #partialLine: Buffer = Buffer.alloc(0);
  isCaughtUp = false;

  constructor(log: ContainerLog) {
    this.#log = log;
    this.#rotation = log.rotations;
    this.#readsRotatedFile = true;
  }

  /** The complete lines that exist now. With `includesPartialLine`, also an unfinished last line. */
  async *existing(includesPartialLine: boolean): AsyncGenerator<Line> {
    if (this.#rotation !== this.#log.rotations) this.#readsRotatedFile = true;
    if (this.#readsRotatedFile) {
      yield* this.#read(this.#log.rotatedPath, true);
      this.#readsRotatedFile = false;
      this.#rotation = this.#log.rotations;
      this.#offset = 0;
    }
    yield* this.#read(this.#log.path, false);
    this.isCaughtUp = this.#rotation === this.#log.rotations;
    if (includesPartialLine && this.#partialLine.length > 0)
      yield { bytes: this.#partialLine, at: this.#log.timeAt(this.#offset, false) };
  }

  async *#read(path: string, isRotated: boolean): AsyncGenerator<Line> {
    const file = await open(path).catch(() => undefined);
    if (file === undefined) return;
    try {
      for (;;) {
        const { buffer, bytesRead } = await file.read(Buffer.alloc(CHUNK_BYTES), 0, CHUNK_BYTES, this.#offset);
        if (bytesRead === 0) return;
        yield* this.#lines(buffer.subarray(0, bytesRead), isRotated);
      }
    } finally {
      await file.close();
    }
  }

  *#lines(chunk: Buffer, isRotated: boolean): Generator<Line> {
    const start = this.#offset - this.#partialLine.length;
    const bytes = this.#partialLine.length > 0 ? Buffer.concat([this.#partialLine, chunk]) : chunk;
    this.#offset += chunk.length;
    let from = 0;
    for (let end = bytes.indexOf(NEWLINE, from); end >= 0; end = bytes.indexOf(NEWLINE, from)) {
      yield { bytes: bytes.subarray(from, end + 1), at: this.#log.timeAt(start + end + 1, isRotated) };
      from = end + 1;
    }
    this.#partialLine = bytes.subarray(from);
  }
}
