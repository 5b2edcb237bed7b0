/**
 * Restores a backup with all its metadata: revisions, versions, the history since the last compaction, leases, users
 * and roles. So clients of the original store can continue with it, as after etcd's own restore. Generators yield their
 * cost, counted in keys, so that long work can be spread over event-loop turns.
 *
 * Clients of this store must not mistake the new history for the old one. So if this store was ever written to, the
 * revision and the compact revision are raised to at least its old revision plus 2. Watches wait for the old revision
 * plus 1, so they fail as compacted, and their clients read again.
 */
import { type AccountRows, accountFields, hasRootUser } from "../accounts/snapshot-rows.ts";
import { many, one } from "../proto/fields.ts";
import { alarmMember } from "../proto/maintenance.ts";
import { type Message, message } from "../proto/message.ts";
import { Refused } from "../refused.ts";
import type { DeferredRows } from "./deferred-rows.ts";
import { FIRST_REVISION, type Keyspace, NEVER_COMPACTED } from "./keyspace.ts";
import { MAX_TTL } from "./leases.ts";
import { type LeaseRow, leaseRow, type Totals, totals, type VersionRow, versionRow } from "./records.ts";
import type { Alarm } from "./results.ts";
import { BYTES_PER_KEY, STEP_KEYS, type Steps } from "./steps.ts";

/** What a backup contains besides its keys. */
export interface BackupMetadata extends AccountRows {
  /** The backup's revision and compact revision. May come in any part. */
  readonly totals: Totals | undefined;
  readonly leases: readonly LeaseRow[];
  readonly alarms: readonly Alarm[];
}

export interface BackupPart extends BackupMetadata {
  /** In the order in which they were made. */
  readonly versions: readonly VersionRow[];
}

/** One uploaded part. It avoids field number 1, which the older format (`rows` in `staged-restore.ts`) uses. */
export const backupPart: Message<BackupPart> = message("whitewater.CopyPart", {
  leases: many(2, () => leaseRow),
  alarms: many(3, () => alarmMember),
  versions: many(4, () => versionRow),
  totals: one(5, () => totals),
  ...accountFields,
});

export const emptyMetadata: BackupMetadata = {
  totals: undefined,
  leases: [],
  alarms: [],
  accounts: undefined,
  users: [],
  roles: [],
};

/** The rows that a restore has received. Those in `deferred` follow those in `keys`. */
export interface StagedRows {
  readonly keys: Keyspace;
  readonly deferred: DeferredRows;
}

const lastOf = ({ keys, deferred }: StagedRows): VersionRow | undefined => deferred.last ?? keys.history.last;

/** Adds a part. If the part is out of order, it is refused before anything is taken from it. */
export function* addBackupPart(
  staged: StagedRows,
  metadata: BackupMetadata,
  body: Uint8Array,
  mayLoad: boolean,
): Steps<{ readonly metadata: BackupMetadata; readonly rowCount: number }> {
  const part = backupPart.decode(body);
  checkOrder(lastOf(staged), part.versions);
  if (part.leases.some(({ id, ttl }) => id === 0n || ttl > MAX_TTL)) throw new Refused("malformed");
  if (mayLoad) yield* loadAll(staged.keys, part.versions);
  else if (part.versions.length > 0) staged.deferred.add(body, part.versions);
  return {
    metadata: {
      totals: part.totals ?? metadata.totals,
      leases: [...metadata.leases, ...part.leases],
      alarms: [...metadata.alarms, ...part.alarms],
      accounts: part.accounts ?? metadata.accounts,
      users: [...metadata.users, ...part.users],
      roles: [...metadata.roles, ...part.roles],
    },
    rowCount: part.versions.length,
  };
}

/** Throws Refused unless `versions` are valid, and follow `last` in order. */
export function checkOrder(last: VersionRow | undefined, versions: readonly VersionRow[]): void {
  let before: Pick<VersionRow, "modRevision" | "sub"> = last ?? { modRevision: 0, sub: 0 };
  for (const row of versions) {
    const isLater =
      row.modRevision > before.modRevision || (row.modRevision === before.modRevision && row.sub > before.sub);
    if (!isLater || row.key === "" || row.version < 0 || row.createRevision > row.modRevision)
      throw new Refused("malformed");
    before = row;
  }
}

export function* loadAll(keys: Keyspace, versions: readonly VersionRow[]): Steps<void> {
  let workInKeys = 0;
  for (const row of versions) {
    keys.load(row);
    workInKeys += 1 + row.value.length / BYTES_PER_KEY;
    if (workInKeys < STEP_KEYS) continue;
    yield workInKeys;
    workInKeys = 0;
  }
}

/** Throws Refused unless the backup is complete, and a store could have its content. */
export function checkBackup(
  staged: StagedRows,
  metadata: BackupMetadata,
): Pick<Totals, "revision" | "compactRevision"> {
  if (metadata.totals === undefined) throw new Refused("replacement-incomplete");
  if (!hasRootUser(metadata)) throw new Refused("malformed");
  const { revision, hasBeenCompacted } = metadata.totals;
  const compactRevision = hasBeenCompacted ? metadata.totals.compactRevision : NEVER_COMPACTED;
  if ((lastOf(staged)?.modRevision ?? 0) > revision || compactRevision > revision) throw new Refused("malformed");
  return { revision, compactRevision };
}

/** Prepares `keys` to replace a store whose revision is `oldRevision`. Returns the keys of each lease. */
export function* prepareRestoredKeys(
  { keys, deferred }: StagedRows,
  { revision, compactRevision }: ReturnType<typeof checkBackup>,
  oldRevision: number,
): Steps<ReadonlyMap<bigint, Set<string>>> {
  for (const part of deferred.drain()) {
    const { versions } = backupPart.decode(part);
    // Parts from a snapshot are too short for `loadAll` to pause.
    yield versions.length;
    yield* loadAll(keys, versions);
  }
  const minRevision = oldRevision === FIRST_REVISION ? NEVER_COMPACTED : oldRevision + 2;
  keys.revision = Math.max(revision, FIRST_REVISION, minRevision);
  keys.compactRevision = Math.max(compactRevision, minRevision);
  const keysByLease = new Map<bigint, Set<string>>();
  for (const { found, scanned } of keys.scan("", "\0", keys.revision)) {
    for (const { key, lease } of found) if (lease !== 0n) addLeaseKey(keysByLease, lease, key);
    yield scanned;
  }
  return keysByLease;
}

function addLeaseKey(keysByLease: Map<bigint, Set<string>>, lease: bigint, key: string): void {
  const keys = keysByLease.get(lease);
  if (keys === undefined) keysByLease.set(lease, new Set([key]));
  else keys.add(key);
}
