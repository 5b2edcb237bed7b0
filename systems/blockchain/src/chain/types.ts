/**
 * The chain's interface: a tree of headers, its active branch, and the coins that can be spent at the tip.
 *
 * The following is true whenever a method returns or a listener is called:
 * 1. The tip, the set of coins and all indexes match: each block changes them in one atomic write.
 * 2. The tip has the most work among the blocks whose whole branch is stored here and not found invalid. Among
 *    blocks with equal work, it is the first that came.
 * 3. Events come in the order in which blocks were connected and disconnected, each after it was written.
 */
import type { Pace } from "@coracle/base/integrity";
import type { Network } from "../consensus/params.ts";
import type { Block, BlockHeader } from "../primitives/block.ts";
import type { OutPoint, Transaction } from "../primitives/transaction.ts";
import type { Steps } from "../time-slices.ts";
import type { RewardIndex } from "./reward-types.ts";

/** An unspent output. */
export interface Coin {
  /** In satoshis. */
  readonly value: number;
  /** The scriptPubKey. */
  readonly script: Buffer;
  /** The height of the block that created it. */
  readonly height: number;
  readonly isCoinbase: boolean;
}

/** A header in the tree. While the chain is open there is one object per header, so `===` compares entries. */
export interface ChainEntry {
  /** Internal byte order. */
  readonly hash: Buffer;
  /** `hashKey(hash)`. */
  readonly key: string;
  readonly height: number;
  readonly version: number;
  readonly time: number;
  readonly bits: number;
  /** The total work up to and including this header. */
  readonly work: bigint;
  /** Undefined for genesis only. */
  readonly parent: ChainEntry | undefined;
  /** The number of transactions in the block; 0 while it isn't stored here. */
  readonly transactionCount: number;
  /** The number of transactions from genesis up to this block; 0 while a block of the branch is missing. */
  readonly chainTransactionCount: number;
  /** Whether the block itself is stored here. See `isPruned` for blocks that were. */
  readonly hasBlock: boolean;
  /** Whether the block or one of its ancestors was found invalid, or was invalidated by hand. */
  readonly isInvalid: boolean;
}

export interface ChainEvent {
  readonly kind: "connected" | "disconnected";
  readonly block: Block;
  readonly entry: ChainEntry;
  readonly height: number;
  readonly hash: Buffer;
  /** The coins that each transaction spends, in the order of its inputs. Empty for the coinbase. */
  readonly spent: readonly (readonly Coin[])[];
  /** How long finding and checking the spent coins took; 0 when a block is disconnected. */
  readonly verifyMs: number;
}

/** A block that is about to be connected or disconnected. */
export type TipChange = Pick<ChainEvent, "kind" | "block" | "height" | "spent">;

/** Does work in time slices that would block the event loop if a listener did it. The chain waits for it. */
export interface ChainFollower {
  /** Called before a valid block is written. Readers must notice nothing: if the write fails, no event follows. */
  prepare(change: TipChange): Steps<void>;
  /** Called when the tip has stopped moving. Several blocks may have been prepared since the last call. */
  cleanUp?(): Steps<void>;
}

export type ChainListener = (event: ChainEvent) => void;
/** Called when a stored block turns out invalid on the way to a better tip. It may have come long before. */
export type RefusedListener = (entry: ChainEntry, refusal: Pick<Rejection, "reason" | "detail">) => void;

/** Called once the tip has stopped moving. `reorganised` is true if blocks were disconnected on the way. */
export type TipListener = (tip: ChainEntry, change: { readonly reorganised: boolean }) => void;

/** Why a header or block was not accepted. `reason` is Bitcoin Core's code for it. */
export interface Rejection {
  readonly ok: false;
  readonly reason: string;
  /** An explanation for people. May be empty. */
  readonly detail: string;
  /**
   * - `invalid`: it breaks the rules, so the peer that sent it is punished.
   * - `mutated`: this copy of the block breaks the rules, but another with the same hash may be valid.
   * - `unknown`: its parent is not known.
   * - `early`: its time is too far ahead.
   * - `refused`: it is not wanted here (too little work, limits, full disk), which is nobody's fault.
   */
  readonly fault: "invalid" | "mutated" | "unknown" | "early" | "refused";
}

