/**
 * Decides how long a group commit (a batch of writes) waits for more writes.
 *
 * Many clients write again soon after they are answered, perhaps after a few reads. If the next batch started at once,
 * they would just miss it, and each write would take two commits. So it waits for as many writes as the last one had.
 *
 * A wait delays all writers, and saves each one who joins a commit. So the longest wait that pays is a commit's
 * duration times the share of the writers who are still missing: long on a slow disk, and short for a straggler. Writes
 * that come at their own pace never make a wait pay. After such a wait, 1, 3, 7 and up to 63 batches don't wait.
 *
 * That reckoning sees one commit ahead, so it can't undo a split: after one pause, clients form two groups that take
 * turns, and neither is worth the other's wait. Yet one wait would join them for good. Such clients are a closed loop,
 * which shows without waiting: each reply is promptly followed by one write, and hardly any others come. Then the
 * smaller group waits for the larger, for up to a whole commit.
 */

const MAX_DELAY_MS = 100;
/** The resolution of Node's timers. Shorter delays are skipped. */
const MIN_DELAY_MS = 1;
const MAX_BACKOFF_BATCHES = 63;
/** A write is prompt within this share of a commit's duration after the replies. */
const PROMPT_SHARE = 0.75;
/** In a closed loop, at most this share of the writes is missing, surplus or late, for so many batches in a row. */
const MAX_STRAY_SHARE = 0.1;
const CLOSED_LOOP_BATCHES = 3;

/** Times are in milliseconds. */
export class GroupCommitDelay {
  /** The shorter of the last two commits, so that a single slow one causes no long wait. */
  #commitMs = 0;
  #lastCommitMs = Number.POSITIVE_INFINITY;
  #endedAt = 0;
  #queuedAtEnd = 0;
  /** The queue length at which the next batch starts without further delay. */
  #targetWrites = 0;
  #deadline = 0;
  #seenWrites = 0;
  /** Infinite until the first write comes: before that, nobody is a straggler. */
  #lastWriteAt = 0;
  #backoffBatches = 0;
  #backoffBatchesLeft = 0;
  #promptWrites = 0;
  #lateWrites = 0;
  #closedLoopBatches = 0;

  /** Call this for each write, also while a batch is in flight. */
  arrived(now: number): void {
    if (now - this.#endedAt <= PROMPT_SHARE * this.#commitMs) this.#promptWrites++;
    else this.#lateWrites++;
  }

  committed(durationMs: number): void {
    this.#commitMs = Math.min(MAX_DELAY_MS, this.#lastCommitMs, durationMs);
    this.#lastCommitMs = durationMs;
  }

  /** Call this when a batch has ended. `queued` writes were waiting before its `answered` ones got their replies. */
  ended(answered: number, queued: number, now: number): void {
    this.#judgeArrivals();
    const joinsGroups = this.#closedLoopBatches >= CLOSED_LOOP_BATCHES && answered >= queued;
    if (joinsGroups) this.#backoffBatches = this.#backoffBatchesLeft = 0;
    this.#targetWrites = answered + queued;
    this.#seenWrites = this.#queuedAtEnd = queued;
    this.#lastWriteAt = Number.POSITIVE_INFINITY;
    this.#endedAt = now;
    const limitMs = joinsGroups ? this.#commitMs : this.#worthMs(answered);
    this.#deadline = limitMs >= MIN_DELAY_MS && this.#backoffBatchesLeft === 0 ? now + limitMs : 0;
    if (this.#backoffBatchesLeft > 0) this.#backoffBatchesLeft--;
  }

  /** How much longer the next batch should wait, with `writes` writes queued. */
  leftMs(writes: number, now: number): number {
    if (writes >= this.#targetWrites) return 0;
    if (writes > this.#seenWrites) [this.#seenWrites, this.#lastWriteAt] = [writes, now];
    const stragglersMs = Math.max(MIN_DELAY_MS, this.#worthMs(this.#targetWrites - writes));
    return Math.max(0, Math.min(this.#deadline, this.#lastWriteAt + stragglersMs) - now);
  }

  /** Call this when a delayed batch starts, with `writes` writes queued. */
  waited(writes: number, now: number): void {
    const hasPaid = writes >= this.#targetWrites || now - this.#endedAt < this.#worthMs(writes - this.#queuedAtEnd);
    this.#backoffBatches = hasPaid ? 0 : Math.min(MAX_BACKOFF_BATCHES, 2 * this.#backoffBatches + 1);
    this.#backoffBatchesLeft = this.#backoffBatches;
  }

  #judgeArrivals(): void {
    const answered = this.#targetWrites - this.#queuedAtEnd;
    const strays = Math.abs(this.#promptWrites - answered) + this.#lateWrites;
    this.#closedLoopBatches = strays <= MAX_STRAY_SHARE * this.#targetWrites ? this.#closedLoopBatches + 1 : 0;
    this.#promptWrites = this.#lateWrites = 0;
  }

  /** The wait that so many more writes are worth. */
  #worthMs(writes: number): number {
    return (this.#commitMs * writes) / this.#targetWrites;
  }
}
