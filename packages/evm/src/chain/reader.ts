import type { AccountProof, ChainReader, Heads, StateDraft } from "../backend.ts";
import type { Block } from "../block/block.ts";
import { bloomOfHeader, decodeHeader, type Header } from "../block/header.ts";
import { EncodedBlock } from "../block/indexed.ts";
import type { Receipt } from "../block/receipt.ts";
import { areEqual, EMPTY, plainView } from "../bytes/bytes.ts";
import { EvmError } from "../errors.ts";
import type { ForkSchedule } from "../forks/schedule.ts";
import { Draft } from "../state/draft.ts";
import type { StateStore } from "../state/store.ts";
import type { Address, Bytes, Hash, StateChanges, StateReader } from "../types.ts";
import { unpackBlock, unpackReceipts } from "./codec.ts";
import type { ChainStore, Position } from "./store.ts";

/** Reads the stored chain. Works on any thread. */
export class StoredChain implements ChainReader {
  #forks: ForkSchedule;
  /** The block from whose state `#forks` was read. */
  #forksAt: Hash = EMPTY;
  readonly #store: ChainStore;
  readonly #states: StateStore;

  constructor(store: ChainStore, states: StateStore, forks: ForkSchedule) {
    this.#store = store;
    this.#states = states;
    this.#forks = forks;
  }

  get forks(): ForkSchedule {
    const latest = this.#forks.onChainRules && this.#store.mark("latest");
    if (!latest || areEqual(latest, this.#forksAt)) return this.#forks;
    // The state is missing while the chain is being restored. What was known before still holds for earlier blocks.
    const state = this.state(latest);
    if (state) [this.#forks, this.#forksAt] = [this.#forks.after(state), latest];
    return this.#forks;
  }

  get chainId(): bigint {
    return this.#forks.chainId;
  }

  heads(): Heads {
    const latest = this.#store.mark("latest") as Hash;
    const [safe, finalized, oldest] = (["safe", "finalized", "oldest"] as const).map((mark) => this.#store.mark(mark));
    return { latest, safe, finalized, oldest };
  }

  genesisHash(): Hash {
    return this.#store.mark("genesis") as Hash;
  }

  hashAt(number: bigint): Hash | undefined {
    return this.#store.hashAt(number);
  }

  header(hash: Hash): Header | undefined {
    const header = this.#store.read("header", hash);
    return header && decodeHeader(header);
  }

  logsBloom(hash: Hash): Bytes | undefined {
    const header = this.#store.read("header", hash);
    return header && bloomOfHeader(header);
  }

  block(hash: Hash): Block | undefined {
    const [block, senders] = [this.#store.read("block", hash), this.#store.read("senders", hash)];
    return block && senders && unpackBlock({ block, senders });
  }

  receipts(hash: Hash): readonly Receipt[] | undefined {
    const receipts = this.#store.read("receipts", hash);
    return receipts && unpackReceipts(receipts);
  }

  indexedBlock(hash: Hash): EncodedBlock | undefined {
    const parts = ["block", "senders", "receipts"] as const;
    const [block, senders, receipts] = parts.map((part) => this.#store.read(part, hash));
    return block && senders && receipts && new EncodedBlock(plainView(block), plainView(senders), plainView(receipts));
  }

  position(transaction: Hash): Position | undefined {
    return this.#store.position(transaction);
  }

  state(hash: Hash): StateReader | undefined {
    return this.#ifKept(hash, (root) => this.#states.reader(root));
  }

  prove(hash: Hash, address: Address, keys: readonly Hash[]): AccountProof | undefined {
    return this.#ifKept(hash, (root) => {
      const { accountProof, storageRoot, storageProof } = this.#states.prove(address, keys, root);
      return { account: accountProof, storageHash: storageRoot, storage: storageProof };
    });
  }

  draft(parent: Hash | StateDraft, changes: StateChanges): StateDraft {
    return this.#states.draft(
      parent instanceof Draft ? parent.compact() : (this.stateRoot(parent as Hash) as Hash),
      changes,
    );
  }

  /** Returns the root of the state on which the block's children build. */
  stateRoot(hash: Hash): Hash | undefined {
    return this.#store.stateRoot(hash);
  }

  #ifKept<T>(hash: Hash, read: (root: Hash) => T): T | undefined {
    const root = this.stateRoot(hash);
    if (!root) return undefined;
    for (const isRetry of [false, true]) {
      try {
        return read(root);
      } catch (error) {
        if (!(error instanceof EvmError && error.code === "unknown-state")) throw error;
        // This thread may see the block before its state, so look again after a refresh.
        if (!isRetry) this.#states.refresh();
      }
    }
    return undefined;
  }
}
