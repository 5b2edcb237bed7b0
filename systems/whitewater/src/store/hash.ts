/**
 * The checksum that etcd's `HashKV` gives for the same history, so that a copy can be compared with its source. It is
 * equal on all members with the same revision and compaction, no matter how much memory they have freed. Generators
 * yield their cost, counted in keys, so that long work can be spread over event-loop turns.
 */
import { crc32c } from "@node-rs/crc32";
import { buckets, encodeRevision, encodeStoredValue } from "./etcd-schema.ts";
import type { Keyspace } from "./keyspace.ts";
import { BYTES_PER_KEY, STEP_KEYS, type Steps } from "./steps.ts";

export function* hashOf(keyspace: Keyspace, revision: number): Steps<number> {
  const { compactRevision } = keyspace;
  // Capture the history before the first pause, during which a compaction may free part of it.
  const blocks = keyspace.history.capture();
  // Of the versions up to `compactRevision`, etcd hashes only those still current at `revision`. If no key exists at
  // `revision`, it hashes all that survived the compaction.
  const aliveAt = (yield* hasKeys(keyspace, revision)) ? revision : compactRevision;
  let sum = crc32c(buckets.key);
  let workInKeys = 0;
  for (const block of blocks) {
    for (const version of block) {
      const { modRevision, sub, isTombstone } = version;
      if (modRevision > revision) return sum;
      if (modRevision > compactRevision || version.isAliveAt(aliveAt)) {
        const key = encodeRevision({ revision: modRevision, sub, isTombstone });
        sum = crc32c(encodeStoredValue(version), crc32c(key, sum));
      }
      workInKeys += 1 + version.sizeBytes / BYTES_PER_KEY;
      if (workInKeys < STEP_KEYS) continue;
      yield workInKeys;
      workInKeys = 0;
    }
  }
  return sum;
}

function* hasKeys(keyspace: Keyspace, revision: number): Steps<boolean> {
  for (const { found, scanned } of keyspace.scan("", "\0", revision)) {
    if (found.length > 0) return true;
    yield scanned;
  }
  return false;
}
