import { createHash } from "node:crypto";
import { formatTime } from "@coracle/base";
import { type Route, sizeOf } from "../catalogue/coverage.ts";
import type { Base } from "../catalogue/types.ts";
import type { Chunks } from "../destination/types.ts";
import { decrypt, parseRecipients } from "../encryption.ts";
import { BackupError, isBackupError } from "../errors.ts";
import { baseFolder } from "../format/names.ts";
import { damaged, wrongChecksum } from "../format/objects.ts";
import type { BaseFile } from "../format/records.ts";
import { countBytes, describeShare, reportTimer } from "../progress.ts";
import type { LogEntry, ShardHistory } from "../source.ts";
import { type LogBounds, type LogSize, measureLog, type ReadAccess, readLog } from "./read-log.ts";
import { readRanges } from "./read-ranges.ts";

export interface HistoryAccess extends ReadAccess {
  log(line: string): void;
}

/** Reads a route for a system, and remembers what was wrong with its objects. */
export class HistoryReader {
  readonly route: Route;
  readonly history: ShardHistory;
  readonly #access: HistoryAccess;
  readonly #bounds: LogBounds;
  /** The files that were opened, but not read up to their checksum. */
  readonly #unchecked = new Set<BaseFile>();
  #endIndex: number | undefined;
  #sharedError: BackupError | undefined;

  /** The history ends before the first entry that is later than `end`. So it is a prefix even if times step back. */
  constructor(access: HistoryAccess, route: Route, end: { readonly timeMs: number } | { readonly lastIndex: number }) {
    const { shard, facts, files, blocks } = route.base;
    const report = (share: string) => access.log(`Shard ${shard}: reading the base backup: ${share}.`);
    // The rate counts from the first byte, since other shards may be read before this one.
    let countFromFirst: ((sizeBytes: number) => void) | undefined;
    const count = (sizeBytes: number): void => {
      countFromFirst ??= countBytes(report, sizeOf(route.base));
      countFromFirst(sizeBytes);
    };
    this.route = route;
    this.#access = access;
    const { lastIndex = Infinity } = route;
    this.#bounds = { afterIndex: facts.position.index, lastIndex, timeMs: Infinity, ...end };
    this.history = {
      shard,
      base: { ...facts, files: files.map(({ name }) => name) },
      blocks: blocks && {
        ...blocks,
        height: facts.position.index,
        read: (order) => this.#watched(readRanges(access, route.base, order, count)),
      },
      read: (name) => this.#read(name, count),
      entries: () => this.entriesAfter(facts.position.index),
      entriesBeyond: () => this.#entriesBeyond(),
    };
  }

