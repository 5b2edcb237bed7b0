/**
 * Reads an etcd database (bbolt) as a stream of parts to restore. Throws WhitewaterError `corrupt` at anything that
 * etcd would not have written.
 */
import { roleRecord, userRecord } from "../accounts/records.ts";
import type { Bucket, Entry } from "../bolt/read.ts";
import { messageOf, WhitewaterError } from "../errors.ts";
import { keyValue } from "../proto/kv.ts";
import { alarmMember } from "../proto/maintenance.ts";
import type { Draft } from "../proto/message.ts";
import type { BackupPart } from "../store/backup-restore.ts";
import { buckets, decodeRevision, leaseValue, names } from "../store/etcd-schema.ts";
import type { Totals, VersionRow } from "../store/records.ts";

const damaged = (why: string, cause?: unknown): WhitewaterError =>
  new WhitewaterError("corrupt", `this is not a database of etcd: ${why}`, { cause });

/** Yields one lease or one revision at a time. The store's revision and compact revision (`totals`) come last. */
export function* etcdContent(root: Bucket): Generator<Draft<BackupPart>, void, void> {
  const bucketsByName = new Map<string, Bucket>();
  for (const { key, bucket } of root.entries())
    if (bucket !== undefined) bucketsByName.set(key.toString("latin1"), bucket);
  const entriesOf: EntriesOf = (name) => bucketsByName.get(name.toString("latin1"))?.entries() ?? [];
  if (!bucketsByName.has("key") || !bucketsByName.has("meta")) throw damaged("it has no keys");
  yield* accountsOf(entriesOf);
  for (const { key } of entriesOf(buckets.alarm)) yield { alarms: [decoded(() => alarmMember.decode(key))] };
  for (const { value } of entriesOf(buckets.lease)) {
    const { id, ttl } = decoded(() => leaseValue.decode(value));
    yield { leases: [{ id, ttl }] };
  }
  let revision = 1;
  for (const entry of entriesOf(buckets.key)) {
    const row = versionOf(entry);
    revision = row.modRevision;
    // `restore --bump-revision` leaves a revision without a key, which only raises the revision.
    if (row.key !== "") yield { versions: [row] };
  }
  yield { totals: totalsOf(revision, entriesOf(buckets.meta)) };
}

type EntriesOf = (name: Buffer) => Iterable<Entry>;

function* accountsOf(entriesOf: EntriesOf): Generator<Draft<BackupPart>, void, void> {
  let isEnabled = false;
  let revision = 0;
  for (const { key, value } of entriesOf(buckets.auth)) {
    if (key.equals(names.authEnabled)) isEnabled = value[0] === 1;
    if (key.equals(names.authRevision) && value.length === 8) revision = Number(value.readBigUInt64BE());
  }
  // A revision of 1 is what etcd starts with: nobody has changed anything.
  if (revision > 1) yield { accounts: { isEnabled, revision } };
  for (const { value } of entriesOf(buckets.authUsers)) yield { users: [decoded(() => userRecord.decode(value))] };
  for (const { value } of entriesOf(buckets.authRoles)) yield { roles: [decoded(() => roleRecord.decode(value))] };
}

function versionOf({ key, value }: Entry): VersionRow {
  const revisionKey = decodeRevision(key);
  if (revisionKey === undefined) throw damaged("a revision has no number");
  const { revision: modRevision, sub, isTombstone } = revisionKey;
  const row = decoded(() => keyValue.decode(value));
  if (!isTombstone && row.key !== "" && row.version < 1) throw damaged("a revision has no version");
  if (!isTombstone) return { ...row, modRevision, sub };
  return { key: row.key, createRevision: 0, modRevision, version: 0, value: Buffer.alloc(0), lease: 0n, sub };
}

/** etcd finishes an interrupted compaction when it starts, so such a compaction counts as done. */
function totalsOf(lastRevision: number, meta: Iterable<Entry>): Draft<Totals> {
  let compactRevision = -1;
  for (const { key, value } of meta)
    if (key.equals(names.scheduledCompact) || key.equals(names.finishedCompact))
      compactRevision = Math.max(compactRevision, decodeRevision(value)?.revision ?? -1);
  const hasBeenCompacted = compactRevision >= 0;
  const revision = Math.max(lastRevision, compactRevision);
  return { revision, hasBeenCompacted, compactRevision: Math.max(0, compactRevision) };
}

function decoded<T>(decode: () => T): T {
  try {
    return decode();
  } catch (cause) {
    throw damaged(messageOf(cause), cause);
  }
}
