/**
 * Logs the operation `split` (store/strings/write.ts) when commands meet long strings that are still in one row. That
 * upgrades the data format at the first need, once all members can read it, and converts strings that are only read in
 * parts. Nothing depends on it but speed, so a suggestion may be dropped: the next command repeats it.
 */
import { copyOf } from "../buffers.ts";
import { patchesString } from "../store/apply/estimate.ts";
import { OPERATIONS, operation } from "../store/apply/operations.ts";
import { decodeOperation, inDatabase, type Operation } from "../store/encoding/entry.ts";
import { hasSplitStrings } from "../store/format-mark.ts";
import type { SplitListener } from "../store/keyspace.ts";
import { unlessDamaged } from "../store/lmdb/damage.ts";
import { MAX_COPIED_BYTES } from "../store/strings/write.ts";
import { checkSplitStringsFormat, checkWritable } from "./access.ts";
import type { Backend } from "./backend.ts";
import { keyIdOf } from "./key-id.ts";
import type { PlannedWrite, QueuedLongWrite } from "./proposal.ts";
import type { Proposer } from "./proposer.ts";

/** A split costs as much as a few reads. So one SCAN, or one EXISTS before a GET, causes none. */
const READS_BEFORE_SPLIT = 3;
/** Beyond this, the counts begin anew. */
const MAX_COUNTED_KEYS = 8192;
/** A batch takes no more keys once it has this many bytes of strings. */
const BATCH_BYTES = 8 * 1024 * 1024;
/** After a refusal, such as by an older member or for a string beyond MAX_COMMAND_MIB. */
const RETRY_MS = 5000;
/** A worker thread suggests nothing, so a long transaction is judged by this many of its first commands. */
const INSPECTED_COMMANDS = 1024;

const UPGRADE: PlannedWrite = { operations: [operation("split")], proposal: { acknowledged() {}, failed() {} } };

const isPatchingTransaction = (work: QueuedLongWrite["work"]): boolean =>
  typeof work !== "function" &&
  work.code === OPERATIONS.transaction.code &&
  work.args.slice(0, INSPECTED_COMMANDS).some((inner) => patchesString(decodeOperation(inner as Buffer)));

export class StringSplitter {
  readonly #backend: Backend;
  readonly #proposer: Pick<Proposer, "propose">;
  readonly #isPaused: () => boolean;
  readonly #reads = new Map<string, number>();
  /** The splits that are due or under way, by the key's id. */
  readonly #batch = new Map<string, Operation>();
  #batchBytes = 0;
  #retryAt = 0;
  /** Whether a write, or its dry run, has copied a long string since the last long write began. */
  #hasCopied = false;
  readonly #inspected = new WeakSet<QueuedLongWrite>();

  constructor(backend: Backend, proposer: Pick<Proposer, "propose">, isPaused: () => boolean) {
    this.#backend = backend;
    this.#proposer = proposer;
    this.#isPaused = isPaused;
  }

  /** It is called in the middle of commands, so it only takes a note. */
  readonly suggest: SplitListener = (key, sizeBytes, cause, database) => {
    this.#hasCopied ||= cause === "write";
    if (performance.now() < this.#retryAt) return;
    const id = keyIdOf(database, key);
    if (this.#batch.has(id) || (cause === "read" && this.#countRead(id) < READS_BEFORE_SPLIT)) return;
    if (this.#batchBytes >= BATCH_BYTES) return;
    if (this.#batch.size === 0) queueMicrotask(() => void this.#run());
    this.#reads.delete(id);
    this.#batch.set(id, inDatabase(operation("split", copyOf(key)), database));
    this.#batchBytes += sizeBytes;
  };

  /**
   * A long transaction or script can't wait for the upgrade that it suggests. It would copy a whole string for each
   * command, and if it is refused for that, no string exists whose split would help the next attempt.
   */
  readonly upgradeBefore = (long: QueuedLongWrite): PlannedWrite | undefined => {
    const hasCopied = this.#hasCopied;
    this.#hasCopied = false;
    const isUpgraded = unlessDamaged(() => hasSplitStrings(this.#backend.store.ownership.space.parts));
    if (isUpgraded || this.#inspected.has(long)) return undefined;
    this.#inspected.add(long);
    return (hasCopied || isPatchingTransaction(long.work)) && this.#mayWrite() ? UPGRADE : undefined;
  };

  #countRead(id: string): number {
    if (this.#reads.size >= MAX_COUNTED_KEYS) this.#reads.clear();
    const reads = (this.#reads.get(id) ?? 0) + 1;
    this.#reads.set(id, reads);
    return reads;
  }

  /** One at a time, so that clients' writes go in between. The loop also takes what is added meanwhile. */
  async #run(): Promise<void> {
    for (const split of this.#batch.values()) {
      if (this.#mayWrite() && (await this.#commit(split))) continue;
      this.#retryAt = performance.now() + RETRY_MS;
      break;
    }
    this.#batch.clear();
    this.#batchBytes = 0;
  }

  #mayWrite(): boolean {
    if (this.#isPaused() || checkWritable(this.#backend, undefined)) return false;
    return unlessDamaged(() => checkSplitStringsFormat(this.#backend) === undefined) ?? false;
  }

  /** The suggestion may come from the dry run of a command that was then refused, which must not change the format. */
  #isNeeded({ args: [key], database = 0 }: Operation): boolean {
    const { space } = this.#backend.store.ownership;
    return (unlessDamaged(() => space.rowsOf(database).bytesOf(key as Uint8Array)) ?? 0) > MAX_COPIED_BYTES;
  }

  #commit(split: Operation): Promise<boolean> {
    return new Promise((resolve) => {
      this.#proposer.propose([split], {
        isCancelled: () => !this.#isNeeded(split),
        acknowledged: (replies, first, count) => resolve(count === 0 || replies[first] === 1),
        failed: () => resolve(false),
      });
    });
  }
}
