/** The state that all message handlers share. */
import type { Logger } from "@coracle/pod";
import type { Chain, ChainEntry } from "../chain/types.ts";
import type { FilterIndex } from "../indexes/types.ts";
import type { Mempool } from "../mempool/types.ts";
import type { BoundedMap, BoundedSet } from "./bounded.ts";
import type { NetClock } from "./clock.ts";
import type { KnownPeers } from "./net/known-peers.ts";
import type { Peer } from "./peer.ts";
import type { LatestBlock } from "./relay/latest-block.ts";
import type { TransactionRequests } from "./relay/requests.ts";
import type { BlockDownloads } from "./sync/downloads.ts";
import type { HeaderSync } from "./sync/header-sync.ts";

export interface NetState {
  readonly chain: Chain;
  readonly mempool: Mempool;
  /** Undefined if peers get no block filters. */
  readonly filters: FilterIndex | undefined;
  readonly logger: Logger;
  readonly clock: NetClock;
  readonly peers: ReadonlyMap<number, Peer>;
  readonly knownPeers: KnownPeers;
  readonly headerSync: HeaderSync;
  readonly downloads: BlockDownloads;
  readonly requests: TransactionRequests;
  readonly latestBlock: LatestBlock;
  /** Keys of transactions that were refused since the tip last changed, so that they aren't fetched again. */
  readonly recentRejects: BoundedSet<string>;
  /** Keys of blocks that have arrived and are being checked. */
  readonly processing: Set<string>;
  /** Which peer sent a block, by the block's key. The block may turn out invalid only when a better one follows. */
  readonly blockSources: BoundedMap<string, number>;
  readonly compactCache: CompactCache;
  /** Sent on all connections of this process. A node that receives its own nonce is connected to itself. */
  readonly nonce: bigint;
  readonly userAgent: string;
  /** What this node offers to peers, as bits. */
  readonly services: bigint;
  readonly listenPort: number;
  /** Whether this node takes transactions from peers. */
  readonly takesTransactions: boolean;
  readonly externalHost: string | undefined;
  readonly isSyncing: boolean;
  /** See `NetworkOptions`. */
  readonly minimumWork: bigint;
  readonly maxLowWorkHeaders: number;
  readonly mempoolAnnounceDelayMs: number;
  /** Call this when the peer broke the rules: see `Misbehaviour`. */
  punish(peer: Peer, reason: string): void;
  disconnect(peer: Peer, reason: string): void;
  /** Makes the network soon check what can be fetched. */
  schedule(): void;
}

/** Handles a message from a peer that is allowed to send it. `Body` is the content for its command. */
export type Handler<Body> = (net: NetState, peer: Peer, body: Body) => void | Promise<void>;

/** The latest compact block, already encoded. It is the same for all peers. */
export interface CompactCache {
  latest: { readonly entry: ChainEntry; readonly payload: Promise<Buffer | undefined> } | undefined;
}