export type HeadersResult =
  /** `last` is the entry of the last header given, whether new or not. `added` counts the new ones. */
  | { readonly ok: true; readonly last: ChainEntry; readonly added: number }
  /** `last` is the entry of the last header before the refused one, if there is one. */
  | (Rejection & { readonly last?: ChainEntry | undefined });

export type BlockResult =
  /** The block is stored, and connected if its branch has the most work. `isNew`: it was not stored before. */
  { readonly ok: true; readonly entry: ChainEntry; readonly isNew: boolean } | Rejection;

/** Whether the chain accepts blocks. It answers reads in every state except `closed`. */
export type ChainState =
  | { readonly kind: "running" }
  /** The disk is full. The chain accepts nothing until there is room, and checks for that itself. */
  | { readonly kind: "disk-full"; readonly message: string }
  /** The database is damaged or the disk fails. The message says whether to restart or to synchronise again. */
  | { readonly kind: "failed"; readonly message: string }
  | { readonly kind: "closed" };

export interface FoundTransaction {
  readonly tx: Transaction;
  readonly entry: ChainEntry;
  readonly position: number;
}

/** The totals of a script (an address) on the active chain. */
export interface ScriptSummary {
  readonly balance: number;
  readonly received: number;
  readonly coinCount: number;
  readonly transactionCount: number;
}

export interface HistoryItem {
  readonly txid: Buffer;
  readonly height: number;
  readonly position: number;
}

export interface CoinItem {
  readonly outpoint: OutPoint;
  readonly coin: Coin;
}

export interface PageOptions {
  /** At most 1000; default 100. */
  readonly limit?: number;
  /** Newest first. Only for the history. */
  readonly reverse?: boolean;
  /** Leaves out earlier blocks. Only for the history. */
  readonly fromHeight?: number;
  /** The `cursor` of the previous page. */
  readonly cursor?: string;
}

export interface Page<T> {
  readonly items: readonly T[];
  /** Pass this to get the next page. Undefined on the last page. */
  readonly cursor: string | undefined;
}

export interface Pruning {
  readonly mode: PruneMode;
  /** The height of the last pruned block; 0 if none is. Genesis always stays. */
  readonly last: number;
}

export interface PruneOptions {
  /** Stops when this much has been pruned. Default: no limit. */
  readonly atLeastBytes?: number;
  /** Stops early. What was pruned stays so. */
  readonly signal?: AbortSignal;
}

/** The result of `gettxoutsetinfo`. */
export interface CoinStats {
  readonly entry: ChainEntry;
  readonly coinCount: number;
  /** The number of transactions with at least one unspent output. */
  readonly transactionCount: number;
  readonly totalAmount: number;
  readonly sizeBytes: number;
  /** Bitcoin Core's measure of the set's size, which does not depend on how it is stored. */
  readonly bogoSize: number;
  /** The requested kind of hash, in internal byte order. Bitcoin Core computes the same hash for the same set. */
  readonly hash: Buffer | undefined;
}

/** All coins at one moment, whatever happens meanwhile. */
export interface CoinScan {
  /** The tip of that moment. */
  readonly entry: ChainEntry;
  /** About a thousand coins each, sorted by transaction id and index. */
  readonly batches: AsyncIterable<readonly CoinItem[]>;
}

export type CoinSetHash = "hash_serialized_3" | "muhash" | "none";

