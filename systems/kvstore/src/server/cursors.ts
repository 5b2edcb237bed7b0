/**
 * The cursors of SCAN. To resume, a scan in key order needs its position, which may be as long as a key. But clients
 * read a cursor as a number, some as a double (node-redis 4), so it has 53 bits. Therefore a cursor is a fingerprint of
 * its position:
 *
 *     length (11 bits) | checksum of the "stem", all but the last three bytes (10 bits) | checksum (32 bits)
 *
 * The position is the shortest prefix of the next key that is greater than the last key returned. So any member finds
 * it again among the prefixes of its own keys, and the first checksum saves looking at most of them. Recent positions
 * are cached, which only saves that search.
 *
 * If the cache does not have the position and no key begins with it any more, the scan restarts. It then repeats keys,
 * as Redis allows, and skips none.
 */

import { EMPTY } from "../buffers.ts";
import { checksum } from "../store/encoding/row-checksum.ts";
import { MAX_KEY_BYTES, type ReadableKeyspace, type Row } from "../store/keyspace.ts";
import { exemptFromMemoryLimit } from "../store/meter.ts";

const TAIL_BYTES = 3;
const STEM_CHECKSUMS = 2 ** 10;
const CHECKSUMS = 2 ** 32;
const CACHE_BYTES = 4 * 1024 * 1024;
/** The memory of a cached position beside its bytes. */
const ENTRY_BYTES = 128;
/** After this many keys with the same prefix, a search seeks past the prefix instead of reading on. */
const SEEK_AFTER_KEYS = 8;

/** Positions are Latin-1 strings of bytes. */
export class ScanCursors {
  /** The position that was cached last. */
  newest: string | undefined;
  /** By cursor, oldest first. */
  readonly #positions = new Map<string, string>();
  #sizeBytes = 0;

  /** Caches the position and returns its cursor. */
  keep(position: string): string {
    const cursor = cursorOf(Buffer.from(position, "latin1"));
    this.#evict(cursor);
    this.#positions.set(cursor, position);
    this.#sizeBytes += ENTRY_BYTES + position.length;
    this.newest = position;
    while (this.#sizeBytes > CACHE_BYTES) this.#evict(this.#positions.keys().next().value as string);
    return cursor;
  }

  /** The cursor's position, if it is cached. */
  known(cursor: string): string | undefined {
    return this.#positions.get(cursor);
  }

  /** The key at which the scan resumes. */
  find(space: ReadableKeyspace, cursor: string): Buffer {
    const known = this.known(cursor);
    return known === undefined ? (search(space, Number(cursor)) ?? EMPTY) : Buffer.from(known, "latin1");
  }

  #evict(cursor: string): void {
    const position = this.#positions.get(cursor);
    if (position !== undefined) this.#sizeBytes -= ENTRY_BYTES + position.length;
    this.#positions.delete(cursor);
  }
}

function sharedLength(a: Buffer, b: Buffer): number {
  let same = 0;
  while (same < a.length && a[same] === b[same]) same++;
  return same;
}

/** The position between two neighbouring keys. */
export const positionBetween = (last: Buffer, next: Buffer): string =>
  next.toString("latin1", 0, sharedLength(last, next) + 1);

const stemLengthOf = (length: number): number => Math.max(0, length - TAIL_BYTES);
const stemChecksum = (stem: Buffer): number => checksum(stem, EMPTY) % STEM_CHECKSUMS;

function cursorOf(position: Buffer): string {
  const stemSum = stemChecksum(position.subarray(0, stemLengthOf(position.length)));
  return String((position.length * STEM_CHECKSUMS + stemSum) * CHECKSUMS + checksum(position, EMPTY));
}

/** Finds the lowest position with this fingerprint, so that a collision can only repeat keys, never skip any. */
function search(space: ReadableKeyspace, cursor: number): Buffer | undefined {
  const length = Math.floor(cursor / CHECKSUMS / STEM_CHECKSUMS);
  const stemSum = Math.floor(cursor / CHECKSUMS) % STEM_CHECKSUMS;
  if (length < 1 || length > MAX_KEY_BYTES) return undefined;
  for (const stem of prefixes(space, EMPTY, stemLengthOf(length))) {
    if (stemChecksum(stem) !== stemSum) continue;
    for (const prefix of prefixes(space, stem, length))
      if (checksum(prefix, EMPTY) === cursor % CHECKSUMS) return prefix;
  }
  return undefined;
}

const startsWith = (key: Buffer, prefix: Buffer): boolean => prefix.equals(key.subarray(0, prefix.length));

/** The different prefixes of this length among the keys that begin with `stem`, in order. */
function* prefixes(space: ReadableKeyspace, stem: Buffer, length: number): Generator<Buffer> {
  let last: Buffer | undefined;
  for (let start: Buffer | undefined = stem; start;) {
    const rows: Iterable<Row> = exemptFromMemoryLimit(space.range({ start, keysOnly: true }));
    let repeats = 0;
    start = undefined;
    for (const { key } of rows) {
      if (!startsWith(key, stem)) return;
      if (key.length < length) continue;
      if (!last || !startsWith(key, last)) {
        [last, repeats] = [key.subarray(0, length), 0];
        yield last;
      } else if (++repeats >= SEEK_AFTER_KEYS) {
        start = Buffer.concat([last, Buffer.alloc(MAX_KEY_BYTES + 1 - length, 0xff)]);
        break;
      }
    }
  }
}

export const randomBelow = (count: number): number => Math.floor(Math.random() * count);

/** A random position between two keys, the lower one first. */
export function randomPositionBetween(first: Buffer, last: Buffer): Buffer {
  const same = sharedLength(first, last);
  const [low, high] = [first[same] ?? 0, last[same] ?? 0];
  const tail = Buffer.of(low + randomBelow(high - low + 1), randomBelow(256), randomBelow(256));
  return Buffer.concat([last.subarray(0, same), tail]);
}
