/**
 * Checks and digests a snapshot as it streams by. The digest covers the logical content, however a member has grouped it
 * into frames. Archives keep these digests, so what goes into them must not change.
 */
import { createHash } from "node:crypto";
import type { Chunks } from "@coracle/backup/archive";
import { roleRecord, type User, userRecord } from "../accounts/records.ts";
import { hasRootUser } from "../accounts/snapshot-rows.ts";
import { WhitewaterError } from "../errors.ts";
import { alarmMember } from "../proto/maintenance.ts";
import { Refused } from "../refused.ts";
import { checkOrder } from "./backup-restore.ts";
import { type Frame, framesOf, lengthPrefix } from "./frames.ts";
import { leaseRow, type VersionRow, versionRow } from "./records.ts";

const unusable = (why: string): WhitewaterError =>
  new WhitewaterError("bad-snapshot", `A restore would refuse this snapshot: ${why}.`);

/** Rejects with `bad-snapshot` if a restore would refuse the content. */
export function digestSnapshot(chunks: Chunks): Promise<string> {
  return digestFrames(framesOf(chunks));
}

export async function digestFrames(frames: AsyncIterable<Frame>): Promise<string> {
  const hash = createHash("sha256");
  const users: User[] = [];
  let totals: Frame["totals"];
  let accounts: Frame["accounts"];
  let last: VersionRow | undefined;
  try {
    for await (const frame of frames) {
      checkOrder(last, frame.versions);
      last = frame.versions.at(-1) ?? last;
      totals ??= frame.totals;
      accounts ??= frame.accounts;
      users.push(...frame.users);
      for (const row of rowsOf(frame, totals?.compactRevision ?? 0)) hash.update(lengthPrefix(row)).update(row);
    }
  } catch (error) {
    throw error instanceof Refused ? unusable("its revisions are invalid or out of order") : error;
  }
  if (!totals || Math.max(last?.modRevision ?? 0, totals.compactRevision) > totals.revision)
    throw unusable("it is ahead of its own revision");
  if (!hasRootUser({ accounts, users, roles: [] })) throw unusable("authentication is on, but there is no root user");
  const counters = [totals.revision, totals.compactRevision, accounts?.isEnabled, accounts?.revision];
  return hash.update(JSON.stringify(counters)).digest("hex");
}

function* rowsOf({ leases, alarms, users, roles, versions }: Frame, compactRevision: number): Iterable<Buffer> {
  for (const lease of leases) yield leaseRow.encode(lease);
  for (const alarm of alarms) yield alarmMember.encode(alarm);
  for (const user of users) yield userRecord.encode(user);
  for (const role of roles) yield roleRecord.encode(role);
  // Members differ in whether they still have the deletions at the compact revision; see `store/digest.ts`.
  for (const row of versions) if (row.version > 0 || row.modRevision > compactRevision) yield versionRow.encode(row);
}
