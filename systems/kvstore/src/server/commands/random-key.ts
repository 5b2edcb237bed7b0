/**
 * RANDOMKEY. LMDB can't find its nth key, so the command reads the keys after a random position, and picks one. The
 * choice is not uniform. That takes three searches, so calls in quick succession share the keys that were read.
 */
import type { Reply } from "../../reply.ts";
import { orReplyError } from "../../store/apply/operations.ts";
import type { RangeQuery, ReadableKeyspace } from "../../store/keyspace.ts";
import { exemptFromMemoryLimit } from "../../store/meter.ts";
import type { Args } from "../command.ts";
import { randomBelow, randomPositionBetween, type ScanCursors } from "../cursors.ts";
import { LookupCounter } from "../session/lookup-counter.ts";

const NEIGHBOURS = 32;
/** After this many calls, the sample gets the keys at another position. */
const CALLS_PER_POSITION = 16;
const MAX_SAMPLE_KEYS = 1024;
const MAX_SAMPLE_AGE_MS = 50;

interface Sample {
  readonly keys: Buffer[];
  readonly startedAt: number;
  calls: number;
}

/** One for each server. */
const SAMPLES = new WeakMap<ScanCursors, Sample>();

export function randomKey(space: ReadableKeyspace, _: Args, cursors: ScanCursors): Reply {
  const now = performance.now();
  const sample = SAMPLES.get(cursors);
  if (sample && now - sample.startedAt < MAX_SAMPLE_AGE_MS && sample.keys.length < MAX_SAMPLE_KEYS) {
    if (++sample.calls % CALLS_PER_POSITION === 0) sample.keys.push(...keysAtRandom(space));
    const key = sample.keys[randomBelow(sample.keys.length)];
    if (key && exists(space, key)) return key;
  }
  const keys = keysAtRandom(space);
  SAMPLES.set(cursors, { keys, startedAt: now, calls: 0 });
  return keys[randomBelow(keys.length)] ?? null;
}

/** The key may be deleted or expired, of another database, or of a slot that has moved. */
const exists = (space: ReadableKeyspace, key: Buffer): boolean =>
  orReplyError(() => (space instanceof LookupCounter ? space.uncounted : space).get(key) !== undefined) === true;

function keysAtRandom(space: ReadableKeyspace): Buffer[] {
  const keysOf = (query: RangeQuery): Buffer[] =>
    Array.from(exemptFromMemoryLimit(space.range(query)), ({ key }) => key);
  const [[first], [last]] = [keysOf({ limit: 1 }), keysOf({ limit: 1, isReverse: true })];
  if (!first || !last) return [];
  const following = keysOf({ start: randomPositionBetween(first, last), limit: NEIGHBOURS });
  return [...following, ...keysOf({ limit: NEIGHBOURS - following.length })];
}
