import type { MessagePort } from "node:worker_threads";
import type { Block } from "./block/block.ts";
import type { Header } from "./block/header.ts";
import type { BasicIndexedBlock } from "./block/indexed.ts";
import type { Receipt } from "./block/receipt.ts";
import type { MachineOptions } from "./execute/machine.ts";
import type { ForkSchedule } from "./forks/schedule.ts";
import type { Transaction, TransactionFields } from "./transaction/transaction.ts";
import type { Address, Hash, StateChanges, StateReader } from "./types.ts";

export type { Block, Header, Receipt };

/**
 * What the JSON-RPC server needs from the node. The server and the chain run on different threads. The server reads
 * stored data directly and synchronously, and sees only complete blocks. Calls that the chain's thread must answer
 * (`pool`, `signer`, `network`, `extension`) return promises.
 */
export interface Backend {
  readonly chain: ChainReader;
  /** Options for this thread's EVM: the precompiles, including those that only this chain has. */
  readonly machine: MachineOptions;
  readonly pool: PoolAccess;
  /** Access to the keys that this node holds. Undefined if it holds none, which is normal outside of development. */
  readonly signer?: Signer;
  /** Custom methods that run on the chain's thread, such as `evm_mine`. They replace standard ones of the same name. */
  readonly extension?: Extension;
  /** Calls the listener for each later event, in order, until the returned function is called. */
  subscribe(listener: (event: ChainEvent) => void): () => void;
  /** Undefined if the chain has no network. */
  readonly network?: NetworkAccess;
  /** Custom methods that run on the server's thread. They replace those of `extension`, and may call it. */
  readonly methods?: CustomMethods;
  /** Opens the same backend on a worker thread. Without it, slow queries run here and delay other clients. */
  readonly source?: BackendSource;
  /** Makes everything visible that the chain's thread has stored so far. */
  readonly refresh?: () => void;
}

export interface NetworkAccess {
  /** The number of connected nodes. */
  peerCount(): Promise<number>;
  /** The progress of synchronization. Undefined if the node is up to date. */
  syncing(): Promise<SyncProgress | undefined>;
}

export interface SyncProgress {
  readonly startingBlock: bigint;
  readonly currentBlock: bigint;
  readonly highestBlock: bigint;
}

/**
 * A method that a chain adds. It gets the parameters as plain JSON values and may call any other method, as clients do.
 * If it throws, the client gets the error's `code` and `message`.
 */
export type CustomMethod = (
  parameters: readonly unknown[],
  call: (method: string, ...parameters: readonly unknown[]) => Promise<unknown>,
) => unknown;
export type CustomMethods = Readonly<Record<string, CustomMethod>>;

export interface Heads {
  readonly latest: Hash;
  /** Undefined if no block is safe or final yet. */
  readonly safe: Hash | undefined;
  readonly finalized: Hash | undefined;
  /** The oldest stored block, apart from the genesis block. Undefined if no block is missing. */
  readonly oldest?: Hash | undefined;
}

export interface ChainReader {
  readonly chainId: bigint;
  /** Determines the rules of each block, and the next forks. */
  readonly forks: ForkSchedule;
  heads(): Heads;
  /** Needed only if the genesis may be another block than 0. */
  genesisHash?(): Hash;
  /** Returns the hash of the canonical block at this height. */
  hashAt(number: bigint): Hash | undefined;
  /** These three methods and `state` also know blocks outside of the canonical chain. */
  header(hash: Hash): Header | undefined;
  block(hash: Hash): Block | undefined;
  receipts(hash: Hash): readonly Receipt[] | undefined;
  /** For chains that can read one transaction or receipt faster than all. `sizeBytes` is the memory that it holds. */
  indexedBlock?(hash: Hash): (BasicIndexedBlock & { readonly sizeBytes: number }) | undefined;
  /** The header's `logsBloom`, if the chain can read it faster than the whole header. */
  logsBloom?(hash: Hash): Uint8Array | undefined;
  /** Returns the state after this block. Undefined if the block is unknown or its state was pruned. */
  state(hash: Hash): StateReader | undefined;
  /** Applies changes to the state after a block, or to another draft. Stores nothing. */
  draft(parent: Hash | StateDraft, changes: StateChanges): StateDraft;
  /** Returns the proofs for `eth_getProof`, for the state after this block. */
  prove(hash: Hash, address: Address, keys: readonly Hash[]): AccountProof | undefined;
  /** Returns where a transaction is on the canonical chain. */
  position(transactionHash: Hash): { readonly block: Hash; readonly index: number } | undefined;
}

