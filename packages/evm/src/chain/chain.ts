/** An Ethereum chain on disk: builds, imports and rewinds blocks, together with their state. */
import assert from "node:assert/strict";
import type { MemberDigest, Pace } from "@coracle/base/integrity";
import type { ChainEvent } from "../backend.ts";
import type { Block } from "../block/block.ts";
import { type Header, hashHeader } from "../block/header.ts";
import { areEqual } from "../bytes/bytes.ts";
import { toHex } from "../bytes/hex.ts";
import { keccak256 } from "../crypto/keccak.ts";
import { EvmError } from "../errors.ts";
import type { ForkSchedule } from "../forks/schedule.ts";
import type { Draft } from "../state/draft.ts";
import type { ListedAccount } from "../state/preimages.ts";
import type { KeptState, StateStore } from "../state/store.ts";
import type { Address, Bytes, Hash, StateChanges, StateReader } from "../types.ts";
import type { Witness } from "../witness/witness.ts";
import { type BranchChange, switchBranch } from "./branch.ts";
import { type ExecutedBlock, packBlock } from "./codec.ts";
import { digestsOf } from "./digests.ts";
import type { Executor } from "./executor.ts";
import type { ChainFiles } from "./files.ts";
import type { ExportedState } from "./genesis.ts";
import { type BlockRange, makeWitness } from "./make-witness.ts";
import { prune } from "./prune.ts";
import { StoredChain } from "./reader.ts";
import { restoreChain } from "./restore.ts";
import type { ChainStore, ChainWriter, ChangedState } from "./store.ts";

export type HeadEvent = Extract<ChainEvent, { type: "head" }> & {
  /** The accounts that may have changed. Undefined means that any may have. */
  readonly changed: readonly Address[] | undefined;
};

/** A block that was executed but is not on the chain yet. */
export interface Candidate extends ExecutedBlock {
  readonly state: Draft;
  /** In wei: base fees, blob fees, and the balances of destroyed contracts. */
  readonly burnt: bigint;
  readonly changed: readonly Address[];
}

/** A point to rewind to: a block, and its state if `changeState` has modified that since. */
export interface ChainPosition {
  readonly block: Hash;
  readonly state: ChangedState | undefined;
}

export interface ChainDependencies {
  readonly files: ChainFiles;
  readonly store: ChainStore;
  readonly states: StateStore;
  readonly forks: ForkSchedule;
  readonly executor: Executor;
  /** How many blocks behind the newest one count as final. If undefined, `finalize` sets the final block. */
  readonly finalityDistance: bigint | undefined;
  /** See `ChainOptions.keepFrom`. */
  readonly keepFrom?: ((head: bigint) => bigint) | undefined;
}

/**
 * A canonical chain that only grows at its head. Some authority decides on blocks (a leader, two thirds of validators,
 * or a developer) and adds them in order. So there is no choice between forks here. A block and its state are stored
 * together or not at all.
 */
export class Chain {
  readonly reader: StoredChain;
  readonly #deps: ChainDependencies;
  readonly #listeners = new Set<(event: HeadEvent) => void>();
  readonly #genesisNumber: bigint;
  #headHash: Hash;
  #head: Header;

  /** Use `openChain`, which makes sure that the two stores agree. */
  constructor(deps: ChainDependencies) {
    this.#deps = deps;
    this.reader = new StoredChain(deps.store, deps.states, deps.forks);
    this.#genesisNumber = (this.reader.header(this.genesisHash) as Header).number;
    this.#headHash = this.reader.heads().latest;
    this.#head = this.reader.header(this.#headHash) as Header;
  }

  /** With what the chain has scheduled so far. Don't keep it: a later block may schedule more. */
  get forks(): ForkSchedule {
    return this.reader.forks;
  }

  get head(): Header {
    return this.#head;
  }

  get headHash(): Hash {
    return this.#headHash;
  }

  get genesisHash(): Hash {
    return this.#deps.store.mark("genesis") as Hash;
  }

  /** The state on which the next block builds. */
  get state(): StateReader {
    return this.#deps.states.reader(this.#stateRoot);
  }

