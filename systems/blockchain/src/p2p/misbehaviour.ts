/**
 * What happens to misbehaving peers, as in Bitcoin Core 29 (`MaybeDiscourageAndDisconnect`): they are disconnected and
 * their addresses discouraged.
 *
 * A discouraged address may connect again while there is room. It is the first to be disconnected when there is none,
 * and this node does not dial it. This is forgotten after a time and at a restart.
 *
 * It is not a ban, because this node may be the one that is wrong. If its operator invalidated a block, or if it runs
 * an older version, honest peers seem to misbehave. With bans it would cut itself off for good.
 */
import type { Logger } from "@coracle/pod";
import { BoundedMap } from "./bounded.ts";
import type { NetClock } from "./clock.ts";
import type { KnownPeers } from "./net/known-peers.ts";
import type { Peer } from "./peer.ts";

/** A peer that discovery names is dialled again after this time. */
const COOL_DOWN_MS = 60_000;
const MAX_DISCOURAGED = 50_000;
/** The value that `PeerInfo` shows for a peer that misbehaved. */
const MISBEHAVED = 100;

export interface MisbehaviourOptions {
  readonly knownPeers: KnownPeers;
  readonly clock: NetClock;
  readonly logger: Logger;
  readonly discouragedMs: number;
  disconnect(peer: Peer, reason: string): void;
}

export class Misbehaviour {
  readonly #options: MisbehaviourOptions;
  /** From address to the time until which it is discouraged. */
  readonly #discouraged = new BoundedMap<string, number>(MAX_DISCOURAGED);
  #count = 0;

  constructor(options: MisbehaviourOptions) {
    this.#options = options;
  }

  /** How many times addresses were discouraged. */
  get discouragements(): number {
    return this.#count;
  }

  isDiscouraged(host: string): boolean {
    return (this.#discouraged.get(host) ?? 0) > this.#options.clock.now();
  }

  /** Returns false if the address was not discouraged. */
  forgive(host: string): boolean {
    const wasDiscouraged = this.isDiscouraged(host);
    this.#discouraged.delete(host);
    return wasDiscouraged;
  }

  forgiveAll(): void {
    this.#discouraged.clear();
  }

  punish(peer: Peer, reason: string): void {
    const { logger, disconnect } = this.#options;
    if (peer.isClosed) return;
    peer.misbehaviour = MISBEHAVED;
    logger.warn("peer misbehaves", { peer: peer.address, id: peer.id, reason, kept: peer.isTrusted });
    if (peer.isTrusted) return;
    this.#discourage(peer);
    disconnect(peer, reason);
  }

  #discourage({ target, transport }: Peer): void {
    const { knownPeers, clock, discouragedMs } = this.#options;
    if (target && knownPeers.isNamed(target.host, target.port)) {
      knownPeers.postpone(target.host, target.port, clock.now() + COOL_DOWN_MS);
    } else if (!isLoopback(transport.host)) {
      this.#discouraged.set(transport.host, clock.now() + discouragedMs);
      this.#count++;
    }
  }
}

/** All nodes on this machine share the loopback address, so it is never discouraged. */
export const isLoopback = (host: string): boolean => /^(::ffff:)?127\./.test(host) || host === "::1";
