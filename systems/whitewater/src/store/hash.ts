/**
 * The checksum that etcd's `HashKV` gives for the same history, so that a copy can be compared with its source. It is
 * equal on all members with the same revision and compaction, no matter how much memory they have freed. Generators
 * yield their cost, counted in keys, so that long work can be spread over event-loop turns.
 */
import { crc32c } from "@node-rs/crc32";
import { sizeOfRow, writeRow } from "../proto/rows.ts";
import { buckets, MAX_REVISION_BYTES, writeRevision } from "./etcd-schema.ts";
import type { Keyspace } from "./keyspace.ts";
import { BYTES_PER_KEY, STEP_KEYS, type Steps } from "./steps.ts";
import { type KeyVersion, toKeyValue } from "./version.ts";

/** Shared by all hashes, since none pauses while it uses it. */
const scratch = Buffer.allocUnsafeSlow(256 * 1024);

/** Adds the versions as etcd stores them. One native call for all costs a fraction of one for each. */
function addTo(sum: number, versions: readonly KeyVersion[]): number {
  const maxBytes = versions.reduce((bytes, version) => bytes + MAX_REVISION_BYTES + sizeOfRow(version), 0);
  const target = maxBytes > scratch.length ? Buffer.allocUnsafe(maxBytes) : scratch;
  let end = 0;
  for (const version of versions) {
    const { modRevision: revision, sub, isTombstone } = version;
    end = writeRevision(target, end, { revision, sub, isTombstone });
    // Of a deletion, etcd stores only the key.
    end = writeRow(target, end, isTombstone ? { ...toKeyValue(version), createRevision: 0, modRevision: 0 } : version);
  }
  return end === 0 ? sum : crc32c(target.subarray(0, end), sum);
}

export function* hashOf(keyspace: Keyspace, revision: number): Steps<number> {
  const { compactRevision } = keyspace;
  // Capture the history before the first pause, during which a compaction may free part of it.
  const blocks = keyspace.history.capture();
  // Of the versions up to `compactRevision`, etcd hashes only those still current at `revision`. If no key exists at
  // `revision`, it hashes all that survived the compaction.
  const aliveAt = (yield* hasKeys(keyspace, revision)) ? revision : compactRevision;
  let sum = crc32c(buckets.key);
  const batch: KeyVersion[] = [];
  let workInKeys = 0;
  for (const block of blocks) {
    for (const version of block) {
      if (version.modRevision > revision) return addTo(sum, batch);
      if (version.modRevision > compactRevision || version.isAliveAt(aliveAt)) batch.push(version);
      workInKeys += 1 + version.sizeBytes / BYTES_PER_KEY;
      if (workInKeys < STEP_KEYS) continue;
      sum = addTo(sum, batch.splice(0));
      yield workInKeys;
      workInKeys = 0;
    }
  }
  return addTo(sum, batch);
}

function* hasKeys(keyspace: Keyspace, revision: number): Steps<boolean> {
  for (const { found, scanned } of keyspace.scan("", "\0", revision)) {
    if (found.length > 0) return true;
    yield scanned;
  }
  return false;
}
