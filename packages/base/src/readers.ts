/**
 * Deadlines for long readers: backups, snapshots for other members, exports and scans.
 *
 * While one is open, a store can't reuse pages or drop its log, so every write makes its files grow. Each reader of the
 * process is therefore registered here with its owner, and is ended
 * - once it has taken nothing for `MAX_SILENCE_MS`. A copy that goes on may take any time;
 * - once the files have grown by more than their disk has left. So one that trickles takes at most half of the room.
 */
import { diskSpaceSync } from "./disk.ts";
import { ReaderError } from "./errors.ts";
import { createPace } from "./integrity/pace.ts";

export { ReaderError };

/** Longer than a consumer may wait for a bucket or a busy disk. */
export const MAX_SILENCE_MS = 5 * 60_000;
const CHECK_MS = 1000;

/** Files that grow while a reader is open. */
export interface PinnedFiles {
  readonly dir: string;
  sizeBytes(): number;
}

export interface ReaderOptions {
  /** What is read, and for whom, as in "a backup for 10.0.0.7". It appears in the log and in errors. */
  readonly owner: string;
  readonly files?: PinnedFiles | undefined;
}

export interface Reader {
  /** Aborts with a ReaderError at a deadline. The owner must then release what the reader holds. */
  readonly signal: AbortSignal;
  /** Call this whenever the consumer has taken something. */
  progress(): void;
  /** Idempotent. */
  close(): void;
}

export interface ReaderStats {
  readonly open: number;
  /** 0 if none is open. */
  readonly oldestAgeMs: number;
  /** How many were ended at each kind of deadline since the process began. */
  readonly ended: Readonly<Record<ReaderError["code"], number>>;
}

/** When each open reader began, the oldest first. */
const openedAt = new Map<Reader, number>();
const ended = { stalled: 0, disk: 0 };
const listeners = new Set<(error: ReaderError) => void>();

export function readerStats(): ReaderStats {
  const [oldest] = openedAt.values();
  return { open: openedAt.size, oldestAgeMs: oldest === undefined ? 0 : performance.now() - oldest, ended };
}

/** Calls `listener` for each reader that is ended at a deadline, until the returned function is called. */
export function onReaderEnded(listener: (error: ReaderError) => void): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

/** Registers a reader. For chunks, use `watchStream` or `whileReading`, which also release them. */
export function openReader({ owner, files }: ReaderOptions): Reader {
  const deadline = new AbortController();
  const firstBytes = files?.sizeBytes() ?? 0;
  // Checks are counted, so that a pause of this process is not held against the consumer.
  let silentChecks = 0;
  const end = (code: ReaderError["code"], reason: string): void => {
    const error = new ReaderError(code, `${owner} was ended: ${reason}`);
    reader.close();
    ended[code]++;
    deadline.abort(error);
    for (const listener of listeners) listener(error);
  };
  const timer = setInterval(() => {
    if (++silentChecks * CHECK_MS >= MAX_SILENCE_MS)
      end("stalled", `nothing was read for ${MAX_SILENCE_MS / 60_000} minutes`);
    else if (files && isFillingDisk(files, firstBytes))
      end("disk", "the files have grown meanwhile by more than their disk has left");
  }, CHECK_MS).unref();
  const reader: Reader = {
    signal: deadline.signal,
    progress: () => {
      silentChecks = 0;
    },
    close: () => {
      clearInterval(timer);
      openedAt.delete(reader);
    },
  };
  openedAt.set(reader, performance.now());
  return reader;
}

function isFillingDisk(files: PinnedFiles, firstBytes: number): boolean {
  try {
    const grownBytes = files.sizeBytes() - firstBytes;
    return grownBytes > 0 && grownBytes > diskSpaceSync(files.dir).freeBytes;
  } catch {
    // The store itself reports a folder that is gone or can't be read.
    return false;
  }
}

type Chunks<T> = Iterable<T> | AsyncIterable<T>;

const iteratorOf = <T>(chunks: Chunks<T>): Iterator<T> | AsyncIterator<T> =>
  Symbol.asyncIterator in chunks ? chunks[Symbol.asyncIterator]() : chunks[Symbol.iterator]();

export interface WatchedStream<T> extends AsyncIterableIterator<T> {
  /** Releases the stream, and makes further reads reject with `reason`. */
  abort(reason: unknown): Promise<void>;
}

/**
 * For a store that hands out chunks. Closes them and calls `release` exactly once: at their end, after an error, at a
 * deadline, or when the consumer stops. Unlike a generator's `finally`, that includes a stop before the first chunk.
 * After a deadline, reads reject with ReaderError, so that no partial copy looks whole. Yields to the event loop.
 */
export function watchStream<T>(options: ReaderOptions, chunks: Chunks<T>, release?: () => unknown): WatchedStream<T> {
  const source = iteratorOf(chunks);
  const reader = openReader(options);
  const pace = createPace(1);
  let failure: { readonly reason: unknown } | undefined;
  let closing: Promise<IteratorReturnResult<undefined>> | undefined;
  const closeOnce = async (): Promise<IteratorReturnResult<undefined>> => {
    reader.close();
    try {
      // An open cursor would keep its read transaction.
      await source.return?.();
    } finally {
      await release?.();
    }
    return { done: true, value: undefined };
  };
  const close = () => {
    closing ??= closeOnce();
    return closing;
  };
  const stream: WatchedStream<T> = {
    [Symbol.asyncIterator]: () => stream,
    next: async () => {
      await pace();
      if (failure) throw failure.reason;
      if (closing) return closing;
      try {
        const result = await source.next();
        reader.progress();
        return result.done ? await close() : result;
      } catch (error) {
        await stream.abort(error);
        throw error;
      }
    },
    return: close,
    abort: async (reason) => {
      failure ??= { reason };
      // The consumer gets `reason`, which says more than a failure to close.
      await close().catch(() => {});
    },
  };
  reader.signal.addEventListener("abort", () => void stream.abort(reader.signal.reason));
  return stream;
}

/**
 * For whoever sends chunks on. `consume` must end once its signal aborts, also while it waits for a last answer. The
 * chunks are closed however it ends, even if it has not begun to read them.
 */
export async function whileReading<T, R>(
  options: ReaderOptions,
  chunks: Chunks<T>,
  consume: (chunks: AsyncIterable<T>, signal: AbortSignal) => Promise<R>,
): Promise<R> {
  const source = iteratorOf(chunks);
  const reader = openReader(options);
  const next = async (): Promise<IteratorResult<T>> => {
    reader.signal.throwIfAborted();
    reader.progress();
    return source.next();
  };
  try {
    return await consume({ [Symbol.asyncIterator]: () => ({ next }) }, reader.signal);
  } catch (error) {
    throw reader.signal.aborted ? reader.signal.reason : error;
  } finally {
    reader.close();
    await source.return?.();
  }
}