/** Synchronous reads of the tree and the active branch, for mempool, miner and RPC. */
export interface ChainView {
  readonly network: Network;
  readonly genesis: ChainEntry;
  readonly tip: ChainEntry;
  /** The header with the most work that isn't known to be invalid. Its block may not be stored yet. */
  readonly bestHeader: ChainEntry;
  /** The old headers of the active branch are on disk. Reading them is synchronous too, and can fail as `coin` can. */
  readonly headersInMemory: number;
  entry(hash: Buffer): ChainEntry | undefined;
  at(height: number): ChainEntry | undefined;
  /** The height of the first block with this time or a later one. One above the tip if there is none. */
  heightSince(seconds: number): number;
  isActive(entry: ChainEntry): boolean;
  ancestor(entry: ChainEntry, height: number): ChainEntry | undefined;
  /** The last block that both branches share. */
  fork(a: ChainEntry, b: ChainEntry): ChainEntry;
  /** The median time of the entry and its ten ancestors. The time of a child must be later (BIP 113). */
  medianTimePast(entry: ChainEntry): number;
  header(entry: ChainEntry): BlockHeader;
  /** The unspent output at the tip. */
  coin(outpoint: OutPoint): Coin | undefined;
  /** Hashes from `from` (default: the best header) back to genesis, at growing distances. At most about 40. */
  locator(from?: ChainEntry): Buffer[];
  /** The first hash in the locator that is on the active chain, or genesis. */
  findFork(locator: readonly Buffer[]): ChainEntry;
  /** The tips of all branches, the active one first. */
  tips(): readonly ChainEntry[];
}

export interface AddOptions {
  readonly requested?: boolean;
  /**
   * Whether another block follows at once, so that this one need not be synced to disk. If none follows after all, call
   * `makeDurable`. Omit this for blocks from peers: the chain then decides by how far it is behind them.
   */
  readonly moreFollow?: boolean | undefined;
}

export interface Chain extends ChainView {
  readonly state: ChainState;
  /** The memory limits of the UTXO cache and of the database's cache. */
  readonly cacheLimits: { readonly coinBytes: number; readonly databaseBytes: number };
  /** Adds up to 2000 headers, each the parent of the next. Stops at the first wrong one and keeps those before it. */
  addHeaders(headers: readonly BlockHeader[]): Promise<HeadersResult>;
  /**
   * Resolves once the block is stored and, if its branch has the most work, connected. Set `requested` (default: true)
   * to false for a block that nobody asked for: it is then accepted only if it could soon become the tip.
   */
  addBlock(block: Block, options?: AddOptions): Promise<BlockResult>;
  /** Resolves once neither a crash nor a power cut can undo the tip. */
  makeDurable(): Promise<void>;
  /** For templates and proposals: whether a block on the tip is valid, proof of work aside. Stores nothing. */
  testBlock(block: Block): Promise<{ readonly ok: true } | Rejection>;
  /** The next missing blocks on the way to `target` (default: the best header), lowest first. */
  missing(limit: number, target?: ChainEntry): readonly ChainEntry[];
  invalidate(hash: Buffer): Promise<void>;
  reconsider(hash: Buffer): Promise<void>;
  /** Lets the block win against others with equal work, until another is preferred or the node restarts. */
  prefer(hash: Buffer): Promise<void>;
  /** Checks the newest stored blocks again, while new ones may arrive. Returns the first fault, or undefined. */
  inspect(options: VerifyOptions): Promise<string | undefined>;
  readonly integrity: ChainIntegrity;
  readonly snapshot: ChainSnapshot;
  readonly rewards: RewardIndex;
  readonly pruning: Pruning;
  /**
   * Prunes the oldest blocks up to this height. Keeps the newest 288 blocks, and those that are held. Then gives their
   * space back to the disk. Rejects with `bad-request` if the node keeps all blocks.
   */
  prune(upTo: number, options?: PruneOptions): Promise<void>;
  /** Keeps the holder's blocks and transactions from being pruned. Returns a function that releases them. */
  holdBlocks(holder: BlockHolder): () => void;
  /** About how much of the disk the blocks take, with their undo data. */
  blockBytes(): Promise<number>;
  /** The size of a block, even if it was pruned. Undefined if it was never stored here. */
  blockSize(entry: ChainEntry): Promise<number | undefined>;
  /** The serialized block with its witnesses. Undefined if it was pruned. */
  rawBlock(entry: ChainEntry): Promise<Buffer | undefined>;
  block(entry: ChainEntry): Promise<Block | undefined>;
  /** The coins that the block spent. Undefined if it was never connected, or was pruned. */
  spent(entry: ChainEntry): Promise<readonly (readonly Coin[])[] | undefined>;
  /** Finds a transaction of the active chain; in pruned blocks, only if a `BlockHolder` keeps it. */
  transaction(txid: Buffer): Promise<FoundTransaction | undefined>;
  /** The coins that a found transaction spent, in the order of its inputs. */
  spentBy(found: FoundTransaction): Promise<readonly Coin[] | undefined>;
  scriptSummary(script: Buffer): ScriptSummary;
  /** Omits pruned transactions that no `BlockHolder` keeps, so it may be shorter than the summary's count. */
  scriptHistory(script: Buffer, options?: PageOptions): Promise<Page<HistoryItem>>;
  scriptCoins(script: Buffer, options?: PageOptions): Promise<Page<CoinItem>>;
  /** Reads all coins, which takes a while. Rejects with the signal's reason once it is aborted. */
  coinStats(hash?: CoinSetHash, signal?: AbortSignal): Promise<CoinStats>;
  scanCoins(): Promise<CoinScan>;
  /**
   * Calls the listener synchronously for each connected or disconnected block, after earlier subscribers. Errors in
   * listeners are logged. Returns a function that unsubscribes.
   */
  subscribe(listener: ChainListener): () => void;
  follow(follower: ChainFollower): () => void;
  onSettled(listener: TipListener): () => void;
  onRefused(listener: RefusedListener): () => void;
  onStateChange(listener: (state: ChainState) => void): () => void;
  /** Waits for the current write. Idempotent. */
  close(): Promise<void>;
}

