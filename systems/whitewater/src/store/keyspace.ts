/** The multi-version key space (etcd's MVCC store), in memory: each key's versions, indexed by key and by revision. */

import { Slabs } from "@coracle/base/slabs";
import { noBytes } from "../proto/fields.ts";
import type { KeyValue } from "../proto/kv.ts";
import {
  BUCKET_BYTES,
  buffersOfValue,
  type Footprint,
  heapOfKey,
  heapOfRevisions,
  heapOfVersion,
} from "./footprint.ts";
import { History } from "./history.ts";
import { KeyIndex } from "./key-index.ts";
import { OrderedKeys } from "./ordered.ts";
import { STEP_KEYS, type Steps } from "./steps.ts";
import { KeyVersion } from "./version.ts";

/** As in etcd, an empty store is at revision 1, and the compact revision is -1 until the first compaction. */
export const FIRST_REVISION = 1;
export const NEVER_COMPACTED = -1;

/** One step of a range scan: the keys found, and how many were examined (including deleted ones). */
export interface RangeChunk {
  readonly found: readonly KeyVersion[];
  readonly scanned: number;
}

export class Keyspace implements Footprint {
  revision = FIRST_REVISION;
  compactRevision = NEVER_COMPACTED;
  /** Number of keys that exist now. */
  liveKeys = 0;
  /** Number of deletions in the history. */
  tombstones = 0;
  sizeBytes = 0;
  heapBytes = 0;
  bufferBytes = 0;
  /** Everything that `reclaim` has taken off `heapBytes` and `bufferBytes`. */
  readonly freed = { heapBytes: 0, bufferBytes: 0 };
  readonly history = new History();
  readonly #index = new KeyIndex();
  readonly #ordered = new OrderedKeys(this.#index);
  readonly #slabs = new Slabs();
  #changes: KeyVersion[] = [];

  /** The revision for reads within the open transaction, which can see its own changes. */
  get openRevision(): number {
    return this.#changes.length > 0 ? this.revision + 1 : this.revision;
  }

