/**
 * Decides which peer to ask for headers. Pure: the caller passes the time.
 *
 * Every peer is asked once after it connects. So the one with the most work is found, and peers that never answer delay
 * nobody else. If several peers have more headers than fit in one answer, one of them, the sync peer, is asked up to
 * the end of its chain. The others are then asked from there, so that not each of them sends the whole chain. Having
 * nothing new is normal on a quiet chain, and nobody is blamed for it.
 */
export interface HeaderSyncTiming {
  /** The time allowed for one answer. */
  readonly answerMs: number;
  /** After this time a silent peer is asked again, since a partition may have swallowed an announcement. */
  readonly refreshMs: number;
}

export const HEADER_SYNC_TIMING: HeaderSyncTiming = { answerMs: 20_000, refreshMs: 30_000 };

export type HeaderSyncStep =
  { readonly kind: "ask"; readonly peer: number } | { readonly kind: "too-slow"; readonly peer: number };

export class HeaderSync {
  readonly #timing: HeaderSyncTiming;
  /** Peers that have not been asked yet. */
  readonly #unasked = new Set<number>();
  /** Peers that were asked, and when. */
  readonly #askedAtMs = new Map<number, number>();
  /** Peers that have more headers, and wait until the sync peer is finished. */
  readonly #waitingForTurn = new Set<number>();
  /** Peers that have sent all their headers, and when. */
  readonly #finishedAtMs = new Map<number, number>();
  #syncPeer: number | undefined;

  constructor(timing: HeaderSyncTiming = HEADER_SYNC_TIMING) {
    this.#timing = timing;
  }

  /** True once a peer has sent all its headers and no other is left to ask. */
  get isComplete(): boolean {
    return (
      this.#unasked.size === 0 &&
      this.#askedAtMs.size === 0 &&
      this.#waitingForTurn.size === 0 &&
      this.#finishedAtMs.size > 0
    );
  }

  add(peer: number): void {
    this.#unasked.add(peer);
  }

  remove(peer: number): void {
    this.#forget(peer);
    if (this.#syncPeer === peer) this.#syncPeer = undefined;
  }

  /** The peer sent headers, and has more if `hasMore`. Returns whether to ask it for more now. */
  answered(peer: number, hasMore: boolean, nowMs: number): boolean {
    this.#forget(peer);
    if (!hasMore) {
      this.#finishedAtMs.set(peer, nowMs);
      if (this.#syncPeer === peer) this.#syncPeer = undefined;
      return false;
    }
    this.#syncPeer ??= peer;
    if (this.#syncPeer === peer) this.#askedAtMs.set(peer, nowMs);
    else this.#waitingForTurn.add(peer);
    return this.#syncPeer === peer;
  }

  /** What to do next. Call this until it returns undefined. */
  step(nowMs: number): HeaderSyncStep | undefined {
    const timedOut = this.#timedOutPeer(nowMs);
    if (timedOut !== undefined) {
      this.remove(timedOut);
      this.#unasked.add(timedOut);
      return { kind: "too-slow", peer: timedOut };
    }
    const next = this.#nextPeerToAsk(nowMs);
    if (next === undefined) return undefined;
    if (this.#waitingForTurn.has(next)) this.#syncPeer = next;
    this.#forget(next);
    this.#askedAtMs.set(next, nowMs);
    return { kind: "ask", peer: next };
  }

  /** The clock jumped or this process was suspended, so nobody is late. */
  resetTimeouts(nowMs: number): void {
    for (const peer of this.#askedAtMs.keys()) this.#askedAtMs.set(peer, nowMs);
  }

  #timedOutPeer(nowMs: number): number | undefined {
    for (const [peer, sinceMs] of this.#askedAtMs) if (nowMs - sinceMs >= this.#timing.answerMs) return peer;
    return undefined;
  }

  #nextPeerToAsk(nowMs: number): number | undefined {
    const [unasked] = this.#unasked;
    if (unasked !== undefined) return unasked;
    if (this.#syncPeer === undefined && this.#waitingForTurn.size > 0)
      return this.#waitingForTurn.values().next().value;
    if (this.#syncPeer !== undefined) return undefined;
    const [finishedFirst] = [...this.#finishedAtMs].sort(([, a], [, b]) => a - b);
    return finishedFirst !== undefined && nowMs - finishedFirst[1] >= this.#timing.refreshMs
      ? finishedFirst[0]
      : undefined;
  }

  #forget(peer: number): void {
    for (const peers of [this.#unasked, this.#askedAtMs, this.#waitingForTurn, this.#finishedAtMs]) peers.delete(peer);
  }
}
