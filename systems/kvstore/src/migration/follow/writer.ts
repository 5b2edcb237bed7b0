/**
 * Sends one stream's commands to the shards in batches. Each batch names the position that it follows, and the one that
 * it leads to, so a shard applies it once however often it arrives. The next batches are collected meanwhile.
 *
 * A command that a shard refuses marks its keys, and the batch is sent again without it.
 */
import { bytesOf } from "../../rdb/commands.ts";
import type { ImportError, ImportRecord } from "../import-client.ts";
import { jsonBytes, type KeyId, MAX_LIST_BYTES } from "../key-id.ts";
import { type CommandStep, keyIdsOf, listMarks, type Marks, type Step, sift } from "../keys/marks.ts";
import { withoutExcluded } from "../keys/without-excluded.ts";
import { type Position, positionOf, positionText } from "../progress.ts";
import type { Environment, Shard } from "./environment.ts";
import { cannotCarry, isRefusal, TryCopyAnew } from "./failures.ts";

/** The fields of a position that change. */
export type Advance = Partial<Position>;

const MAX_REASON_LENGTH = 1000;
const MAX_BATCH_COMMANDS = 1000;
const MAX_BATCH_WORDS = 10_000;
const MAX_BATCH_BYTES = 256 * 1024;

interface Batch {
  readonly steps: Step[];
  /** The advance after each step, in case the batch has to be split there. */
  readonly advances: Advance[];
  commands: number;
  words: number;
  sizeBytes: number;
}

const emptyBatch = (): Batch => ({ steps: [], advances: [], commands: 0, words: 0, sizeBytes: 0 });

interface ShardCursor {
  readonly shard: Shard;
  /** What the shard has committed. */
  position: Position;
  /** The same as it is stored, or empty. */
  text: string;
  marks: Marks;
}

export interface WriterOptions {
  /** The id of the import. */
  readonly copy: string;
  readonly stream: string;
  /** One for each shard, or none in a new copy. */
  readonly records: readonly ImportRecord[];
  /** For the shards that have no position yet. */
  readonly initial: Position;
  readonly onCommitted?: () => void;
}

export class Writer {
  readonly #cursors: readonly ShardCursor[];
  readonly #options: WriterOptions;
  readonly #id: string;
  readonly #onEvent: Environment["onEvent"];
  readonly #exclusions: Environment["exclusions"];
  #batches: readonly Batch[];
  #sent = 0;
  #isFull = false;
  #inFlight: Promise<readonly PromiseSettledResult<void>[]> = Promise.resolve([]);

  constructor({ shards, randomId, onEvent, exclusions }: Environment, options: WriterOptions) {
    const { records, stream, initial } = options;
    this.#cursors = shards.map((shard, i) => {
      const position = positionOf(records[i], stream) ?? initial;
      const marks = { ids: new Set(position.marked), reason: position.refusal };
      return { shard, position, text: records[i]?.positions[stream]?.text ?? "", marks };
    });
    this.#options = options;
    this.#id = randomId();
    this.#onEvent = onEvent;
    this.#exclusions = exclusions;
    this.#batches = shards.map(emptyBatch);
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

  /** As committed. */
  get marked(): KeyId[] {
    return this.positions.flatMap(({ marked = [] }) => marked);
  }

  hasServed(request: string): boolean {
    return this.positions.every(({ served }) => served === request);
  }

  /** Flushes as often as needed, so no shard may be ahead. */
  async addAll(shard: number, steps: Iterable<Step>, advance: Advance): Promise<void> {
    for (const step of steps) {
      this.add(shard, step, advance);
      if (this.#isFull) await this.flush(advance);
    }
  }

  add(shard: number, whole: Step, advance: Advance): void {
    const step = withoutExcluded(this.#exclusions, whole);
    if (!step) return;
    const batch = this.#batches[shard] as Batch;
    batch.steps.push(step);
    batch.advances.push(advance);
    if (step.kind === "command" || step.kind === "mark") batch.commands++;
    if (step.kind === "command") {
      batch.words += step.words.length;
      batch.sizeBytes += bytesOf(step.words);
    }
    this.#isFull ||=
      batch.commands >= MAX_BATCH_COMMANDS || batch.words >= MAX_BATCH_WORDS || batch.sizeBytes >= MAX_BATCH_BYTES;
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
      const { steps, advances } = batches[i] as Batch;
      if (!isAhead(i)) await this.#send(cursor, steps, advances, advance);
    });
    this.#inFlight = Promise.allSettled(sending).finally(this.#options.onCommitted);
  }

  /** Resolves once all that was flushed is committed. */
  async settle(): Promise<void> {
    for (const outcome of await this.#inFlight) if (outcome.status === "rejected") throw outcome.reason;
  }

  async commit(advance: Advance): Promise<void> {
    await this.flush(advance);
    await this.settle();
  }

  async #send(cursor: ShardCursor, steps: Step[], advances: Advance[], last: Advance): Promise<void> {
    for (;;) {
      const { commands, origins, marks } = sift(cursor.marks, steps);
      const refusal = await this.#apply(cursor, commands, marks, last);
      if (!refusal) return;
      // Where a batch is too large, the command that reached the limit may be a small one.
      const blamed = refusal.reason === "command" ? refusal.commandIndex : undefined;
      if (blamed === undefined && commands.length > 1) break;
      const command = commands[blamed ?? 0];
      if (!command?.keys.length) throw cannotCarry(refusal.message, refusal);
      const reason = refusal.message.replace(/\.$/, "");
      steps[origins[blamed ?? 0] as number] = { kind: "mark", ids: keyIdsOf(command), reason };
    }
    const half = steps.length >> 1;
    await this.#send(cursor, steps.slice(0, half), advances, advances[half - 1] as Advance);
    await this.#send(cursor, steps.slice(half), advances.slice(half), last);
  }

  /** Resolves with the shard's refusal of the commands, if any. */
  async #apply(
    cursor: ShardCursor,
    commands: readonly CommandStep[],
    marks: Marks,
    advance: Advance,
  ): Promise<ImportError | undefined> {
    const { copy, stream } = this.#options;
    const [ids, refusal] = [listMarks(marks), marks.reason?.slice(0, MAX_REASON_LENGTH)];
    if (jsonBytes(ids) > MAX_LIST_BYTES) throw tooManyMarks(cursor.position, refusal);
    const marked = ids.length > 0 ? ids : undefined;
    const isMidKey = ids.length > marks.ids.size || undefined;
    const batch = `${this.#id}-${++this.#sent}`;
    const position = { ...cursor.position, ...advance, marked, isMidKey, refusal, batch };
    const text = positionText(position);
    try {
      await cursor.shard.apply(copy, { stream, from: cursor.text, to: text, commands });
    } catch (error) {
      if (isRefusal(error, "too-large", "command")) return error;
      throw error;
    }
    const known = new Set(cursor.position.marked);
    if (refusal && refusal !== cursor.position.refusal && [...marks.ids].some((id) => !known.has(id)))
      this.#onEvent({ kind: "marked", message: refusal });
    [cursor.position, cursor.text, cursor.marks] = [position, text, marks];
    return undefined;
  }
}

/** A dump brings the results of all refused writes at once. It does not help with keys that can't be kept. */
const tooManyMarks = ({ phase, isScanned }: Position, reason = ""): Error =>
  phase === "following" && !isScanned
    ? new TryCopyAnew("the store refused the writes to more keys than can be marked")
    : cannotCarry(`more keys can't be kept than can be marked. The last reason: ${reason}`);