/** An uncommitted state, held in memory. */
export interface StateDraft {
  readonly root: Hash;
  readonly reader: StateReader;
}

export interface AccountProof {
  /** The nodes of the trie from the root down, each in RLP. */
  readonly account: readonly Uint8Array[];
  readonly storageHash: Hash;
  readonly storage: readonly {
    readonly key: Hash;
    readonly value: Uint8Array;
    readonly proof: readonly Uint8Array[];
  }[];
}

export interface PoolAccess {
  /**
   * Adds a signed transaction to the pool. Rejects with a `PoolError`, which has geth's code and text. `sender` is
   * trusted: recovering it takes longer than everything else here, and the calling thread has more time for it.
   */
  add(raw: Uint8Array, sender?: Address): Promise<Hash>;
  transaction(hash: Hash): Promise<Transaction | undefined>;
  /** Returns the nonce for the sender's next transaction, counting pending ones. */
  nonce(address: Address): Promise<bigint>;
  status(): Promise<{ readonly pending: number; readonly queued: number }>;
  /** Returns all transactions or those of one sender. Each list is ordered by sender and nonce. */
  content(
    address?: Address,
  ): Promise<{ readonly pending: readonly Transaction[]; readonly queued: readonly Transaction[] }>;
  /** The lowest tip to suggest to wallets, in wei per unit of gas. Undefined on chains that accept any. */
  readonly minimumTip?: () => Promise<bigint>;
  /** Returns the block that would be built now, with its receipts. Does not store it. */
  pendingBlock(): Promise<{
    readonly block: Block;
    readonly receipts: readonly Receipt[];
    /** The state after the block, if it was built on this thread. */
    readonly state?: StateDraft;
  }>;
}

export interface Signer {
  accounts(): Promise<readonly Address[]>;
  /** Signs a transaction that has all its fields, and adds it to the pool. Impersonated accounts need no key. */
  send(transaction: UnsignedTransaction): Promise<Hash>;
  /** Signs 32 bytes. Returns r, s and then 27 or 28. */
  sign(address: Address, digest: Hash): Promise<Uint8Array>;
}

export interface UnsignedTransaction extends TransactionFields {
  readonly sender: Address;
  /** Whether the signer assigns the nonce when it sends. Another transaction may have taken `nonce` by then. */
  readonly isNonceFree?: boolean;
}

export interface Extension {
  readonly methods: readonly string[];
  /** Parameters and result are plain JSON values. Rejects with an error that has JSON-RPC's `code` and `message`. */
  call(method: string, parameters: readonly unknown[]): Promise<unknown>;
  /** Used only by a server on the chain's own thread. */
  readonly groupCommit?: GroupCommit;
}

/** Lets consecutive calls in a batch share one commit. Their methods must do all their work before they first wait. */
export interface GroupCommit {
  readonly methods: readonly string[];
  /** Runs `calls`, and commits their changes. If it throws, they have all failed. */
  run<T>(calls: () => T): T;
}

export type ChainEvent =
  /** The chain lost the blocks in `disconnected` (newest first), then gained those in `connected` (oldest first). */
  | { readonly type: "head"; readonly disconnected: readonly Hash[]; readonly connected: readonly Hash[] }
  | { readonly type: "pending"; readonly transactions: readonly Hash[] }
  /** Other nodes have blocks that this one lacks. Clients that wait for events should connect to another node. */
  | { readonly type: "behind"; readonly reason: string };

/** Tells the JSON-RPC thread how to get its backend: it imports `module` and awaits its `createBackend(data)`. */
export interface BackendSource {
  readonly module: string;
  /** Called for each new thread, also when one has died and is replaced. */
  connect(): BackendConnection;
}

export interface BackendConnection {
  /** May contain MessagePorts, which must also be listed in `transfer`. */
  readonly data: unknown;
  readonly transfer?: readonly MessagePort[];
  /** Called after the thread has ended. */
  readonly close?: () => void;
}
