/**
 * Decides which peer to ask for which block. Pure.
 *
 * The next missing blocks are spread over all peers that have them, a few per peer, so that the slowest does not
 * determine the speed.
 *
 * A peer is late when it has delivered none of its requested blocks for a while. They are then requested from others.
 * The time counts from its last delivery, since peers send blocks one after the other, and only while blocks are
 * requested from it. So nobody is late at the tip.
 *
 * If other peers are idle because only those blocks are left to fetch, the peer loses them sooner. As in Bitcoin Core,
 * this shorter time doubles each time it has run out, since our own connection may be the slow one. It shrinks again as
 * blocks arrive.
 */
export interface DownloadTiming {
  readonly perPeer: number;
  readonly stallMs: number;
  /** The shortest time after which idle peers are asked for blocks that were requested from another. */
  readonly contestedMs?: number;
  /** How many times a peer may be late before it is disconnected. */
  readonly maxDelays: number;
}

export const DOWNLOAD_TIMING: DownloadTiming = { perPeer: 16, stallMs: 15_000, contestedMs: 5_000, maxDelays: 2 };

const MAX_CONTESTED_MS = 64_000;

/** How far beyond the tip blocks are requested. Blocks that arrive before a missing one are kept on disk. */
export const DOWNLOAD_WINDOW = 1024;

export interface WantedBlock {
  /** The block's hash as a key. */
  readonly key: string;
  readonly height: number;
}

export interface BlockSource {
  readonly peer: number;
  has(wanted: WantedBlock): boolean;
}

interface BlocksInFlight {
  readonly keys: Set<string>;
  /** When blocks were first requested from the peer, after it had none left to deliver. */
  askedMs: number;
  /** When the peer last delivered a block or was excused. */
  sinceMs: number;
  strikes: number;
}

export interface StalledPeer {
  readonly peer: number;
  readonly keys: readonly string[];
  /** Whether the peer has been late too often. */
  readonly shouldDisconnect: boolean;
}

export class BlockDownloads {
  readonly #timing: DownloadTiming;
  readonly #peerOf = new Map<string, number>();
  readonly #inFlightByPeer = new Map<number, BlocksInFlight>();
  readonly #shortestMs: number;
  #contestedMs: number;
  #receivedMs = Number.NEGATIVE_INFINITY;

  constructor(timing: DownloadTiming = DOWNLOAD_TIMING) {
    this.#timing = timing;
    this.#shortestMs = timing.contestedMs ?? timing.stallMs;
    this.#contestedMs = this.#shortestMs;
  }

  get inFlight(): number {
    return this.#peerOf.size;
  }

  isRequested(key: string): boolean {
    return this.#peerOf.has(key);
  }

  isRequestedFrom(key: string, peer: number): boolean {
    return this.#peerOf.get(key) === peer;
  }

