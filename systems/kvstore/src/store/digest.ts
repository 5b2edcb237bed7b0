/** Fingerprints of stored values, for WATCH: equal digests mean an unchanged value. */
import { hash } from "node:crypto";
import { nextExpiry } from "./collections/fields/expiries.ts";
import { decode } from "./collections/head.ts";
import { splitHeadIn } from "./collections/strings.ts";
import { fieldTimesIn, MAX_TIME_MS } from "./encoding/value.ts";
import type { ReadableKeyspace } from "./keyspace.ts";

/** How many bytes of a value are read and digested per step of the work limit (meter.ts). */
export const DIGESTED_PER_STEP = 256;

const ABSENT = Buffer.alloc(0);

export const digestOf = (stored: Uint8Array | undefined): Buffer =>
  stored ? hash("sha256", stored, "buffer") : ABSENT;

/** The digest of a key's value. It changes as soon as a field expires, though the row only changes when it is removed. */
export function digestAt(space: ReadableKeyspace, key: Uint8Array, stored = space.get(key)): Buffer {
  // A string that was split, and has not changed since, keeps the digest of its former row (strings/write.ts).
  const former = splitHeadIn(stored)?.typeMeta;
  if (former?.length) return Buffer.from(former);
  const digest = digestOf(stored);
  if (!stored || (fieldTimesIn(stored)?.first ?? MAX_TIME_MS) > space.now) return digest;
  return Buffer.concat([digest, Buffer.from(`until ${nextExpiry(space.parts, decode(stored), space.now)}`)]);
}
