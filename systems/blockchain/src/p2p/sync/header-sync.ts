/**
 * Decides which peer to ask for headers. Pure: the caller passes the time.
 *
 * Every peer is asked once after it connects. So the one with the most work is found, and peers that never answer delay
 * nobody else. If several peers have more headers than fit in one answer, one of them is followed to the end of its
 * chain. The others are then asked from there, so that not each of them sends the whole chain. Having nothing new is
 * normal on a quiet chain, and nobody is blamed for it.
 */
export interface HeaderSyncTiming {
  /** The time allowed for one answer. */
  readonly answerMs: number;
  /**
   * After this time, a peer is asked again even if it announced nothing: a partition may have swallowed an
   * announcement.
   */
  readonly refreshMs: number;
}

export const HEADER_SYNC_TIMING: HeaderSyncTiming = { answerMs: 20_000, refreshMs: 30_000 };

export type HeaderSyncStep =
  | { readonly kind: "ask"; readonly peer: number }
  | { readonly kind: "too-slow"; readonly peer: number };

export class HeaderSync {
  readonly #timing: HeaderSyncTiming;
  /** Peers that have not been asked yet. */
  readonly #fresh = new Set<number>();
  /** Peers that were asked, and when. */
  readonly #asked = new Map<number, number>();
  /** Peers that have more headers, and wait until the followed one is finished. */
  readonly #more = new Set<number>();
  /** Peers that have sent all their headers, and when. */
  readonly #done = new Map<number, number>();
  #followed: number | undefined;

  constructor(timing: HeaderSyncTiming = HEADER_SYNC_TIMING) {
    this.#timing = timing;
  }

  /** True once a peer has sent all its headers and no other is left to ask. */
  get isComplete(): boolean {
    return this.#fresh.size === 0 && this.#asked.size === 0 && this.#more.size === 0 && this.#done.size > 0;
  }

  add(peer: number): void {
    this.#fresh.add(peer);
  }

  remove(peer: number): void {
    this.#forget(peer);
    if (this.#followed === peer) this.#followed = undefined;
  }

  /** The peer sent headers, and has more if `hasMore`. Returns whether to ask it for more now. */
  answered(peer: number, hasMore: boolean, nowMs: number): boolean {
    this.#forget(peer);
    if (!hasMore) {
      this.#done.set(peer, nowMs);
      if (this.#followed === peer) this.#followed = undefined;
      return false;
    }
    this.#followed ??= peer;
    if (this.#followed === peer) this.#asked.set(peer, nowMs);
    else this.#more.add(peer);
    return this.#followed === peer;
  }

  /** What to do next. Call this until it returns undefined. */
  step(nowMs: number): HeaderSyncStep | undefined {
    const late = this.#late(nowMs);
    if (late !== undefined) {
      this.remove(late);
      this.#fresh.add(late);
      return { kind: "too-slow", peer: late };
    }
    const next = this.#next(nowMs);
    if (next === undefined) return undefined;
    if (this.#more.has(next)) this.#followed = next;
    this.#forget(next);
    this.#asked.set(next, nowMs);
    return { kind: "ask", peer: next };
  }

  /** The clock jumped or this process was suspended, so nobody is late. */
  resetTimeouts(nowMs: number): void {
    for (const peer of this.#asked.keys()) this.#asked.set(peer, nowMs);
  }

  #late(nowMs: number): number | undefined {
    for (const [peer, sinceMs] of this.#asked) if (nowMs - sinceMs >= this.#timing.answerMs) return peer;
    return undefined;
  }

  #next(nowMs: number): number | undefined {
    const [fresh] = this.#fresh;
    if (fresh !== undefined) return fresh;
    if (this.#followed === undefined && this.#more.size > 0) return this.#more.values().next().value;
    if (this.#followed !== undefined) return undefined;
    const [longest] = [...this.#done].sort(([, a], [, b]) => a - b);
    return longest !== undefined && nowMs - longest[1] >= this.#timing.refreshMs ? longest[0] : undefined;
  }

  #forget(peer: number): void {
    for (const peers of [this.#fresh, this.#asked, this.#more, this.#done]) peers.delete(peer);
  }
}