export interface ChainIntegrity {
  /** Checks all files and rows, and that the coins have their checksum. Rejects with `damaged`. */
  scrub(pace: Pace): Promise<void>;
  /** Those of recent blocks that six others follow, the newest first. After a start, it takes a scrub to have some. */
  digests(): readonly CoinDigest[];
}

/** A digest of a block and of the UTXO set after it, in hexadecimal. All intact nodes have the same. */
export interface CoinDigest {
  readonly entry: ChainEntry;
  readonly digest: string;
}

export interface VerifyOptions {
  /**
   * What to check: 0 whether blocks can be read, 1 also whether they are valid by themselves, 2 also the data that
   * undoes them, 3 also that undoing them gives consistent coins, 4 also amounts and scripts.
   */
  readonly level: number;
  /** How many blocks, from the tip down. */
  readonly blocks: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * - `off`: every block stays.
 * - `manual`: blocks are pruned only on request.
 * - `automatic`: the oldest blocks are pruned whenever all together take more than `targetBytes`.
 */
export type PruneMode =
  { readonly kind: "off" } | { readonly kind: "manual" } | { readonly kind: "automatic"; readonly targetBytes: number };

/** A component, such as the wallets, that keeps old blocks or transactions from being pruned. */
export interface BlockHolder {
  /** Blocks from this height on must stay for now. Infinity if none is needed. */
  neededFrom(): number;
  /** Whether the transactions that pay to this script or spend from it stay readable when their block is pruned. */
  keeps?(script: Buffer): boolean;
  /** Outputs, by `outPointKey`. The transactions that make them or spend them stay readable too. */
  watched?(): ReadonlySet<string>;
}

/** The start of a new node from a UTXO snapshot. */
export interface ChainSnapshot {
  /** Whether this new node takes no blocks until it has its snapshot. */
  readonly isAwaited: boolean;
  /** Undefined if no old blocks must be checked. */
  readonly backgroundValidation: { readonly base: ChainEntry; readonly checked: ChainEntry } | undefined;
  /** Whether the script had coins in the snapshot, and its history is still incomplete. */
  isAssumed(script: Buffer): boolean;
  /**
   * Calls the listener with the tip when coins and indexes changed otherwise than by blocks: when the snapshot is
   * loaded, and when all old blocks are checked.
   */
  onChange(listener: (tip: ChainEntry) => void): () => void;
  /**
   * Loads a file into the new node. A wrong file changes nothing. Rejects with `bad-snapshot`, with `not-found` while
   * the header of its block is not known, and with `bad-request` if the node does not wait for a snapshot.
   */
  load(path: string): Promise<LoadedSnapshot>;
}

export interface LoadedSnapshot {
  /** The last block before the snapshot: the new tip. */
  readonly base: ChainEntry;
  readonly coinCount: number;
}