  /** The configured number of historical states, and the height of the oldest one that is retained. */
  get stateHistory(): { readonly limit: number; readonly oldest: bigint } {
    const { history, oldest } = this.#deps.states;
    return { limit: history, oldest: oldest?.block.number ?? this.#genesisNumber };
  }

  /** Lists the accounts of `state`. Needs `ChainOptions.keepsPreimages`. */
  accounts(): Iterable<ListedAccount> {
    return this.#deps.states.accounts(this.#stateRoot);
  }

  get position(): ChainPosition {
    return this.#positionOf(this.#headHash);
  }

  /** Undefined if the chain is not that high. */
  positionAt(number: bigint): ChainPosition | undefined {
    const block = this.reader.hashAt(number);
    return block && this.#positionOf(block);
  }

  /** @deprecated Use `position`. */
  get place(): ChainPosition {
    return this.position;
  }

  /** @deprecated Use `positionAt`. */
  readonly placeAt = this.positionAt;

  #positionOf(block: Hash): ChainPosition {
    return { block, state: this.#deps.store.changedState(block) };
  }

  get #stateRoot(): Hash {
    return this.reader.stateRoot(this.#headHash) as Hash;
  }

  /** Calls the listener after each change of the head, until the returned function is called. */
  subscribe(listener: (event: HeadEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Sets a look-up of senders by transaction hash, normally in the pool, which has most transactions of other nodes'
   * blocks. Recovering their senders again would cost more than executing transfers.
   */
  useSenders(senderOf: (hash: Hash) => Address | undefined): void {
    this.#deps.executor.senderOf = senderOf;
  }

  /**
   * Checks a block and adds it. If it is already on the chain, returns undefined and changes nothing. Throws
   * `invalid-block`, or `unknown-state` if its parent is not the head.
   */
  import(block: Block): ExecutedBlock | undefined {
    const hash = hashHeader(block.header);
    const present = this.reader.hashAt(block.header.number);
    if (present && areEqual(present, hash)) return undefined;
    const candidate = this.check(block);
    this.add(candidate);
    return candidate;
  }

  /** Executes another node's block without adding it. Throws `invalid-block` unless it is valid on the head. */
  check(block: Block): Candidate {
    if (!areEqual(block.header.parentHash, this.#headHash))
      throw this.#wrongParentError(block.header, hashHeader(block.header));
    return this.#deps.executor.check(block, this.#parent, this.#head);
  }

  get #parent() {
    return { root: this.#stateRoot, states: this.#deps.states, chain: this.reader };
  }

  /** Builds a block on the head without adding it. */
  build(...template: Parameters<Executor["build"]> extends [Header, unknown, ...infer R] ? R : never): Candidate {
    return this.#deps.executor.build(this.#head, this.#parent, ...template);
  }

  /** Adds a block that was built or checked on the current head. */
  add(candidate: Candidate): void {
    const packed = packBlock(candidate);
    const { block, state, changed } = candidate;
    const { number } = block.header;
    if (!areEqual(block.header.parentHash, this.#headHash)) throw this.#wrongParentError(block.header, packed.hash);
    assert(areEqual(state.root, block.header.stateRoot), "A block must be stored with the state that it names.");
    const keepFrom = this.#deps.keepFrom?.(number);
    // Store the state before the block. A state without its block is found and undone at the next start, but a block
    // without its state would have to be executed again.
    this.#deps.states.keep(state, { number: this.#nextStateNumber(number), hash: packed.hash });
    this.#deps.store.write((writer) => {
      if (keepFrom !== undefined)
        prune(this.reader, writer, {
          genesis: this.#genesisNumber,
          keepFrom: keepFrom < number ? keepFrom : number - 1n,
        });
      writer.block(packed);
      writer.canonical(number, packed.hash);
      writer.mark("latest", packed.hash);
      // This block may have been added and undone before. Drop what `changeState` did on top of it then.
      writer.changedState(packed.hash, undefined);
      for (const [index, { hash }] of block.transactions.entries())
        writer.position(hash, { block: packed.hash, index });
      this.#markFinal(writer, number, packed.hash);
    });
    this.#moveTo(packed.hash, block.header);
    this.#notify({ type: "head", disconnected: [], connected: [packed.hash], changed });
  }

  /**
   * Marks this block and all earlier ones as final: they will never be undone, and wallets may rely on them. `safe` is
   * a later block that is unlikely to be undone.
   */
  finalize(hash: Hash, safe = hash): void {
    this.#deps.store.write((writer) => {
      writer.mark("safe", safe);
      writer.mark("finalized", hash);
    });
  }

  #markFinal(writer: ChainWriter, number: bigint, hash: Hash): void {
    const { finalityDistance } = this.#deps;
    if (finalityDistance === undefined) return;
    const last = number - finalityDistance;
    const final = finalityDistance === 0n ? hash : this.reader.hashAt(last > 0n ? last : 0n);
    writer.mark("safe", final);
    writer.mark("finalized", final);
  }

  /** Changes the state outside of any block, for development chains only. The next block builds on the result. */
  changeState(changes: StateChanges): void {
    const state = this.#commitChanges(changes);
    this.#deps.store.write((writer) => writer.changedState(this.#headHash, state));
  }

  /**
   * Like `changeState`, and replaces the chain's blocks with these, which are not executed. Each must be the parent of
   * the next. `rewind` can undo this.
   */
  load(blocks: readonly ExecutedBlock[], changes: StateChanges): void {
    const packed = blocks.map(packBlock);
    this.#deps.store.write((writer) => {
      for (const block of packed) writer.block(block);
    });
    this.#switchTo({ block: packed.at(-1)?.hash ?? this.#headHash, state: this.#commitChanges(changes) });
  }

