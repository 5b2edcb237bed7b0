/**
 * What the leader knows of one other member, and how much it may send it.
 *
 * Invariants: (1) `match < next`, and the member holds everything up to `match` durably; (2) `match` goes down only
 * if the member has lost entries; (3) no more than the limits allow is in flight.
 */
export type ProgressState =
  /** It is not known where the logs match. Appends are sent one at a time. */
  | "probe"
  /** The logs match. Appends are sent without waiting for answers. */
  | "replicate"
  /** The member lacks entries that the leader's log no longer has. It gets a snapshot, and no appends. */
  | "snapshot";

interface InflightAppend {
  readonly last: number;
  readonly bytes: number;
}

export class Progress {
  match = 0;
  highestMatch = 0;
  next: number;
  state: ProgressState = "probe";
  /** In `probe`: whether an append is in flight. */
  isWaiting = false;
  /** Tick at which the member was last heard; -Infinity if never. */
  heardAt = -Infinity;
  /** Tick at which it last said that it is busy. That keeps the leader's quorum, but does not make it a successor. */
  busyAt = -Infinity;
  /** Whether its connection ended and nothing was heard since. */
  isDown = false;
  /** The last round of heartbeats that the member answered. */
  round = 0;
  /** In `snapshot`: the log's base when the transfer began. The snapshot is not older. */
  snapshotFrom = 0;
  #inflights: InflightAppend[] = [];
  #inflightBytes = 0;

  constructor(next: number) {
    this.next = next;
  }

  get aliveAt(): number {
    return Math.max(this.heardAt, this.busyAt);
  }

  get inflightCount(): number {
    return this.#inflights.length;
  }

  canSend(maxInflight: number, maxInflightBytes: number): boolean {
    if (this.state === "probe") return !this.isWaiting;
    if (this.state === "snapshot") return false;
    return this.#inflights.length < maxInflight && this.#inflightBytes < maxInflightBytes;
  }

  sent(last: number, bytes: number): void {
    if (this.state === "probe") this.isWaiting = true;
    else {
      this.next = last + 1;
      this.#inflights.push({ last, bytes });
      this.#inflightBytes += bytes;
    }
  }

  /** Notes that the member holds everything up to `match`. Returns false if that was known already. */
  acknowledged(match: number): boolean {
    this.isWaiting = false;
    while (this.#inflights.length > 0 && (this.#inflights[0] as InflightAppend).last <= match)
      this.#inflightBytes -= (this.#inflights.shift() as InflightAppend).bytes;
    this.next = Math.max(this.next, match + 1);
    if (this.state === "probe") this.state = "replicate";
    if (match <= this.match) return false;
    this.match = match;
    this.highestMatch = Math.max(this.highestMatch, match);
    return true;
  }

  /** The append at `prevIndex` did not match, so probe from `next`. Returns false if the rejection is outdated. */
  rejected(prevIndex: number, next: number): boolean {
    if (this.state === "snapshot") return false;
    if (this.state === "replicate" ? prevIndex <= this.match : prevIndex !== this.next - 1) return false;
    // The member lacks an entry that it has acknowledged, so nothing that it said before counts.
    if (prevIndex <= this.match) this.match = 0;
    this.probe();
    this.next = Math.max(this.match + 1, Math.min(next, prevIndex));
    return true;
  }

  /**
   * Starts probing again, and forgets everything in flight. A probe under way keeps its place: `match` is 0 until the
   * first answer of the term, and going back there would send a needless snapshot.
   */
  probe(next = this.state === "probe" ? this.next : this.match + 1): void {
    this.state = "probe";
    this.isWaiting = false;
    this.next = next;
    this.#inflights = [];
    this.#inflightBytes = 0;
  }

  beginSnapshot(base: number): void {
    this.probe();
    this.snapshotFrom = base;
    this.state = "snapshot";
  }
}