  /** The key's state at `revision`, which must not be before the compacted one. Undefined if the key does not exist. */
  get(key: string, revision: number): KeyVersion | undefined {
    return visibleAt(this.#index.get(key), revision);
  }

  /** Yields a range's keys at `revision`, in order. Between chunks, writes and compaction up to `revision` may run. */
  *scan(key: string, rangeEnd: string, revision: number): Generator<RangeChunk, void, void> {
    // In etcd, the range end "\0" means all keys from `key` on.
    const end = rangeEnd === "\0" ? undefined : rangeEnd;
    for (let from: string | undefined = key; from !== undefined;) {
      const found: KeyVersion[] = [];
      let scanned = 0;
      let next: string | undefined;
      this.#ordered.walk(from, end, (newest) => {
        if (scanned === STEP_KEYS) {
          next = newest.key;
          return false;
        }
        scanned++;
        const version = visibleAt(newest, revision);
        if (version !== undefined) found.push(version);
        return true;
      });
      yield { found, scanned };
      from = next;
    }
  }

  /** An upper bound for the keys that `scan` would look at. */
  maxKeysIn(key: string, rangeEnd: string): number {
    return this.#ordered.maxKeysIn(key, rangeEnd === "\0" ? undefined : rangeEnd);
  }

  put(key: string, value: Uint8Array, lease: bigint): KeyVersion {
    const revision = this.revision + 1;
    const slot = this.#index.slotOf(key);
    const newest = this.#index.at(slot);
    const before = newest?.isTombstone === false ? newest : undefined;
    const created = before?.createRevision ?? revision;
    const count = (before?.version ?? 0) + 1;
    // All revisions of a key share one string.
    const version = new KeyVersion(newest?.key ?? key, created, revision, this.#changes.length, count, lease, noBytes);
    this.#slabs.place(version, value);
    this.#changes.push(version);
    return this.#link(slot, version);
  }

  /** `version` must be the key's present state. */
  remove(version: KeyVersion): KeyVersion {
    const { key } = version;
    const tombstone = new KeyVersion(key, 0, this.revision + 1, this.#changes.length, 0, 0n, noBytes);
    this.#changes.push(tombstone);
    return this.#link(this.#index.slotOf(key), tombstone);
  }

  /** Ends the transaction and returns its changes, which share one revision. Without changes there is no new one. */
  commit(): readonly KeyVersion[] {
    const changes = this.#changes;
    if (changes.length === 0) return changes;
    this.#changes = [];
    this.revision++;
    return changes;
  }

  /**
   * For a restore of keys without revisions: commits all keys at `revision`, and compacts at the one after it. May
   * pause between steps, because nobody reads this keyspace yet.
   */
  *moveTo(revision: number): Steps<void> {
    for (const block of this.history.capture()) {
      for (const version of block) version.moveTo(revision);
      this.heapBytes += block.length * heapOfRevisions(revision, revision);
      yield block.length;
    }
    this.#changes = [];
    this.revision = revision + 1;
    this.compactRevision = this.revision;
  }

  /** Loads one revision of a snapshot. They must come in order. */
  load(from: KeyValue & { readonly sub: number }): KeyVersion {
    const { createRevision, modRevision, sub, version, lease } = from;
    const slot = this.#index.slotOf(from.key);
    const key = this.#index.at(slot)?.key ?? from.key;
    const loaded = new KeyVersion(key, createRevision, modRevision, sub, version, lease, noBytes);
    this.#slabs.place(loaded, from.value);
    return this.#link(slot, loaded);
  }

  /** Frees compacted versions, one block per step. Readers at the compact revision or later see no difference. */
  reclaim(): Steps<void> {
    return this.history.reclaim(
      this.compactRevision,
      (version) => this.#drop(version),
      (version) => this.#slabs.place(version, version.value),
    );
  }

  /** Makes `version` the newest of its key, and adds it to the history and the totals. */
  #link(slot: number, version: KeyVersion): KeyVersion {
    const previous = this.#index.at(slot);
    this.#index.set(slot, version);
    if (previous === undefined) this.#ordered.insert(slot);
    else previous.supersededAt = version.modRevision;
    version.previous = previous;
    this.liveKeys += Number(!version.isTombstone) - Number(previous?.isTombstone === false);
    this.tombstones += Number(version.isTombstone);
    this.sizeBytes += version.sizeBytes;
    this.heapBytes += heapOf(version, previous === undefined);
    this.bufferBytes += buffersOf(version, previous === undefined);
    this.history.push(version);
    return version;
  }

  #drop(version: KeyVersion): void {
    const isLast = version.supersededAt === 0;
    const heapBytes = heapOf(version, isLast);
    const bufferBytes = buffersOf(version, isLast);
    this.tombstones -= Number(version.isTombstone);
    this.sizeBytes -= version.sizeBytes;
    this.heapBytes -= heapBytes;
    this.bufferBytes -= bufferBytes;
    this.freed.heapBytes += heapBytes;
    this.freed.bufferBytes += bufferBytes;
    if (!isLast) return;
    this.#ordered.remove(version.key);
    this.#index.remove(version.key);
  }
}

const heapOf = ({ key, length, lease, createRevision, modRevision }: KeyVersion, withKey: boolean): number =>
  heapOfVersion(length, lease) + heapOfRevisions(createRevision, modRevision) + (withKey ? heapOfKey(key) : 0);

const buffersOf = ({ length }: KeyVersion, withKey: boolean): number =>
  buffersOfValue(length) + (withKey ? BUCKET_BYTES : 0);

function visibleAt(newest: KeyVersion | undefined, revision: number): KeyVersion | undefined {
  let version = newest;
  while (version !== undefined && version.modRevision > revision) version = version.previous;
  return version === undefined || version.isTombstone ? undefined : version;
}
