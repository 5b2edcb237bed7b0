/**
 * Writes the store as an etcd database (bbolt), which the restore tools of etcd 3.4 and later accept.
 *
 * @format whitewater: A backup file
 * @since preview 2: etcd's snapshot format, including alarms. Older releases refuse it. They can read the output of
 * `whitewater snapshot save --format whitewater`, but don't restore its alarms.
 */
import { roleRecord, userRecord } from "../accounts/records.ts";
import { type BucketItem, boltFile, type NestedBucket, pair } from "../bolt/write.ts";
import { alarmMember } from "../proto/maintenance.ts";
import type { Draft, Message } from "../proto/message.ts";
import { varintSize } from "../proto/rows.ts";
import { buckets, encodeRevision, encodeStoredValue, leaseValue, names } from "../store/etcd-schema.ts";
import { type CapturedState, visibleVersions } from "../store/snapshot.ts";
import { sorted } from "../store/sort.ts";
import { runInSlices } from "../store/steps.ts";
import type { KeyVersion } from "../store/version.ts";

const CHUNK_BYTES = 256 * 1024;
/** How many pages are measured or written before other work gets its turn. */
const PAGES_PER_TURN = 64;

/** Yields chunks of about 256 KiB. Only a single larger value makes a larger chunk. */
export async function* etcdFile(captured: CapturedState): AsyncGenerator<Uint8Array, void, void> {
  let chunk: Buffer[] = [];
  let [size, pages] = [0, 0];
  const ordered = { ...captured, leases: await runInSlices(sorted([...captured.leases], byId)) };
  for (const page of boltFile(() => content(ordered))) {
    if (page.length > 0) chunk.push(page);
    size += page.length;
    if (++pages < PAGES_PER_TURN && size < CHUNK_BYTES) continue;
    if (size > 0) yield Buffer.concat(chunk);
    await new Promise((resolve) => setImmediate(resolve));
    [chunk, size, pages] = [[], 0, 0];
  }
  yield Buffer.concat(chunk);
}

/** The file contains no members or versions: the new cluster makes its own when it starts from the file. */
function content(captured: CapturedState): readonly BucketItem[] {
  const filled = [
    bucket(buckets.key, () => revisions(captured)),
    bucket(buckets.lease, () => leases(captured.leases)),
    bucket(buckets.meta, () => meta(captured)),
    bucket(buckets.alarm, () => alarms(captured)),
    bucket(buckets.auth, () => auth(captured)),
    bucket(buckets.authUsers, () => recordsByName(captured.accounts.users, userRecord)),
    bucket(buckets.authRoles, () => recordsByName(captured.accounts.roles, roleRecord)),
  ];
  const empty = Object.values(buckets).filter((name) => !filled.some(({ key }) => key === name));
  return inOrder([...filled, ...empty.map((name) => bucket(name, () => []))]);
}

const bucket = (key: Buffer, items: () => Iterable<BucketItem>): NestedBucket => ({ key, items });

const inOrder = <T extends { readonly key: Uint8Array }>(items: readonly T[]): T[] =>
  items.toSorted((a, b) => Buffer.compare(a.key, b.key));

function* revisions(captured: CapturedState): Generator<BucketItem, void, void> {
  for (const block of visibleVersions(captured))
    for (const version of block) {
      const { modRevision: revision, sub, isTombstone } = version;
      const key = encodeRevision({ revision, sub, isTombstone });
      yield { key, valueBytes: sizeOf(version), value: () => encodeStoredValue(version) };
    }
}

/** Computes the length of `encodeStoredValue(version)` without encoding it. */
function sizeOf(version: KeyVersion): number {
  const size = bytesFieldSize(version.key.length);
  if (version.isTombstone) return size;
  const { createRevision, modRevision, version: count, lease, length } = version;
  return (
    size +
    intFieldSize(createRevision) +
    intFieldSize(modRevision) +
    intFieldSize(count) +
    bytesFieldSize(length) +
    idFieldSize(lease)
  );
}

const bytesFieldSize = (length: number): number => (length === 0 ? 0 : 1 + varintSize(length) + length);
const intFieldSize = (value: number): number => (value === 0 ? 0 : 1 + varintSize(value));

function idFieldSize(value: bigint): number {
  if (value === 0n) return 0;
  const bits = BigInt.asUintN(64, value);
  // Splits the number after five groups of seven bits, so that both halves are exact as numbers.
  const upper = Number(bits >> 35n);
  return 1 + (upper === 0 ? varintSize(Number(bits)) : 5 + varintSize(upper));
}

function* leases(ordered: CapturedState["leases"]): Generator<BucketItem, void, void> {
  for (const { id, ttl } of ordered) {
    const key = Buffer.alloc(8);
    key.writeBigInt64BE(id);
    yield pair(key, leaseValue.encode({ id, ttl }));
  }
}

/** The order of the ids' bytes, in which negative ids come last. */
const byId = ({ id: a }: { readonly id: bigint }, { id: b }: { readonly id: bigint }): number =>
  (a < 0n === b < 0n ? a < b : b < 0n) ? -1 : 1;

/** Each key is a whole alarm, and there are no values. */
const alarms = ({ alarms: active }: CapturedState): BucketItem[] =>
  inOrder(active.map((alarm) => pair(alarmMember.encode(alarm), Buffer.alloc(0))));

function auth({ accounts: { accounts } }: CapturedState): BucketItem[] {
  if (accounts === undefined) return [];
  const revision = Buffer.alloc(8);
  revision.writeBigUInt64BE(BigInt(accounts.revision));
  return [pair(names.authEnabled, Buffer.of(accounts.isEnabled ? 1 : 0)), pair(names.authRevision, revision)];
}

const recordsByName = <T extends { readonly name: string }>(entries: readonly T[], record: Message<T>): BucketItem[] =>
  inOrder(entries.map((entry) => pair(Buffer.from(entry.name), record.encode(entry as Draft<T>))));

/** Index and term are placeholders, which a restore overwrites. etcd 3.6 takes a file without a term for 3.4's. */
function meta({ compactRevision }: CapturedState): BucketItem[] {
  const placeholder = Buffer.from("0000000000000001", "hex");
  const items = [pair(names.consistentIndex, placeholder), pair(names.term, placeholder)];
  if (compactRevision >= 0) {
    const compacted = encodeRevision({ revision: compactRevision, sub: 0, isTombstone: false });
    items.push(pair(names.scheduledCompact, compacted), pair(names.finishedCompact, compacted));
  }
  return inOrder(items);
}
