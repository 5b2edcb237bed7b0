/**
 * Sends one stream's commands to the shards in batches. Each batch names the position that it follows, and the one that
 * it leads to, so a shard applies it once however often it arrives. The next batches are collected meanwhile.
 */
import { bytesOf } from "../../rdb/commands.ts";
import type { ImportCommand } from "../import-client.ts";
import type { Position } from "../progress.ts";
import type { Shard } from "./environment.ts";
import { cannotCarry, isRefusal, TryCopyAnew } from "./failures.ts";
import type { RoutedCommand } from "./router.ts";

/** The fields of a position that change. */
export type Advance = Partial<Position>;

const MAX_BATCH_COMMANDS = 1000;
const MAX_BATCH_WORDS = 10_000;
const MAX_BATCH_BYTES = 256 * 1024;

interface Batch {
  readonly commands: ImportCommand[];
  /** The advance after each command, in case the batch has to be split there. */
  readonly advances: Advance[];
  words: number;
  sizeBytes: number;
}

const emptyBatch = (): Batch => ({ commands: [], advances: [], words: 0, sizeBytes: 0 });

export interface ShardCursor {
  readonly shard: Shard;
  /** What the shard has committed. */
  position: Position;
  /** The same as it is stored, or empty. */
  text: string;
}

export interface WriterOptions {
  /** The id of the import. */
  readonly copy: string;
  readonly stream: string;
  /** Unique to this writer. */
  readonly id: string;
  readonly onCommitted: () => void;
}

export class Writer {
  readonly #cursors: readonly ShardCursor[];
  readonly #options: WriterOptions;
  #batches: readonly Batch[];
  #sent = 0;
  #isFull = false;
  #inFlight: Promise<readonly PromiseSettledResult<void>[]> = Promise.resolve([]);

  constructor(cursors: readonly ShardCursor[], options: WriterOptions) {
    this.#cursors = cursors;
    this.#options = options;
    this.#batches = cursors.map(emptyBatch);
  }

  /** What each shard has committed. */
  get positions(): readonly Position[] {
    return this.#cursors.map(({ position }) => position);
  }

  /** The position of the shard that is furthest behind in the commands. */
  get lowest(): Position {
    return this.positions.reduce((lowest, position) => (position.offset < lowest.offset ? position : lowest));
  }

  get isCopying(): boolean {
    return this.positions.some(({ phase }) => phase === "copying");
  }

  /** Whether it is time to flush. */
  get isFull(): boolean {
    return this.#isFull;
  }

  add(command: RoutedCommand, advance: Advance): void {
    const batch = this.#batches[command.shard] as Batch;
    batch.commands.push(command);
    batch.advances.push(advance);
    batch.words += command.words.length;
    batch.sizeBytes += bytesOf(command.words);
    this.#isFull ||=
      batch.commands.length >= MAX_BATCH_COMMANDS ||
      batch.words >= MAX_BATCH_WORDS ||
      batch.sizeBytes >= MAX_BATCH_BYTES;
  }

  /**
   * Waits for the last batches, and starts to send the next. A shard without commands advances too, unless it is ahead:
   * after a break, it may have come further than the others.
   */
  async flush(advance: Advance, isAhead: (shard: number) => boolean = () => false): Promise<void> {
    await this.settle();
    const batches = this.#batches;
    [this.#batches, this.#isFull] = [batches.map(emptyBatch), false];
    const sending = this.#cursors.map(async (cursor, i) => {
      const { commands, advances } = batches[i] as Batch;
      if (!isAhead(i)) await this.#send(cursor, commands, advances, advance);
    });
    this.#inFlight = Promise.allSettled(sending).finally(this.#options.onCommitted);
  }

  /** Resolves once all that was flushed is committed. */
  async settle(): Promise<void> {
    for (const outcome of await this.#inFlight) if (outcome.status === "rejected") throw outcome.reason;
  }

  async #send(cursor: ShardCursor, commands: ImportCommand[], advances: Advance[], last: Advance): Promise<void> {
    const { copy, stream, id } = this.#options;
    const position = { ...cursor.position, ...last, batch: `${id}-${++this.#sent}` };
    const text = JSON.stringify(position);
    try {
      await cursor.shard.apply(copy, { stream, from: cursor.text, to: text, commands });
      [cursor.position, cursor.text] = [position, text];
    } catch (error) {
      if (!isRefusal(error, "too-large") || commands.length < 2) throw failureFor(error, cursor.position);
      const half = commands.length >> 1;
      await this.#send(cursor, commands.slice(0, half), advances, advances[half - 1] as Advance);
      await this.#send(cursor, commands.slice(half), advances.slice(half), last);
    }
  }
}

function failureFor(error: unknown, { phase }: Position): unknown {
  if (!isRefusal(error, "too-large", "command")) return error;
  // A dump brings the command's result in pieces.
  return error.reason === "too-large" && phase === "following"
    ? new TryCopyAnew(`one write is too large to replay (${error.message})`)
    : cannotCarry(error.message, error);
}
