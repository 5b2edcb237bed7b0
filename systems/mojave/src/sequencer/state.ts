/**
 * The sequencers' replicated state machine: the chain, the key-value records and the pending transactions. It applies
 * the log's commands (command.ts), and makes and installs snapshots.
 *
 * These are stored separately, so after a crash some may be further ahead than others. The log is therefore replayed
 * from the last `flush`, when all of them were on disk. Each part skips entries that it already has: the chain knows
 * its blocks, and the records store the position of their last entry (`#recorded`).
 */

import { dirname, join } from "node:path";
import { createPace, type Pace, type PartDigest } from "@coracle/base/integrity";
import { dataFileBytes } from "@coracle/base/lmdb";
import { watchStream } from "@coracle/base/readers";
import {
  type Address,
  areEqual,
  type Block,
  type Bytes,
  type Candidate,
  type ChainNode,
  decodeRlp,
  EvmError,
  encodeRlp,
  type Hash,
  hashHeader,
  keccak256,
  openCopy,
  PoolError,
  reportDamage,
  splitRlpList,
  toHex,
  type WriteQueue,
} from "@coracle/evm";
import type { Entry, Position, StateMachine } from "@coracle/lease-log";
import { MojaveError } from "../errors.ts";
import { forcedQueueChanges } from "../forced/queue.ts";
import { recordsDirIn, scrubStores } from "../integrity/stores.ts";
import { Checkpoints, isCheckpoint } from "../records/checkpoints.ts";
import { changesAfterMints, mintsDue } from "../records/mints.ts";
import { recordNames } from "../records/names.ts";
import type { NamedValue, RecordChange, RecordStore } from "../records/records.ts";
import { oldSeals, sealNames } from "../records/seals.ts";
import type { StoredRecords } from "../records/store.ts";
import { markFinality } from "../settlement/finality.ts";
import { recordedFinality } from "../settlement/status.ts";
import { type Command, decodeCommand, requireVersion } from "./command.ts";
import { digestPart } from "./digest.ts";
import { encodePosition, localRecordNames, ORIGIN, positionIn } from "./log-position.ts";
import { encodeSnapshot, readSnapshot } from "./snapshot.ts";

/** If a block was not added, `refused` says why. */
export type Outcome = { readonly refused?: string };

export interface StateOptions {
  readonly chainDir: string;
  readonly node: ChainNode;
  readonly records: StoredRecords;
  /** The disk write queue of the chain and the records. A standby pauses while it is long. */
  readonly queue?: Pick<WriteQueue, "length" | "settled">;
}

const MAX_QUEUED_WRITES = 32;
const ACCEPTED: Outcome = {};

export class SequencerState implements StateMachine {
  readonly checkpoints: Checkpoints;
  readonly #options: StateOptions;
  readonly #listeners = new Set<() => void>();
  #applied: Position;
  #recorded: Position;
  /** The block that this leader has built, executed and proposed. */
  #candidate: Candidate | undefined;

  constructor(options: StateOptions) {
    requireVersion([[recordNames.minVersion, options.records.get(recordNames.minVersion)]]);
    this.#options = options;
    this.checkpoints = new Checkpoints(options.chainDir);
    this.#applied = positionIn(options.records, localRecordNames.flushed);
    this.#recorded = positionIn(options.records, localRecordNames.recorded);
    this.#markFinality();
    const waiting = options.records.get(localRecordNames.pool);
    if (waiting) for (const raw of decodeRlp(waiting) as readonly Bytes[]) this.#addToPool(raw);
  }

  applied(): Position {
    return this.#applied;
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** The leader calls this before it proposes a block, so that `apply` need not execute the block again. */
  expect(candidate: Candidate): void {
    this.#candidate = candidate;
  }

  apply(entries: readonly Entry[]): readonly Outcome[] {
    const outcomes = entries.map(({ epoch, index, command }) => {
      const at = { epoch, index };
      const outcome = command.length === 0 ? ACCEPTED : this.#applyCommand(decodeCommand(command), at);
      this.#applied = at;
      return outcome;
    });
    for (const listener of this.#listeners) listener();
    return outcomes;
  }

  backpressure(): Promise<void> | undefined {
    const { queue } = this.#options;
    return queue && queue.length > MAX_QUEUED_WRITES ? queue.settled() : undefined;
  }

  sizeBytes(): number {
    const { chainDir } = this.#options;
    const stores = [join(chainDir, "blocks"), join(chainDir, "state"), recordsDirIn(dirname(chainDir))];
    return stores.reduce((sum, dir) => sum + dataFileBytes(dir), 0);
  }

  #applyCommand(command: Command, at: Position): Outcome {
    if (command.kind === "block") return this.#addBlock(this.#decode(command.block), command.seal, at);
    if (command.kind === "records") this.#record(command.changes, at);
    else for (const [index, raw] of command.raw.entries()) this.#addToPool(raw, command.senders?.[index]);
    return ACCEPTED;
  }

  /** Skips the decoding if the header's hash shows that this is the leader's own block. */
  #decode(encoded: Bytes): Block {
    const own = this.#candidate?.block;
    const isSame = own && areEqual(keccak256(splitRlpList(encoded)[0] as Bytes), hashHeader(own.header));
    return isSame ? own : this.#options.node.decodeBlock(encoded);
  }

