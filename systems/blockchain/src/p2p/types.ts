/** The peer network's interface for the rest of the node. */
import type { ChainEntry } from "../chain/types.ts";
import type { Ban } from "./bans.ts";
import type { Permission } from "./permissions.ts";
import type { Channel, Protocol } from "./wire/channel.ts";

export interface PeerInfo {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  /** The name that was dialled, such as a pod's; undefined for inbound peers. */
  readonly name: string | undefined;
  /** Address and port of this node's end, if known. */
  readonly local: string | undefined;
  readonly permissions: readonly Permission[];
  readonly isInbound: boolean;
  readonly isManual: boolean;
  readonly kind: ConnectionKind;
  /** Whether the handshake is complete. */
  readonly isReady: boolean;
  readonly version: number;
  readonly services: bigint;
  readonly userAgent: string;
  /** The height that the peer reported at the handshake. */
  readonly startHeight: number;
  /** How far the peer's clock was ahead of ours at the handshake. */
  readonly timeOffsetSeconds: number;
  /** What its clock shows now, going by the handshake. Does not depend on our wall clock. */
  readonly clockSeconds: number;
  readonly relaysTransactions: boolean;
  /** In satoshis per 1000 virtual bytes. */
  readonly feeFilter: number;
  /** In milliseconds since 1970. */
  readonly connectedAt: number;
  readonly lastSentAt: number;
  readonly lastReceivedAt: number;
  /** When the peer last sent a transaction that was new here; 0 if never. */
  readonly lastTransactionAt: number;
  /** When the peer last sent a block that was new here; 0 if never. */
  readonly lastBlockAt: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  /** Bytes by kind of message. */
  readonly sentByType: Readonly<Record<string, number>>;
  readonly receivedByType: Readonly<Record<string, number>>;
  /** Undefined until the first answer. */
  readonly pingMs: number | undefined;
  readonly minPingMs: number | undefined;
  /** How long the answer to the last ping has been due. Undefined if none is. */
  readonly pingWaitMs: number | undefined;
  /** The height of the best header that the peer is known to have. Undefined if nothing is known. */
  readonly bestHeight: number | undefined;
  readonly bestHash: Buffer | undefined;
  /** The height reached by the headers that the peer is sending, while they have less work than our tip. */
  readonly lowWorkHeight: number | undefined;
  /** The heights of the blocks that were requested from the peer and have not arrived. */
  readonly heightsInFlight: readonly number[];
  /** 100 if the peer has broken the rules, else 0. */
  readonly misbehaviour: number;
  /** The peer wants new blocks sent at once as compact blocks (BIP 152's high-bandwidth mode). */
  readonly wantsCompact: boolean;
  /** The peer was asked to send us new blocks in this way. */
  readonly announcesCompact: boolean;
  readonly protocol: Channel["protocol"];
  /** In hexadecimal. Undefined unless the connection is encrypted. */
  readonly sessionId: string | undefined;
}

export interface NetworkTotals {
  readonly bytesSent: number;
  readonly bytesReceived: number;
  /** How many times addresses were discouraged for misbehaviour. */
  readonly peersBanned: number;
  readonly messagesRefused: number;
}

/** The node's connection to the peer network. */
export interface Network {
  /** The port that it listens on. */
  readonly port: number;
  readonly isActive: boolean;
  /** Whether it takes transactions from peers. */
  readonly takesTransactions: boolean;
  /** What this node offers to peers, as bits. */
  readonly services: bigint;
  /** Whether this node is still catching up. A quiet chain without new blocks does not count. */
  readonly isSyncing: boolean;
  peers(): readonly PeerInfo[];
  totals(): NetworkTotals;
  /**
   * Dials the address soon, and again until it is removed. With `once`, dials it only once. `protocol` is v2 by default
   * if this node offers it. A peer that speaks only v1 is dialled again with v1.
   */
  addNode(
    host: string,
    port: number,
    options?: { readonly once?: boolean; readonly protocol?: Protocol | undefined },
  ): void;
  /** Dials the address once, as a peer that does not count as manually added. */
  openConnection(host: string, port: number, kind: ConnectionKind, protocol: Protocol): void;
  removeNode(host: string, port: number): boolean;
  addedNodes(): readonly { readonly host: string; readonly port: number }[];
  knownAddresses(): readonly {
    readonly host: string;
    readonly port: number;
    readonly services: bigint;
    readonly lastSeenAt: number | undefined;
  }[];
  /** Measures now how long each peer takes to answer. */
  ping(): void;
  /** Remembers the address of a possible peer, as if the peer had announced it. Returns false if it is known already. */
  addAddress(host: string, port: number, options: { readonly wasReached: boolean }): boolean;
  /** Sends a message with this payload, whatever it is. Returns false if there is no such peer. */
  sendTo(peer: number, command: string, payload: Buffer): boolean;
  /** Announces a transaction of the mempool again, to peers that may not know it. */
  announce(txid: Buffer): void;
  /** Asks a peer for a block whose header is known. Returns why that is not possible. */
  fetchBlock(entry: ChainEntry, peer: number): string | undefined;
  /** By id, by `host:port` or by host. Returns false if there is no such peer. */
  disconnect(peer: number | string): boolean;
  /** `address` may be a subnet: see `subnetText`. Without a duration, the ban lasts as long as the settings say. */
  ban(address: string, durationMs?: number): void;
  isBanned(address: string): boolean;
  /** Also forgives misbehaviour. Returns false if the address was neither banned nor discouraged. */
  unban(address: string): boolean;
  /** Only manual bans. */
  bans(): readonly Ban[];
  /** Also forgives all misbehaviour. */
  clearBans(): void;
  /** With false, closes all connections and opens no new ones. */
  setActive(active: boolean): void;
  /** Resolves once no connection is left. Idempotent. */
  stop(): Promise<void>;
}

/** The type of an outbound connection. In Bitcoin Core: full-relay, block-relay-only, addr-fetch and feeler. */
export type ConnectionKind = "full" | "blocks" | "addresses" | "feeler";
