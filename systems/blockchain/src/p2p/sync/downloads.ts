/**
 * Decides which peer to ask for which block. Pure.
 *
 * The next missing blocks are spread over all peers that have them, a few per peer, so that the slowest does not
 * determine the speed. If only one peer has them and its blocks are small, it is asked for more at once: round trips
 * would take most of the time, and it keeps no other peer waiting.
 *
 * A peer has stalled when it has delivered none of its requested blocks for a while. Others are then asked for them.
 * The time counts from its last delivery, since peers send blocks one after the other, and only while blocks are
 * requested from it. So nobody stalls at the tip.
 *
 * A block is "contested" if other peers are idle and could deliver it. The peer then loses its blocks sooner. As in
 * Bitcoin Core, this shorter timeout doubles whenever it expires, since our own connection may be the slow one. It
 * shrinks again as blocks arrive.
 */
export interface DownloadTiming {
  readonly perPeer: number;
  readonly stallMs: number;
  /** The shortest time after which idle peers are asked for blocks that were requested from another. */
  readonly contestedMs?: number;
  /** How many times a peer may stall before it is disconnected. */
  readonly maxDelays: number;
}

export const DOWNLOAD_TIMING: DownloadTiming = { perPeer: 16, stallMs: 15_000, contestedMs: 5_000, maxDelays: 2 };

const MAX_CONTESTED_MS = 64_000;

/** A sole source is asked for this many times `perPeer`, once as many of its blocks in a row were small. */
const SMALL_BLOCKS_FACTOR = 4;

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
  firstRequestMs: number;
  /** When the peer last delivered a block or its timeout was extended. */
  lastProgressMs: number;
  stallCount: number;
  /** How many of its latest blocks were small. */
  smallCount: number;
}

export interface StalledPeer {
  readonly peer: number;
  readonly keys: readonly string[];
  /** Whether the peer has stalled too often. */
  readonly shouldDisconnect: boolean;
}

export class BlockDownloads {
  readonly #timing: DownloadTiming;
  readonly #peerByBlock = new Map<string, number>();
  readonly #inFlightByPeer = new Map<number, BlocksInFlight>();
  readonly #minContestedMs: number;
  #contestedMs: number;
  #lastBlockMs = Number.NEGATIVE_INFINITY;

  constructor(timing: DownloadTiming = DOWNLOAD_TIMING) {
    this.#timing = timing;
    this.#minContestedMs = timing.contestedMs ?? timing.stallMs;
    this.#contestedMs = this.#minContestedMs;
  }

  get inFlight(): number {
    return this.#peerByBlock.size;
  }

  isRequested(key: string): boolean {
    return this.#peerByBlock.has(key);
  }

  isRequestedFrom(key: string, peer: number): boolean {
    return this.#peerByBlock.get(key) === peer;
  }

