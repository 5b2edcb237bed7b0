/** One connection: what is known about the peer, and how to send it messages. */

import type { ChainEntry } from "../chain/types.ts";
import { BoundedSet } from "./bounded.ts";
import type { NetClock } from "./clock.ts";
import type { Reconstruction } from "./compact/compact-block.ts";
import { MessageCounts } from "./message-counts.ts";
import { addressKey } from "./net/known-peers.ts";
import type { Transport } from "./net/transport.ts";
import type { Permissions } from "./permissions.ts";
import type { ConnectionKind, PeerInfo } from "./types.ts";
import { EncryptedChannel } from "./v2/encrypted-channel.ts";
import { InboundChannel } from "./v2/inbound-channel.ts";
import { type Channel, type ChannelOptions, PlainChannel, type Protocol } from "./wire/channel.ts";
import { encodePayload } from "./wire/messages.ts";
import type { Command, InventoryItem, Message, VersionBody } from "./wire/types.ts";

const KNOWN_INVENTORY = 50_000;
const COMPACT_REMEMBERED = 100;
/** The protocol version that introduced each of these messages. Older peers are not sent them. */
const MIN_PROTOCOL_VERSION: { readonly [C in Command]?: number } = {
  sendheaders: 70012,
  feefilter: 70013,
  sendcmpct: 70014,
};

export interface PeerOptions {
  readonly id: number;
  readonly transport: Transport;
  /** The address that was dialled. Undefined for inbound peers. */
  readonly target: { readonly host: string; readonly port: number } | undefined;
  readonly isManual: boolean;
  readonly kind: ConnectionKind;
  readonly permissions: Permissions;
  /** With v2, an inbound peer may still speak v1. */
  readonly protocol: Protocol;
  readonly magic: Buffer;
  readonly clock: NetClock;
  readonly onSent: (bytes: number) => void;
  /** See `NetworkOptions`. */
  readonly maxQueueBytes: number;
}

export class Peer {
  readonly id: number;
  readonly transport: Transport;
  readonly target: PeerOptions["target"];
  readonly isManual: boolean;
  readonly kind: ConnectionKind;
  readonly permissions: Permissions;
  readonly channel: Channel;
  readonly connectedMs: number;
  readonly #clock: NetClock;
  readonly #onSent: (bytes: number) => void;
  readonly #connectedAt: number;
  readonly #maxQueueBytes: number;

  version: VersionBody | undefined;
  /** How far the peer's clock was ahead of ours at the handshake. */
  timeOffsetSeconds = 0;
  hasVerack = false;
  isClosed = false;
  wantsWtxids = false;
  wantsAddrV2 = false;
  wantsHeaders = false;
  /** The peer can send compact blocks (BIP 152, version 2). */
  servesCompact = false;
  /** The peer wants new blocks announced as compact blocks. */
  wantsCompact = false;
  /** Since when the peer has been asked to announce new blocks as compact blocks. Undefined if it has not. */
  announcesCompactSinceMs: number | undefined;
  /** A compact block for which some transactions were requested. One at a time. */
  rebuilding: { readonly entry: ChainEntry; readonly reconstruction: Reconstruction } | undefined;
  /** The compact block from this peer whose transactions are being looked for in the mempool. */
  matchingCompactBlock: ChainEntry | undefined;
  /** Keys of the blocks for which a compact block from this peer was tried. Each is tried only once. */
  readonly compactTried = new BoundedSet<string>(COMPACT_REMEMBERED);
  hasSentAddresses = false;
  feeFilter = 0;
  sentFeeFilter: { readonly feeRate: bigint; readonly atMs: number } | undefined;
  misbehaviour = 0;
  /** Whether the transactions that were in the mempool when it connected have been announced to it. */
  isMempoolAnnounced = false;
  /** How many headers and blocks in a row connected to no known header. */
  unconnectingHeaders = 0;
  /** When it was asked for the missing headers before a compact block. -Infinity once headers have come. */
  askedBeforeCompactAt = Number.NEGATIVE_INFINITY;
  /** How many new headers it has sent since the last one with as much work as our tip. */
  lowWorkHeaders = 0;
  /** The height reached by the headers that this peer is sending, while they have less work than our tip. */
  lowWorkHeight: number | undefined;
  /** When it last delivered a new block; 0 if never. */
  lastBlockMs = 0;
  /** When it last delivered a new transaction; 0 if never. */
  lastTransactionMs = 0;
  /** The header with the most work that the peer is known to have. */
  best: ChainEntry | undefined;
  /** Whether it was asked again from our tip on, after it had nothing after our best header. */
  wasAskedFromTip = false;
  /** The last header that was announced to the peer. */
  bestHeaderSent: ChainEntry | undefined;
  /** The last block of a full `getblocks` answer. When the peer fetches it, we announce our tip to continue. */
  continueAt: string | undefined;
  /** How many blocks from this peer have arrived and are being checked. */
  blocksProcessing = 0;
  /** Resolves when the last of them is checked. The chain checks them in their order. */
  lastBlockCheck: Promise<void> | undefined;
  ping: { readonly nonce: bigint; readonly sinceMs: number } | undefined;
  lastPingMs = 0;
  pingMs: number | undefined;
  minPingMs: number | undefined;
  bytesReceived = 0;
  /** The value of `bytesReceived` when the peer was last found to be sending. */
  bytesAtLastCheck = 0;
  lastReceivedAt = 0;
  #bytesSent = 0;
  #lastSentAt = 0;
  readonly sentByType = new MessageCounts();
  readonly receivedByType = new MessageCounts();
  readonly knownInventory = new BoundedSet<string>(KNOWN_INVENTORY);
  /** Transactions to announce with the next batch. */
  readonly outbox = new Map<string, InventoryItem>();

