/** The options of an endpoint, and its limits. */
import type { Duplex } from "node:stream";

/** PEM files for mutual TLS. They are read for each connection, so renewed certificates need no restart. */
export interface WireTls {
  readonly certFile: string;
  readonly keyFile: string;
  /** Any certificate of this CA may connect. Its names are not checked, because pods' addresses change. */
  readonly caFile: string;
}

/**
 * Secrets that the peers share, so that only members can connect. In the handshake, each side proves by HMAC that it
 * knows one. The secrets themselves are never sent, and messages cost no more because of them.
 *
 * This protects against anyone who can connect to a member or be connected to. With TLS, which is the default, it also
 * protects against anyone on the path between two members. Members trust each other: anyone who knows the secret can
 * take any id.
 */
export interface WireProof {
  /**
   * Returns all secrets that are valid now; called for each connection. Proof of any one of them is enough, so a new
   * secret can be used beside the old one until every member has it. If this throws, no connection is made.
   */
  readonly secrets: () => readonly string[];
  /**
   * If this returns false, peers without proof are let in, too. Use that while upgrading members that don't know the
   * secret yet. When it turns true, those without proof are disconnected. Default: true.
   */
  readonly isRequired?: (() => boolean) | undefined;
  /**
   * Called for each connection that this side made to a peer, with whether both sides proved themselves. Incoming
   * connections are not reported, because a stranger may use a member's name.
   */
  readonly dialled?: ((peer: string, isProven: boolean) => void) | undefined;
}

/**
 * A key of each peer's own; its id is derived from the key. In the handshake, each side signs what both have sent. So
 * nobody can take another's id, and with TLS nobody can be between two peers. Always required.
 */
export interface WireIdentity {
  sign(transcript: Uint8Array): Uint8Array;
  /** Whether the peer with this id signed `transcript`. `signature` may have any length and content. */
  isSignedBy(peer: string, transcript: Uint8Array, signature: Uint8Array): boolean;
}

/**
 * Lets peers tell a busy process from a dead one. While the event loop is later than `WireEndpoint.expectTurn`
 * announced, a worker thread tells the peers so. Those that have this option too keep their connections open.
 */
export interface WireBusy {
  /** The loop counts as busy once it is this late, and peers are told this often. */
  readonly everyMs: number;
  /** A loop that is later than this hangs, and the signal stops. */
  readonly maxMs: number;
  /** Needed with `WireOptions.connect`, because another thread can't call that function. */
  readonly connect?: WireConnectModule | undefined;
}

/** A module whose export `connect` is like `WireOptions.connect`, and gets a copy of `data` as its third argument. */
export interface WireConnectModule {
  readonly url: string;
  readonly data?: unknown;
}

export interface WireLimits {
  /** Longest frame that may be sent or received; default 32 MiB. A longer one closes the connection. */
  readonly maxFrameBytes: number;
  /**
   * Bytes that may wait in one connection's socket; default 64 MiB. With more, `send` refuses, and a peer that still
   * sends requests is disconnected.
   */
  readonly maxBufferedBytes: number;
  /** How many requests may wait for an answer, per connection and direction; default 1024. */
  readonly maxRequests: number;
  /** How many streams may be open, per connection and direction; default 16. */
  readonly maxStreams: number;
  /**
   * How many bytes of one stream may be in flight before its sender waits; default 1 MiB. This limits how much of a
   * snapshot can delay a heartbeat.
   */
  readonly streamWindowBytes: number;
  /** How many accepted connections there may be; default 256. */
  readonly maxConnections: number;
  /** How many accepted connections may be in the handshake; default 64. With more, the oldest is closed. */
  readonly maxHandshakes: number;
  /** Time to connect and shake hands; default 3 s. */
  readonly handshakeMs: number;
  /** A connection that is silent for this long counts as dead; default 6 s. A ping is sent every third of it. */
  readonly idleMs: number;
  /** First and longest pause between attempts to connect, jittered; defaults 50 ms and 2 s. */
  readonly retryMinMs: number;
  readonly retryMaxMs: number;
}

