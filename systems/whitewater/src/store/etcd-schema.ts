/**
 * What etcd stores in each bucket of its database: https://github.com/etcd-io/etcd, `server/storage/schema` and
 * `server/storage/mvcc`.
 */
import { id, int } from "../proto/fields.ts";
import { keyValue } from "../proto/kv.ts";
import { message } from "../proto/message.ts";
import type { KeyVersion } from "./version.ts";

export const buckets = {
  alarm: Buffer.from("alarm"),
  auth: Buffer.from("auth"),
  authRoles: Buffer.from("authRoles"),
  authUsers: Buffer.from("authUsers"),
  cluster: Buffer.from("cluster"),
  /** Every revision that is kept, from `RevisionKey` to `mvccpb.KeyValue`. */
  key: Buffer.from("key"),
  lease: Buffer.from("lease"),
  members: Buffer.from("members"),
  membersRemoved: Buffer.from("members_removed"),
  meta: Buffer.from("meta"),
} as const;

/** Keys in `meta` and `auth`. */
export const names = {
  consistentIndex: Buffer.from("consistent_index"),
  term: Buffer.from("term"),
  scheduledCompact: Buffer.from("scheduledCompactRev"),
  finishedCompact: Buffer.from("finishedCompactRev"),
  authEnabled: Buffer.from("authEnabled"),
  authRevision: Buffer.from("authRevision"),
} as const;

export const leaseValue = message("leasepb.Lease", { id: id(1), ttl: int(2), remainingTtl: int(3) });

export interface RevisionKey {
  readonly revision: number;
  /** Its position among the changes of one revision. */
  readonly sub: number;
  readonly isTombstone: boolean;
}

const PLAIN_BYTES = 17;
export const MAX_REVISION_BYTES = PLAIN_BYTES + 1;
const SEPARATOR = 0x5f;
const TOMBSTONE = 0x74;

/** Encodes two numbers of eight bytes, big-endian, with `_` between them. For a deletion, `t` follows. */
export function encodeRevision(key: RevisionKey): Buffer {
  const bytes = Buffer.allocUnsafe(key.isTombstone ? MAX_REVISION_BYTES : PLAIN_BYTES);
  writeRevision(bytes, 0, key);
  return bytes;
}

/** Like `encodeRevision`. Returns the position after it. */
export function writeRevision(target: Buffer, at: number, { revision, sub, isTombstone }: RevisionKey): number {
  target[writeNumber(target, at, revision)] = SEPARATOR;
  const end = writeNumber(target, at + 9, sub);
  return isTombstone ? target.writeUInt8(TOMBSTONE, end) : end;
}

const writeNumber = (target: Buffer, at: number, value: number): number =>
  target.writeUInt32BE(value >>> 0, target.writeUInt32BE(Math.floor(value / 2 ** 32), at));

/** Returns undefined if `key` is not a revision, or if its number is too large to be exact here. */
export function decodeRevision(key: Buffer): RevisionKey | undefined {
  const isTombstone = key.length === PLAIN_BYTES + 1 && key[PLAIN_BYTES] === TOMBSTONE;
  if ((key.length !== PLAIN_BYTES && !isTombstone) || key[8] !== SEPARATOR) return undefined;
  const [revision, sub] = [numberAt(key, 0), numberAt(key, 9)];
  return Number.isSafeInteger(revision) && Number.isSafeInteger(sub) ? { revision, sub, isTombstone } : undefined;
}

/** Encodes what etcd stores for a revision. For a deletion, that is only the key. */
export const encodeStoredValue = (version: KeyVersion): Buffer =>
  keyValue.encode(version.isTombstone ? { key: version.key } : version);

/** Reads a number of 64 bits, rounded above 2^53. */
const numberAt = (key: Buffer, at: number): number => key.readUInt32BE(at) * 2 ** 32 + key.readUInt32BE(at + 4);