  #record(changes: readonly RecordChange[], at: Position): void {
    if (at.index <= this.#recorded.index) return;
    requireVersion(changes);
    this.#options.records.write([...changes, [localRecordNames.recorded, encodePosition(at)]]);
    this.#recorded = at;
    if (changes.some(([name]) => name === recordNames.settlement)) this.#markFinality();
  }

  #markFinality(): void {
    markFinality(this.#options.node.chain, recordedFinality(this.#options.records));
  }

  #addBlock(block: Block, seal: Bytes, at: Position): Outcome {
    const { records, node } = this.#options;
    const { chain } = node;
    const { number, parentHash } = block.header;
    const hash = hashHeader(block.header);
    if (number > chain.head.number + 1n) {
      this.requireSealedBlocks();
      // The leader has a block that this sequencer has refused or skipped. Nothing says who is right.
      throw new MojaveError("invalid", `The leader's block ${number} can't follow block ${chain.head.number} here.`);
    }
    const present = chain.reader.hashAt(number);
    const isNew = !present && areEqual(parentHash, chain.headHash);
    if (!isNew && !(present && areEqual(present, hash)))
      return { refused: `block ${number} builds on ${toHex(parentHash)}, and the head is ${toHex(chain.headHash)}` };
    // In a replay after a crash, the chain or the records may have this block already. Add it where it is missing.
    const isRecorded = at.index <= this.#recorded.index || records.get(recordNames.seal(number)) !== undefined;
    const areMintsValid = isRecorded || areMintsDue(block, records);
    if (!areMintsValid) return { refused: `block ${number} pays out other credits than those that are due` };
    // Whatever the entry can make throw comes before the first write, so that skipping it leaves no half.
    const changes = isRecorded
      ? undefined
      : [...changesAfterMints(block, records), ...forcedQueueChanges(block.header)];
    if (isNew) chain.add(this.#execute(block, hash));
    if (changes) this.#record([...changes, ...oldSeals(records, chain), [recordNames.seal(number), seal]], at);
    return ACCEPTED;
  }