export const DEFAULT_LIMITS: WireLimits = {
  maxFrameBytes: 32 << 20,
  maxBufferedBytes: 64 << 20,
  maxRequests: 1024,
  maxStreams: 16,
  streamWindowBytes: 1 << 20,
  maxConnections: 256,
  maxHandshakes: 64,
  handshakeMs: 3000,
  idleMs: 6000,
  retryMinMs: 50,
  retryMaxMs: 2000,
};

/** Handlers for what arrives from peers. Only `request` and `stream` may throw; their errors are sent to the peer. */
export interface WireHandlers {
  /** Takes a one-way message; in order per connection. The bytes may be kept. */
  message?(from: string, payload: Buffer): void;
  /** Answers a request. `signal` aborts if the caller gives up or the connection ends. */
  request?(from: string, method: string, payload: Buffer, signal: AbortSignal): Promise<Uint8Array>;
  /** Takes a stream. The sender's promise settles like the one returned here. Reading slowly slows the sender down. */
  stream?(from: string, header: Buffer, chunks: AsyncIterable<Buffer>, signal: AbortSignal): Promise<void>;
  /** Called for each new connection to this peer. Messages sent over an older one may be lost. */
  up?(peer: string): void;
  /** The last connection to this peer ended, or an attempt to make one failed. */
  down?(peer: string, reason: Error): void;
  /** The peer's process runs, but its event loop is blocked; see `WireBusy`. Called again and again while that lasts. */
  busy?(peer: string): void;
  /** The thread that tells peers when this process is busy has failed. They then take a busy process for a dead one. */
  busyFailed?(error: Error): void;
  /** Called, for the log, when an incoming connection was refused. At most once a minute, whatever strangers do. */
  refused?(address: string | undefined, reason: Error): void;
}

export interface WireOptions {
  /** Name and version of the application's protocol, such as `lease-log/1`. Both sides must have the same. */
  readonly protocol: string;
  /** Name of the cluster. Both sides must have the same. */
  readonly cluster: string;
  /** This endpoint's own id, which is sent to peers; 1 to 253 characters. */
  readonly id: string;
  /** Default true. If false, connections come only through `WireEndpoint.accept`, as from a shared listener. */
  readonly listen?: boolean | undefined;
  /** Where to listen. */
  readonly host?: string | undefined;
  /** 0 picks a free port; see `WireEndpoint.port`. */
  readonly port?: number | undefined;
  /**
   * Makes the connection to a peer, up to where the handshake begins. Default: TCP, or TLS if `tls` is given. Must
   * settle soon after `signal` aborts.
   */
  readonly connect?: ((peer: WirePeer, signal: AbortSignal) => Promise<Duplex>) | undefined;
  /**
   * With files, only peers with a certificate of the same CA can connect. False turns encryption off. Default: if
   * `proof` is given, TLS that needs no files, except with members of earlier versions, which don't support it.
   */
  readonly tls?: WireTls | false | undefined;
  readonly proof?: WireProof | WireIdentity | undefined;
  /** Not together with a `WireIdentity`. Default: peers are not told. */
  readonly busy?: WireBusy | undefined;
  readonly handlers: WireHandlers;
  readonly limits?: Partial<WireLimits> | undefined;
  /**
   * When written data is sent: right after the callback that wrote it (`callback`, the default), or at the end of the
   * event loop's turn (`turn`). Under load, `turn` needs fewer writes, and wakes the peer less often.
   */
  readonly flush?: "callback" | "turn" | undefined;
  /** Returns a random number x, 0 <= x < 1; used for jitter. */
  readonly random?: (() => number) | undefined;
}

/** Whether this side supports TLS with self-signed certificates (`channel.ts`). */
export const speaksTls = ({ tls, proof }: Pick<WireOptions, "tls" | "proof">): boolean =>
  proof !== undefined && tls === undefined;

export interface WirePeer {
  readonly id: string;
  /** Host name or address. It is resolved for each attempt to connect. */
  readonly host: string;
  readonly port: number;
}
