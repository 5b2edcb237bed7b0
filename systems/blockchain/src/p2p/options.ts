/** The dependencies and options of the P2P network, with their defaults. */
import { packageVersion } from "@coracle/base/cli";
import type { Logger } from "@coracle/pod";
import type { Chain } from "../chain/types.ts";
import type { FilterIndex } from "../indexes/types.ts";
import type { Mempool } from "../mempool/types.ts";
import type { Ban } from "./bans.ts";
import { type NetClock, systemNetClock } from "./clock.ts";
import type { TransportFactory } from "./net/transport.ts";
import { type PermissionsOf, permissionsOf } from "./permissions.ts";
import { DOWNLOAD_TIMING, type DownloadTiming } from "./sync/downloads.ts";
import { HEADER_SYNC_TIMING, type HeaderSyncTiming } from "./sync/header-sync.ts";

export interface NetworkOptions {
  readonly chain: Chain;
  readonly mempool: Mempool;
  /** Serves these block filters to light clients (BIP 157). Default: none. */
  readonly filters?: FilterIndex | undefined;
  readonly transports: TransportFactory;
  readonly logger: Logger;
  readonly host: string;
  /** With 0, a free port is chosen. */
  readonly port: number;
  /** The address at which others can dial this node, if known. It is sent to peers. */
  readonly externalHost?: string | undefined;
  /** Whether to accept connections from other nodes. Default: true. */
  readonly listens?: boolean;
  /** Whether to encrypt connections (BIP 324) with peers that can do so. Default: true. */
  readonly encrypts?: boolean;
  readonly maxInbound?: number;
  /**
   * A peer is disconnected after this many new headers in a row that have less work than our tip. Default: as many as
   * the chain keeps off its active branch.
   */
  readonly maxLowWorkHeaders?: number;
  readonly maxOutbound?: number;
  /** A peer is disconnected if more unsent bytes than this are waiting: it no longer reads. */
  readonly maxQueueBytes?: number;
  /** What the operator allows a peer beyond others. Default: nothing. */
  readonly permissions?: PermissionsOf;
  /**
   * A chain with less work in total is neither fetched nor passed on, so that nobody can fill the disk with cheap
   * blocks while this node does not know the real chain yet. Default: 0.
   */
  readonly minimumWork?: bigint;
  /** Whether to take transactions from peers. Default: true. */
  readonly takesTransactions?: boolean;
  /** Whether to talk to peers from the start, or only once `setActive` says so. Default: true. */
  readonly isActive?: boolean;
  /** Whether to dial addresses that were learned from peers (gossip). Default: true. */
  readonly dialsGossipedPeers?: boolean;
  readonly banMs?: number;
  readonly bans?: readonly Ban[];
  readonly onBansChanged?: (bans: readonly Ban[]) => void;
  readonly userAgent?: string;
  readonly clock?: NetClock;
  readonly timing?: Partial<NetworkTiming>;
}

export interface NetworkTiming {
  readonly tickMs: number;
  readonly handshakeMs: number;
  readonly pingEveryMs: number;
  readonly pingAnswerMs: number;
  /** How long after a peer has connected the mempool's earlier transactions are announced to it. */
  readonly mempoolAnnounceDelayMs: number;
  readonly headers: HeaderSyncTiming;
  readonly downloads: DownloadTiming;
}

export const NETWORK_TIMING: NetworkTiming = {
  tickMs: 100,
  handshakeMs: 30_000,
  pingEveryMs: 15_000,
  pingAnswerMs: 60_000,
  mempoolAnnounceDelayMs: 0,
  headers: HEADER_SYNC_TIMING,
  downloads: DOWNLOAD_TIMING,
};

export const NETWORK_DEFAULTS = {
  listens: true,
  encrypts: true,
  maxInbound: 117,
  maxLowWorkHeaders: 200_000,
  maxQueueBytes: 16_000_000,
  maxOutbound: 10,
  permissions: permissionsOf([]),
  isActive: true,
  dialsGossipedPeers: true,
  takesTransactions: true,
  minimumWork: 0n,
  banMs: 24 * 3_600_000,
  userAgent: `/Coracle:${packageVersion("../../package.json", import.meta.url)}/`,
  clock: systemNetClock,
};

/** Version 70016 has `wtxidrelay` and `sendaddrv2`. */
export const PROTOCOL_VERSION = 70016;
/** The first version that answers pings (BIP 31). Chain readers such as electrs still announce 70001. */
export const OLDEST_VERSION = 60001;

export type ResolvedNetworkOptions = NetworkOptions & Required<Pick<NetworkOptions, keyof typeof NETWORK_DEFAULTS>>;
