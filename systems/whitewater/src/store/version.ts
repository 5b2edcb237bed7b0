/**
 * One revision of one key. It is linked to the one before, so no search is needed to follow a key's history. Each
 * property of this class costs eight bytes for each revision that is kept (`footprint.ts`).
 */
import type { KeyValue } from "../proto/kv.ts";
import { QUOTA_BYTES_PER_VERSION } from "./footprint.ts";

/**
 * Invariants: once readers can see a revision, only the location of its value, `previous` and `supersededAt` may change;
 * `previous.modRevision <= modRevision`; `supersededAt` is set once; `previous` is removed once the history up to this
 * revision is freed.
 */
export class KeyVersion implements KeyValue {
  readonly key: string;
  createRevision: number;
  modRevision: number;
  /** Its position among the changes of one revision. */
  readonly sub: number;
  readonly version: number;
  readonly lease: bigint;
  /** Where the value is stored, so that a small value needs no buffer object of its own. */
  slab: Buffer;
  start: number;
  length: number;
  previous: KeyVersion | undefined;
  /** The revision of the key's next change, or 0. A link would let a slow reader keep all later versions in memory. */
  supersededAt: number;

  constructor(
    key: string,
    createRevision: number,
    modRevision: number,
    sub: number,
    version: number,
    lease: bigint,
    slab: Buffer,
  ) {
    this.key = key;
    this.createRevision = createRevision;
    this.modRevision = modRevision;
    this.sub = sub;
    this.version = version;
    this.lease = lease;
    this.slab = slab;
    this.start = 0;
    this.length = 0;
    this.previous = undefined;
    this.supersededAt = 0;
  }

  /** Whether this is a deletion: version 0, no value. */
  get isTombstone(): boolean {
    return this.version === 0;
  }

  get value(): Buffer {
    return this.slab.subarray(this.start, this.start + this.length);
  }

  /** Renumbers a restored key. Allowed only before readers can see this version. */
  moveTo(revision: number): void {
    this.createRevision = revision;
    this.modRevision = revision;
    if (this.supersededAt !== 0) this.supersededAt = revision;
  }

  /** Whether the key still has this version at `revision`, which is not before it. */
  isAliveAt(revision: number): boolean {
    return !this.isTombstone && (this.supersededAt === 0 || this.supersededAt > revision);
  }

  /**
   * Whether no reader at `compactRevision` or later can see this revision, and no watch from there on reports it. A
   * change at `compactRevision` itself is still part of the history.
   */
  isDeadAt(compactRevision: number): boolean {
    return this.modRevision < compactRevision && !this.isAliveAt(compactRevision);
  }

  /** Bytes that count towards the quota. */
  get sizeBytes(): number {
    return this.key.length + this.length + QUOTA_BYTES_PER_VERSION;
  }
}

/** A copy for readers, without the store's own fields. Its value stays valid if the store moves its bytes. */
export const toKeyValue = (version: KeyVersion): KeyValue => ({
  key: version.key,
  createRevision: version.createRevision,
  modRevision: version.modRevision,
  version: version.version,
  value: version.value,
  lease: version.lease,
});
