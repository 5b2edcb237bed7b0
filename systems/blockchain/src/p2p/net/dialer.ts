/** Dials known peers to keep the wanted number of outbound connections. */
import type { Logger } from "@coracle/pod";
import { messageOf } from "../../errors.ts";
import type { NetClock } from "../clock.ts";
import type { ConnectionKind } from "../types.ts";
import type { Protocol } from "../wire/channel.ts";
import { type AddressSource, addressKey, type KnownPeers } from "./known-peers.ts";
import type { Transport, TransportFactory } from "./transport.ts";

/** How long to postpone an address that is already connected, banned or discouraged. */
const RECHECK_MS = 3000;
/**
 * How often to dial one extra peer while all outbound slots are taken. All current peers may be on the same side of a
 * former partition, or may have stopped at an old block. Without trying others, this node would never hear of a better
 * chain.
 */
const EXTRA_PEER_INTERVAL_MS = 120_000;

export interface Target {
  readonly host: string;
  readonly port: number;
}

export interface DialerOptions {
  readonly transports: TransportFactory;
  readonly knownPeers: KnownPeers;
  readonly clock: NetClock;
  readonly logger: Logger;
  readonly maxOutbound: number;
  /** Whether to dial addresses that were learned from peers (gossip). */
  readonly dialsGossipedPeers: boolean;
  /** What peers are dialled with, unless another protocol was chosen manually. */
  readonly protocol: Protocol;
  /** The number of outbound connections, without those being dialled. */
  outbound(): number;
  /** Whether the node that listens at this address is already connected. `host` must be numeric. */
  isConnected(host: string, port: number): boolean;
  /** `host` must be numeric. */
  isBannedOrDiscouraged(host: string, source: AddressSource): boolean;
  connected(transport: Transport, target: Target, isManual: boolean, protocol: Protocol, kind: ConnectionKind): void;
}

type DialTarget = Target & {
  readonly source: AddressSource;
  readonly protocol: Protocol | undefined;
  readonly kind?: ConnectionKind;
};

export class Dialer {
  readonly #options: DialerOptions;
  readonly #dialling = new Set<string>();
  readonly #running = new Set<Promise<void>>();
  #stopping = new AbortController();
  /** When the outbound slots last became full, or when the last extra peer was found. */
  #slotsFullSinceMs = Number.POSITIVE_INFINITY;

  constructor(options: DialerOptions) {
    this.#options = options;
  }

  /** Dials the addresses that are due, as long as slots are free. Manual ones need none. */
  tick(): void {
    const { knownPeers, clock, isConnected, dialsGossipedPeers } = this.#options;
    const isTaken = (key: string): boolean => this.#dialling.has(key);
    for (const entry of knownPeers.due(clock.now(), this.#freeSlots(clock.now()), isTaken)) {
      if (entry.source === "gossip" && !dialsGossipedPeers) continue;
      // Postpone connected addresses: otherwise every tick would look up all their names in the DNS.
      if (isConnected(entry.host, entry.port)) knownPeers.postpone(entry.host, entry.port, clock.now() + RECHECK_MS);
      else this.#start(entry);
    }
  }

  /** How many addresses may be dialled now. */
  #freeSlots(nowMs: number): number {
    const { maxOutbound, outbound } = this.#options;
    const free = maxOutbound - outbound();
    if (free > 0) this.#slotsFullSinceMs = Number.POSITIVE_INFINITY;
    else if (free < 0 || this.#slotsFullSinceMs === Number.POSITIVE_INFINITY) this.#slotsFullSinceMs = nowMs;
    const isExtraDue = maxOutbound > 0 && free === 0 && nowMs - this.#slotsFullSinceMs >= EXTRA_PEER_INTERVAL_MS;
    return (isExtraDue ? 1 : free) - this.#dialling.size;
  }

  /** Tries once, even if all slots are taken. */
  dialOnce(host: string, port: number, protocol?: Protocol): void {
    this.#start({ host, port, source: "manual", protocol });
  }

  /** As `dialOnce`, but the peer does not count as manually added. */
  dialFor(host: string, port: number, kind: ConnectionKind, protocol: Protocol): void {
    this.#start({ host, port, source: "named", protocol, kind });
  }

  /** Dials a peer that did not answer to v2 once more, with v1. */
  retryWithV1({ host, port }: Target, isManual: boolean): void {
    const { knownPeers, logger } = this.#options;
    logger.debug("no answer to v2, so v1 is tried", { peer: addressKey(host, port) });
    const source = knownPeers.isNamed(host, port) ? "named" : "gossip";
    this.#start({ host, port, source: isManual ? "manual" : source, protocol: "v1" });
  }

  /** Ends the current attempts. New ones can be started afterwards. */
  async abort(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#running);
    this.#stopping = new AbortController();
  }

  #start(dialled: DialTarget): void {
    const key = addressKey(dialled.host, dialled.port);
    this.#dialling.add(key);
    const run = this.#dial(dialled).finally(() => {
      this.#dialling.delete(key);
      this.#running.delete(run);
    });
    this.#running.add(run);
  }

  /** Never rejects. */
  async #dial({ host, port, source, protocol = this.#options.protocol, kind = "full" }: DialTarget): Promise<void> {
    const { transports, knownPeers, clock, logger, isConnected, isBannedOrDiscouraged, connected } = this.#options;
    const { signal } = this.#stopping;
    try {
      const address = await transports.resolve(host);
      if (isConnected(address, port) || isBannedOrDiscouraged(address, source))
        return knownPeers.postpone(host, port, clock.now() + RECHECK_MS);
      const transport = await transports.dial(address, port, signal);
      if (signal.aborted) return transport.close();
      // Count this as a failure until the handshake succeeds, so that the delay grows if it does not.
      knownPeers.failed(host, port, clock.now());
      connected(transport, { host, port }, source === "manual", protocol, kind);
    } catch (error) {
      knownPeers.failed(host, port, clock.now());
      if (!signal.aborted) logger.debug("peer not reached", { peer: addressKey(host, port), reason: messageOf(error) });
    }
  }
}