  constructor(options: PeerOptions) {
    this.id = options.id;
    this.transport = options.transport;
    this.target = options.target;
    this.isManual = options.isManual;
    this.kind = options.kind;
    this.permissions = options.permissions;
    this.#clock = options.clock;
    this.#onSent = options.onSent;
    this.#maxQueueBytes = options.maxQueueBytes;
    this.connectedMs = options.clock.now();
    this.#connectedAt = options.clock.wall();
    this.channel = openChannel(options, (bytes) => this.#write(bytes));
  }

  get bytesSent(): number {
    return this.#bytesSent;
  }

  /** Whether the operator chose this peer, so that misbehaviour never disconnects it. */
  get isTrusted(): boolean {
    return this.isManual || this.permissions.has("noban");
  }

  get isReady(): boolean {
    return this.version !== undefined && this.hasVerack && !this.isClosed;
  }

  get isInbound(): boolean {
    return this.transport.isInbound;
  }

  get host(): string {
    return this.transport.host;
  }

  /** For logs. */
  get address(): string {
    return `${this.target?.host ?? this.transport.host}:${this.target?.port ?? this.transport.port}`;
  }

  /** Drops the message if the peer's protocol version is too old for it. */
  send(message: Message): void {
    if ((this.version?.version ?? 0) >= (MIN_PROTOCOL_VERSION[message.command] ?? 0))
      this.sendRaw(message.command, encodePayload(message));
  }

  /** Sends a payload that is already encoded, such as a stored block. */
  sendRaw(command: string, payload: Buffer): void {
    if (!this.isClosed) this.sentByType.add(command, this.channel.send(command, payload));
  }

  #write(bytes: Buffer): void {
    if (this.isClosed) return;
    if (this.transport.queuedBytes > this.#maxQueueBytes) {
      this.transport.close();
      return;
    }
    this.#bytesSent += bytes.length;
    this.#lastSentAt = this.#clock.wall();
    this.#onSent(bytes.length);
    this.transport.write(bytes);
  }

  /** The peer has this header, and so all its ancestors. Of two with the same work, the later one counts. */
  learnBest(entry: ChainEntry): void {
    if (this.best === undefined || this.best.isInvalid || entry.work >= this.best.work) this.best = entry;
  }

  /** The peer does not have this block, although it announced it. So it has no descendants of it either. */
  lacks(entry: ChainEntry, ancestor: (of: ChainEntry, height: number) => ChainEntry | undefined): void {
    if (this.best && ancestor(this.best, entry.height) === entry) this.best = entry.parent;
  }

  /** Drops headers that the chain has forgotten. They would keep all their ancestors in memory. */
  forget(isGone: (entry: ChainEntry) => boolean): void {
    if (this.best && isGone(this.best)) this.best = undefined;
    if (this.bestHeaderSent && isGone(this.bestHeaderSent)) this.bestHeaderSent = undefined;
    if (this.rebuilding && isGone(this.rebuilding.entry)) this.rebuilding = undefined;
  }

  /** Whether an id, an address or a host names this peer. */
  matches(which: number | string): boolean {
    const { host, port } = this.transport;
    return [this.id, this.address, host, addressKey(host, port)].includes(which);
  }

  #wallTime(atMs: number): number {
    return atMs === 0 ? 0 : this.#clock.wall() - (this.#clock.now() - atMs);
  }

  info(heightsInFlight: readonly number[]): PeerInfo {
    const { version } = this;
    return {
      id: this.id,
      host: this.transport.host,
      port: this.target?.port ?? this.transport.port,
      name: this.target?.host,
      local: this.transport.local,
      permissions: [...this.permissions],
      isInbound: this.isInbound,
      isManual: this.isManual,
      kind: this.kind,
      isReady: this.isReady,
      version: version?.version ?? 0,
      services: version?.services ?? 0n,
      userAgent: version?.userAgent ?? "",
      startHeight: version?.height ?? -1,
      timeOffsetSeconds: this.timeOffsetSeconds,
      clockSeconds: (this.version?.time ?? 0) + (this.#clock.now() - this.connectedMs) / 1000,
      relaysTransactions: (version?.relay ?? false) && this.kind !== "blocks",
      feeFilter: this.feeFilter,
      connectedAt: this.#connectedAt,
      lastSentAt: this.#lastSentAt,
      lastReceivedAt: this.lastReceivedAt,
      lastTransactionAt: this.#wallTime(this.lastTransactionMs),
      lastBlockAt: this.#wallTime(this.lastBlockMs),
      bytesSent: this.#bytesSent,
      bytesReceived: this.bytesReceived,
      sentByType: this.sentByType.all(),
      receivedByType: this.receivedByType.all(),
      pingMs: this.pingMs,
      minPingMs: this.minPingMs,
      pingWaitMs: this.ping && this.#clock.now() - this.ping.sinceMs,
      bestHeight: this.best?.height,
      bestHash: this.best?.hash,
      lowWorkHeight: this.lowWorkHeight,
      heightsInFlight,
      misbehaviour: this.misbehaviour,
      wantsCompact: this.wantsCompact,
      announcesCompact: this.announcesCompactSinceMs !== undefined,
      protocol: this.channel.protocol,
      sessionId: this.channel.sessionId?.toString("hex"),
    };
  }
}

function openChannel({ protocol, transport, magic }: PeerOptions, write: ChannelOptions["write"]): Channel {
  if (protocol === "v1") return new PlainChannel({ magic, write });
  return transport.isInbound
    ? new InboundChannel({ magic, write })
    : new EncryptedChannel({ magic, write, isInitiator: true });
}