  /**
   * What is wrong with the objects that were read. A system may trip over altered bytes before their checksum is due, or
   * stop reading early, so those files are read again.
   */
  async findFault(): Promise<{ readonly error: BackupError; readonly isInBase: boolean } | undefined> {
    if (this.#sharedError) return { error: this.#sharedError, isInBase: false };
    try {
      for (const file of [...this.#unchecked]) for await (const _ of this.#stored(file));
      return undefined;
    } catch (error) {
      if (isBackupError(error, "damaged") || isBackupError(error, "missing")) return { error, isInBase: true };
      throw error;
    }
  }

  async *#read(name: string, count: (sizeBytes: number) => void): Chunks {
    const { base } = this.route;
    const folder = baseFolder(this.#access.root, base);
    const file = base.files.find((each) => each.name === name);
    if (!file) throw new BackupError("missing", `The base backup ${folder} has no file ${name}.`);
    const stored = this.#stored(file, count);
    yield* base.recipients.length > 0 ? decrypt(this.#access.identities, stored, folder + name) : stored;
  }

  async *#stored(file: BaseFile, count?: (sizeBytes: number) => void): Chunks {
    const { destination, root, signal } = this.#access;
    const key = baseFolder(root, this.route.base) + file.name;
    const hash = createHash("sha256");
    let sizeBytes = 0;
    this.#unchecked.add(file);
    for await (const chunk of destination.get(key, signal)) {
      sizeBytes += chunk.length;
      if (sizeBytes > file.sizeBytes) throw damaged(key, `it has more than its ${file.sizeBytes} bytes`);
      hash.update(chunk);
      count?.(chunk.length);
      yield chunk;
    }
    if (sizeBytes < file.sizeBytes) throw damaged(key, `it is truncated to ${sizeBytes} of ${file.sizeBytes} bytes`);
    if (hash.digest("hex") !== file.sha256) throw wrongChecksum(key);
    this.#unchecked.delete(file);
  }

  /** About how much of the log the history has: whole segments count. */
  async measureLog(): Promise<LogSize> {
    const { branch } = this.route;
    return branch ? measureLog(this.#access, branch, this.#bounds) : { sizeBytes: 0, entries: 0 };
  }

  /** Like `history.entries`, for a reader that has those up to `afterIndex`. */
  async *entriesAfter(afterIndex: number): AsyncGenerator<readonly LogEntry[]> {
    const { facts } = this.route.base;
    const { timeMs, lastIndex } = this.#bounds;
    let last = { index: afterIndex, timeMs: facts.timeMs };
    const report = this.#logReporter(afterIndex);
    // At its own time the base is the answer: the log after it may be damaged, or have entries that the members had lost
    // by then. Only a log that ends in that very millisecond is at least as new.
    const isBaseEnough = timeMs === facts.timeMs && timeMs !== this.route.branch?.tip.untilMs;
    for await (const batch of isBaseEnough ? [] : this.#log({ ...this.#bounds, afterIndex })) {
      const cut = batch.findIndex((entry) => entry.timeMs > timeMs || entry.index > lastIndex);
      const entries = cut < 0 ? batch : batch.slice(0, cut);
      last = entries.at(-1) ?? last;
      if (entries.length > 0) yield entries;
      await report(last);
      if (cut >= 0) break;
    }
    this.#endIndex = last.index;
  }

  /** Measuring lists all segments, so it waits until the first report is due. */
  #logReporter(afterIndex: number): (last: Pick<LogEntry, "index" | "timeMs">) => Promise<void> {
    const { shard, facts } = this.route.base;
    const elapsedIfDue = reportTimer();
    let total: number | undefined;
    return async ({ index, timeMs }) => {
      const elapsedMs = elapsedIfDue();
      if (elapsedMs === undefined) return;
      total ??= (await this.measureLog()).entries;
      const size = { total, unit: "entries", done: afterIndex - facts.position.index };
      const share = describeShare(size, index - facts.position.index, elapsedMs);
      this.#access.log(`Shard ${shard}: replaying the log: ${share}, up to ${formatTime(timeMs)}.`);
    };
  }

  async *#entriesBeyond(): AsyncGenerator<readonly LogEntry[]> {
    while (this.#endIndex === undefined) for await (const _ of this.history.entries());
    yield* this.#log({ afterIndex: this.#endIndex, lastIndex: Infinity, timeMs: Infinity });
  }

  async *#log(bounds: LogBounds): AsyncGenerator<readonly LogEntry[]> {
    const { branch, fromMs } = this.route;
    if (branch) yield* this.#watched(readLog(this.#access, branch, bounds, fromMs));
  }

  /** For the log and the ranges of blocks, which backups share. */
  async *#watched<T>(batches: AsyncIterable<T>): AsyncGenerator<T> {
    try {
      yield* batches;
    } catch (error) {
      if (isBackupError(error)) this.#sharedError = error;
      throw error;
    }
  }
}

/** Rejects with `wrong-key` before anything is downloaded. */
export async function checkKey({ recipients, facts }: Base, identities: readonly string[]): Promise<void> {
  if (recipients.length === 0) return;
  const given = identities.length > 0 ? await parseRecipients(identities.join("\n"), "the backup key") : [];
  if (given.some((recipient) => recipients.includes(recipient))) return;
  const problem = given.length > 0 ? "the given key is another" : "no key was given";
  throw new BackupError(
    "wrong-key",
    `The backup of ${formatTime(facts.timeMs)} is encrypted, and ${problem}. Give --backup-key FILE with the private key of ${recipients.join(" or ")}.`,
  );
}