  /** Whether so few blocks are requested from one of the sources that it should get more. */
  hasFreeSlots(sources: readonly number[]): boolean {
    return sources.some((peer) => this.#inFlightCount(peer) <= this.#slotsOf(peer, sources.length) / 2);
  }

  /** How many more blocks the sources may be asked for. */
  roomOf(sources: readonly number[]): number {
    const freeSlots = (peer: number) => Math.max(0, this.#slotsOf(peer, sources.length) - this.#inFlightCount(peer));
    return sources.reduce((sum, peer) => sum + freeSlots(peer), 0);
  }

  inFlightOf(peer: number): readonly string[] {
    return [...(this.#inFlightByPeer.get(peer)?.keys ?? [])];
  }

  /** Assigns each wanted block to the source with the fewest blocks in flight, and marks it as requested. */
  plan(
    wanted: readonly WantedBlock[],
    sources: readonly BlockSource[],
    nowMs: number,
  ): ReadonlyMap<number, readonly WantedBlock[]> {
    const plan = new Map<number, WantedBlock[]>();
    if (sources.length === 0) return plan;
    for (const block of wanted) {
      if (this.#peerByBlock.has(block.key)) continue;
      const source = this.#leastBusy(sources, block);
      if (source === undefined) continue;
      this.#markInFlight(source.peer, block.key, nowMs);
      const blocks = plan.get(source.peer);
      if (blocks) blocks.push(block);
      else plan.set(source.peer, [block]);
    }
    return plan;
  }

  /** Reserves a block that the peer delivers outside `plan`. Returns false if another peer was asked for it. */
  claim(key: string, peer: number, nowMs: number): boolean {
    if (!this.#peerByBlock.has(key)) this.#markInFlight(peer, key, nowMs);
    return this.#peerByBlock.get(key) === peer;
  }

  /** Moves a block to a peer that was chosen by hand. */
  assign(key: string, peer: number, nowMs: number): void {
    this.#inFlightByPeer.get(this.#peerByBlock.get(key) ?? -1)?.keys.delete(key);
    this.#markInFlight(peer, key, nowMs);
  }

  /** A block arrived, requested or not. */
  received(key: string, peer: number, nowMs: number, { isSmall = false } = {}): void {
    const owner = this.#peerByBlock.get(key);
    this.#lastBlockMs = nowMs;
    this.#contestedMs = Math.max(this.#minContestedMs, 0.85 * this.#contestedMs);
    this.#peerByBlock.delete(key);
    if (owner !== undefined) this.#inFlightByPeer.get(owner)?.keys.delete(key);
    const requested = this.#inFlightByPeer.get(peer);
    if (requested === undefined || owner !== peer) return;
    requested.lastProgressMs = nowMs;
    requested.stallCount = 0;
    requested.smallCount = isSmall ? requested.smallCount + 1 : 0;
  }

  /** The peer says that it does not have the block. */
  refused(key: string, peer: number): void {
    if (this.#peerByBlock.get(key) !== peer) return;
    this.#peerByBlock.delete(key);
    this.#inFlightByPeer.get(peer)?.keys.delete(key);
  }

  remove(peer: number): void {
    for (const key of this.#inFlightByPeer.get(peer)?.keys ?? []) this.#peerByBlock.delete(key);
    this.#inFlightByPeer.delete(peer);
  }

  /** Returns the peers that have stalled. Their blocks may now be requested from others. */
  releaseTimedOut(nowMs: number): readonly StalledPeer[] {
    const stalled: StalledPeer[] = [];
    for (const [peer, requested] of this.#inFlightByPeer) {
      if (requested.keys.size === 0 || nowMs - requested.lastProgressMs < this.#timing.stallMs) continue;
      requested.stallCount++;
      stalled.push({
        peer,
        keys: [...requested.keys],
        shouldDisconnect: requested.stallCount >= this.#timing.maxDelays,
      });
      this.#release(requested);
    }
    return stalled;
  }

  /**
   * Call this when idle peers could deliver a block that was requested from another. Returns whether to ask them now.
   * If so, all blocks requested from that other peer are free again.
   */
  releaseContested(key: string, nowMs: number): boolean {
    const requested = this.#inFlightByPeer.get(this.#peerByBlock.get(key) ?? -1);
    if (requested === undefined || nowMs - Math.max(requested.firstRequestMs, this.#lastBlockMs) < this.#contestedMs)
      return false;
    this.#contestedMs = Math.min(MAX_CONTESTED_MS, 2 * this.#contestedMs);
    this.#release(requested);
    requested.stallCount = Math.max(1, requested.stallCount);
    return true;
  }

  /** The peer is late through no fault of its own. */
  extendTimeout(peer: number, nowMs: number): void {
    const requested = this.#inFlightByPeer.get(peer);
    if (requested) requested.lastProgressMs = nowMs;
  }

  /** The clock jumped or this process was suspended, so nobody has stalled. */
  resetTimeouts(nowMs: number): void {
    this.#lastBlockMs = nowMs;
    for (const requested of this.#inFlightByPeer.values()) requested.lastProgressMs = nowMs;
  }

  #release(requested: BlocksInFlight): void {
    for (const key of requested.keys) this.#peerByBlock.delete(key);
    requested.keys.clear();
    requested.smallCount = 0;
  }

  #inFlightCount(peer: number): number {
    return this.#inFlightByPeer.get(peer)?.keys.size ?? 0;
  }

  #slotsOf(peer: number, sourceCount: number): number {
    const many = SMALL_BLOCKS_FACTOR * this.#timing.perPeer;
    const smallCount = this.#inFlightByPeer.get(peer)?.smallCount ?? 0;
    return sourceCount === 1 && smallCount >= many ? many : this.#timing.perPeer;
  }

  #leastBusy(sources: readonly BlockSource[], block: WantedBlock): BlockSource | undefined {
    let best: BlockSource | undefined;
    let min = Number.POSITIVE_INFINITY;
    for (const source of sources) {
      const inFlightCount = this.#inFlightCount(source.peer);
      const stallCount = this.#inFlightByPeer.get(source.peer)?.stallCount ?? 0;
      // A peer that has stalled gets a block only if no other has room.
      const load = stallCount > 0 ? Math.max(inFlightCount, this.#timing.perPeer - 1) : inFlightCount;
      if (load >= min || inFlightCount >= this.#slotsOf(source.peer, sources.length) || !source.has(block)) continue;
      best = source;
      min = load;
    }
    return best;
  }

  #markInFlight(peer: number, key: string, nowMs: number): void {
    this.#peerByBlock.set(key, peer);
    const requested = this.#inFlightByPeer.get(peer) ?? {
      keys: new Set<string>(),
      firstRequestMs: nowMs,
      lastProgressMs: nowMs,
      stallCount: 0,
      smallCount: 0,
    };
    if (requested.keys.size === 0) requested.firstRequestMs = requested.lastProgressMs = nowMs;
    requested.keys.add(key);
    this.#inFlightByPeer.set(peer, requested);
  }
}