  /** Whether so few blocks are requested from the peer that it should get more. */
  hasFreeSlots(peer: number): boolean {
    return (this.#inFlightByPeer.get(peer)?.keys.size ?? 0) <= this.#timing.perPeer / 2;
  }

  inFlightOf(peer: number): readonly string[] {
    return [...(this.#inFlightByPeer.get(peer)?.keys ?? [])];
  }

  /**
   * Returns which blocks to request from which peer, and counts them as requested. Each block goes to the source with
   * the fewest requested blocks.
   */
  plan(
    wanted: readonly WantedBlock[],
    sources: readonly BlockSource[],
    nowMs: number,
  ): ReadonlyMap<number, readonly WantedBlock[]> {
    const plan = new Map<number, WantedBlock[]>();
    if (sources.length === 0) return plan;
    for (const block of wanted) {
      if (this.#peerOf.has(block.key)) continue;
      const source = this.#leastBusy(sources, block);
      if (source === undefined) continue;
      this.#ask(source.peer, block.key, nowMs);
      const blocks = plan.get(source.peer);
      if (blocks) blocks.push(block);
      else plan.set(source.peer, [block]);
    }
    return plan;
  }

  /**
   * The peer will deliver the block in another way than by `plan`. Returns false if the block was already requested
   * from another peer.
   */
  claim(key: string, peer: number, nowMs: number): boolean {
    if (!this.#peerOf.has(key)) this.#ask(peer, key, nowMs);
    return this.#peerOf.get(key) === peer;
  }

  /** Moves a block to a peer that was chosen by hand. */
  assign(key: string, peer: number, nowMs: number): void {
    this.#inFlightByPeer.get(this.#peerOf.get(key) ?? -1)?.keys.delete(key);
    this.#ask(peer, key, nowMs);
  }

  /** A block arrived, requested or not. */
  received(key: string, peer: number, nowMs: number): void {
    const owner = this.#peerOf.get(key);
    this.#receivedMs = nowMs;
    this.#contestedMs = Math.max(this.#shortestMs, 0.85 * this.#contestedMs);
    this.#peerOf.delete(key);
    if (owner !== undefined) this.#inFlightByPeer.get(owner)?.keys.delete(key);
    const requested = this.#inFlightByPeer.get(peer);
    if (requested === undefined || owner !== peer) return;
    requested.sinceMs = nowMs;
    requested.strikes = 0;
  }

  /** The peer says that it does not have the block. */
  refused(key: string, peer: number): void {
    if (this.#peerOf.get(key) !== peer) return;
    this.#peerOf.delete(key);
    this.#inFlightByPeer.get(peer)?.keys.delete(key);
  }

  remove(peer: number): void {
    for (const key of this.#inFlightByPeer.get(peer)?.keys ?? []) this.#peerOf.delete(key);
    this.#inFlightByPeer.delete(peer);
  }

  /** Returns the peers that are late. Their blocks may now be requested from others. */
  late(nowMs: number): readonly StalledPeer[] {
    const late: StalledPeer[] = [];
    for (const [peer, requested] of this.#inFlightByPeer) {
      if (requested.keys.size === 0 || nowMs - requested.sinceMs < this.#timing.stallMs) continue;
      requested.strikes++;
      late.push({ peer, keys: [...requested.keys], shouldDisconnect: requested.strikes >= this.#timing.maxDelays });
      this.#release(requested);
    }
    return late;
  }

  /**
   * Call this when idle peers could deliver a block that was requested from another. Returns whether to ask them now.
   * If so, all blocks requested from that other peer are free again.
   */
  releaseStalled(key: string, nowMs: number): boolean {
    const requested = this.#inFlightByPeer.get(this.#peerOf.get(key) ?? -1);
    if (requested === undefined || nowMs - Math.max(requested.askedMs, this.#receivedMs) < this.#contestedMs)
      return false;
    this.#contestedMs = Math.min(MAX_CONTESTED_MS, 2 * this.#contestedMs);
    this.#release(requested);
    requested.strikes = Math.max(1, requested.strikes);
    return true;
  }

  /** The peer is late through no fault of its own. */
  extendTimeout(peer: number, nowMs: number): void {
    const requested = this.#inFlightByPeer.get(peer);
    if (requested) requested.sinceMs = nowMs;
  }

  /** The clock jumped or this process was suspended, so nobody is late. */
  resetTimeouts(nowMs: number): void {
    this.#receivedMs = nowMs;
    for (const requested of this.#inFlightByPeer.values()) requested.sinceMs = nowMs;
  }

  #release(requested: BlocksInFlight): void {
    for (const key of requested.keys) this.#peerOf.delete(key);
    requested.keys.clear();
  }

  #leastBusy(sources: readonly BlockSource[], block: WantedBlock): BlockSource | undefined {
    let best: BlockSource | undefined;
    let min = this.#timing.perPeer;
    for (const source of sources) {
      const owed = this.#inFlightByPeer.get(source.peer)?.keys.size ?? 0;
      const strikes = this.#inFlightByPeer.get(source.peer)?.strikes ?? 0;
      // A peer that was late gets a block only if no other has room.
      const load = strikes > 0 ? Math.max(owed, this.#timing.perPeer - 1) : owed;
      if (load >= min || owed >= this.#timing.perPeer || !source.has(block)) continue;
      best = source;
      min = load;
    }
    return best;
  }

  #ask(peer: number, key: string, nowMs: number): void {
    this.#peerOf.set(key, peer);
    const requested = this.#inFlightByPeer.get(peer) ?? {
      keys: new Set<string>(),
      askedMs: nowMs,
      sinceMs: nowMs,
      strikes: 0,
    };
    if (requested.keys.size === 0) requested.askedMs = requested.sinceMs = nowMs;
    requested.keys.add(key);
    this.#inFlightByPeer.set(peer, requested);
  }
}