  /**
   * Executes a block, unless it is the leader's own. A block that breaks a rule stops this sequencer: the leader has
   * executed it with a different result.
   */
  #execute(block: Block, hash: Hash): Candidate {
    const own = this.#candidate;
    this.#candidate = undefined;
    return own && areEqual(hashHeader(own.block.header), hash) ? own : this.#options.node.chain.check(block);
  }

  /** Adds a transaction to the pool. Ignores a refusal: the leader has already answered the sender. */
  #addToPool(raw: Bytes, sender?: Address): void {
    const { node } = this.#options;
    // On the leader, the pool already has the transaction.
    if (node.pool.get(keccak256(raw))) return;
    try {
      // Copies, because views would keep the whole batch of entries in memory.
      node.submit(new Uint8Array(raw), sender && new Uint8Array(sender));
    } catch (error) {
      if (!(error instanceof PoolError || error instanceof EvmError)) throw error;
    }
  }

  get #pooledTransactions(): readonly Bytes[] {
    const { pending, queued } = this.#options.node.pool.content();
    return [...pending, ...queued].map(({ encoded }) => encoded);
  }

  /**
   * Throws DamageError if the chain lacks a block that was sealed. A leader would sign a second one for its height. Call
   * this only when the log has no such block left to replay.
   */
  requireSealedBlocks(): void {
    const { records, node, chainDir } = this.#options;
    const next = node.chain.head.number + 1n;
    if (records.get(recordNames.seal(next)))
      throw reportDamage({ file: join(chainDir, "blocks"), problem: `it has lost block ${next}` });
  }

  /** False while the log is replayed after a start, and before a snapshot is complete. */
  get #isConsistent(): boolean {
    return this.#applied.index > 0 && this.#applied.index >= this.#recorded.index;
  }

  async scrub(pace: Pace): Promise<void> {
    const { records, node } = this.#options;
    if (this.#isConsistent) this.requireSealedBlocks();
    await this.checkpoints.scrub(pace);
    await scrubStores({ chain: node.chain, records }, pace);
  }

  digest(cursor: string | undefined): PartDigest | undefined {
    const { records, node } = this.#options;
    return this.#isConsistent ? digestPart(records, node.chain.headHash, cursor) : undefined;
  }

  /** `after` leaves out the blocks up to that height, and their seals. */
  async snapshot(owner = "a snapshot", after = 0) {
    const { records, chainDir, node } = this.#options;
    // The copy reads the chain's files, which must have every block that was applied.
    while (node.chain.settled()) await node.chain.flush();
    if (this.#applied.index < this.#recorded.index)
      throw new MojaveError("refused", "This sequencer is still reading its own log again. Ask in a moment.");
    if (this.#isConsistent) this.requireSealedBlocks();
    const at = this.#applied;
    const opened: (() => unknown)[] = [];
    const release = () => Promise.all(opened.map(async (close) => close()));
    try {
      const checkpoints = this.checkpoints.copy();
      opened.push(checkpoints.close);
      const copy = openCopy(chainDir);
      opened.push(copy.close);
      const stored = records.copy(after > 0 ? sealNames(copy.oldest(), after) : undefined);
      opened.push(() => stored[Symbol.iterator]().return?.());
      const parts = encodeSnapshot({
        hasFloor: records.get(recordNames.minVersion) !== undefined,
        waiting: this.#pooledTransactions,
        records: withCheckpoints(stored, checkpoints.pieces),
        chain: copy.items({ after, releasesState: true }),
      });
      return { at, chunks: watchStream({ owner, files: copy.files }, parts, release) };
    } catch (error) {
      await release();
      throw error;
    }
  }

  async restore(at: Position, chunks: AsyncIterable<Bytes>): Promise<void> {
    const { records, node } = this.#options;
    // Remove the records first. Without them, a sequencer counts as empty, whatever else is on its disk.
    records.replace([]);
    await records.flush();
    this.#applied = this.#recorded = ORIGIN;
    const snapshot = await readSnapshot(chunks);
    this.checkpoints.forget();
    for await (const entries of snapshot.records()) {
      requireVersion(entries);
      records.write(entries.filter((entry) => !isLocalRecord(entry[0]) && !isCheckpoint(entry)));
      for (const piece of entries.filter(isCheckpoint)) await this.checkpoints.appendPiece(piece);
      await records.flush();
    }
    await this.checkpoints.scrub(createPace(1));
    await node.chain.restore(snapshot.chain());
    this.#markFinality();
    await records.flush();
    for (const raw of snapshot.waiting) this.#addToPool(raw);
    const position = encodePosition(at);
    records.write([
      [localRecordNames.recorded, position],
      [localRecordNames.flushed, position],
      [localRecordNames.pool, encodeRlp(snapshot.waiting)],
    ]);
    await records.flush();
    this.#applied = this.#recorded = at;
    for (const listener of this.#listeners) listener();
  }

  async flush(): Promise<void> {
    const { records, node } = this.#options;
    const at = this.#applied;
    const waiting = encodeRlp(this.#pooledTransactions);
    await node.chain.flush();
    await records.flush();
    records.write([
      [localRecordNames.flushed, encodePosition(at)],
      [localRecordNames.pool, waiting],
    ]);
    await records.flush();
  }
}

const isLocalRecord = (name: string): boolean => Object.values<string>(localRecordNames).includes(name);

/** Mints (new coins, as for deposits) are a block's `withdrawals`. They must be the first ones that are due. */
const areMintsDue = ({ withdrawals = [] }: Block, records: RecordStore): boolean => {
  const due = mintsDue(records);
  return withdrawals.every((paid, position) => {
    const expected = due[position];
    return (
      expected !== undefined &&
      paid.index === expected.index &&
      paid.validatorIndex === expected.validatorIndex &&
      paid.amount === expected.amount &&
      areEqual(paid.address, expected.address)
    );
  });
};

function* withCheckpoints(entries: Iterable<NamedValue>, pieces: Iterable<NamedValue>): Generator<NamedValue> {
  // An older version stores the pieces that it receives as if they were records.
  for (const entry of entries) if (!isCheckpoint(entry)) yield entry;
  yield* pieces;
}