  #commitChanges(changes: StateChanges): ChangedState {
    const { states } = this.#deps;
    const draft = states.draft(this.#stateRoot, changes);
    const number = this.#nextStateNumber(this.#head.number);
    // This state has no block, so make up a hash for it. It must differ even if two changes lead to the same root.
    const id = keccak256(Buffer.from(`${toHex(this.#headHash)} ${number} ${toHex(draft.root)}`));
    states.keep(draft, { number, hash: id });
    return { id, root: draft.root };
  }

  /** False if the state at `position` is too old, or was undone itself. */
  canRewind(position: ChainPosition): boolean {
    return this.#stateAt(position) !== undefined;
  }

  /** Undoes all blocks and state changes after `position`. Throws `unknown-state` unless `canRewind`. */
  rewind(position: ChainPosition): void {
    const state = this.#stateAt(position);
    if (!state)
      throw new EvmError(
        "unknown-state",
        `The chain can't go back to block ${toHex(position.block)}: its state is no longer kept.`,
      );
    this.#deps.states.rewind(state.block);
    this.#switchTo(position);
  }

  #stateAt({ block, state }: ChainPosition): KeptState | undefined {
    return this.#deps.store.has(block) ? this.#deps.states.find(state?.id ?? block) : undefined;
  }

  #switchTo({ block, state }: ChainPosition): void {
    const header = this.reader.header(block) as Header;
    let change: BranchChange = { disconnected: [], connected: [] };
    this.#deps.store.write((writer) => {
      change = switchBranch(this.reader, writer, this.#head, block);
      writer.changedState(block, state);
      writer.mark("latest", block);
      this.#markFinal(writer, header.number, block);
    });
    this.#moveTo(block, header);
    this.#notify({ type: "head", ...change, changed: undefined });
  }

  /** Replaces everything with a copy of the same chain; see `restoreChain`. If this rejects, reopen the chain. */
  async restore(chunks: AsyncIterable<Bytes>, expected?: Hash): Promise<Hash> {
    const hash = await restoreChain(this.#deps, chunks, expected);
    this.#moveTo(hash, this.reader.header(hash) as Header);
    this.#notify({ type: "head", disconnected: [], connected: [hash], changed: undefined });
    return hash;
  }

  /** Exports the head's state with these changes applied, for use as another chain's `Genesis.state`. */
  exportState(changes: StateChanges = { accounts: [], codes: [] }): ExportedState {
    const { states } = this.#deps;
    const draft = states.draft(this.#stateRoot, changes);
    const chunks = Array.from(states.snapshot(draft), (chunk) => Buffer.from(chunk).toString("base64"));
    return { root: toHex(draft.root), chunks };
  }

  /**
   * Creates a witness: the data that is needed to execute these blocks without the state. Works on this thread.
   * `witnessOf` uses another thread and has more options.
   */
  witness(range: BlockRange, maxBytes = Number.POSITIVE_INFINITY): Witness {
    return makeWitness({ chain: this.reader, states: this.#deps.states }, range, { forks: this.forks, maxBytes });
  }

  /** Resolves when everything that was added is on the disk. */
  async flush(): Promise<void> {
    await this.#deps.states.flush();
    await this.#deps.store.flush();
  }

  /** Resolves when other threads can read everything that was added. Undefined if they already can. */
  settled(): Promise<void> | undefined {
    return this.#deps.store.queue?.settled();
  }

  /** Whether the last write to disk failed. Other threads then lack blocks, even after `settled`. */
  get hasFailedWrite(): boolean {
    return this.#deps.store.queue?.hasFailed ?? false;
  }

  /**
   * Checks every page and checksum, and the state against its tries and the head's root, while the chain goes on. Rejects
   * with a DamageError, or with `unknown-state` if the chain is restored or closed meanwhile.
   */
  scrub(pace: Pace): Promise<void> {
    return this.#deps.files.scrub(pace);
  }

  /** The hashes of some blocks up to `newest`, chosen so that members at different heights can be compared. */
  digests(member: string, newest = this.#head.number): MemberDigest[] {
    return digestsOf(this.reader, member, Number(newest));
  }

  async close(): Promise<void> {
    await this.flush().finally(() => this.#deps.files.close());
  }

  #moveTo(hash: Hash, header: Header): void {
    this.#headHash = hash;
    this.#head = header;
  }

  #notify(event: HeadEvent): void {
    for (const listener of this.#listeners) listener(event);
  }

  /** Normally the block's number. But the state store needs increasing numbers, and each `changeState` uses one up. */
  #nextStateNumber(number: bigint): bigint {
    const newest = this.#deps.states.head?.block.number ?? -1n;
    return newest < number ? number : newest + 1n;
  }

  #wrongParentError({ number, parentHash }: Header, hash: Hash): EvmError {
    return new EvmError(
      "invalid-block",
      `Block ${number} (${toHex(hash)}) builds on ${toHex(parentHash)}, but the head is block ${this.#head.number} (${toHex(this.#headHash)}). ` +
        "Give the blocks in order, each once.",
    );
  }
}
