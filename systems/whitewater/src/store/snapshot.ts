/**
 * Serializes the state to a snapshot stream, and reads it back. Writes may continue meanwhile: revisions never change,
 * and newer ones are left out.
 *
 * @format whitewater: Raft's snapshots
 * A member's whole state. It includes any unfinished restore, so that a member starting from the snapshot can apply
 * that restore's remaining parts.
 * @since preview 2: users and roles, if there have ever been any. Older releases refuse such a snapshot, and don't
 * start. They also can't continue an unfinished restore from a snapshot.
 * @since 0.4.0: the `label` of a restore, and field 23 with the reason why the store is closed. Older releases ignore
 * both, and serve clients.
 * @since 0.5.0: field 30, with the backup agent's note. Older members ignore it, and an older standby stops.
 */
import { crc32 } from "node:zlib";
import type { Accounts } from "../accounts/accounts.ts";
import { type AccountRows, loadAccounts } from "../accounts/snapshot-rows.ts";
import { backupPart, loadAll } from "./backup-restore.ts";
import { type Footprint, quotaBytesOf } from "./footprint.ts";
import { type Frame, frame, framesOf, lengthPrefix, magic, magicWithAccounts } from "./frames.ts";
import type { Block } from "./history.ts";
import type { VersionRow } from "./records.ts";
import {
  type FinishedRestore,
  mayLoad,
  noRows,
  putAll,
  type RestoreMemory,
  type StagedRestore,
} from "./staged-restore.ts";
import { alarmKey, attachToLease, emptyState, footprintOf, footprintWithRestore, type State } from "./state.ts";
import type { Steps } from "./steps.ts";
import { versionFrame } from "./version-frame.ts";

const CHUNK_BYTES = 256 * 1024;
const KEYS_PER_FRAME = 64;

/** Everything that a snapshot or backup needs, captured at one moment. */
export interface CapturedState {
  readonly revision: number;
  readonly compactRevision: number;
  readonly leases: readonly { readonly id: bigint; readonly ttl: number; readonly renewals: number }[];
  readonly alarms: readonly { readonly memberId: bigint; readonly alarm: number }[];
  readonly accounts: AccountRows;
  readonly blocks: readonly Block[];
  /** The last finished restore, for a client that asks for its outcome again. */
  readonly finishedRestore: FinishedRestore | undefined;
  /** The restore that is under way. `metadata` is set in it if it restores revisions, and not only keys and values. */
  readonly stagedRestore: StagedRestore | undefined;
  /** What that restore has received so far. */
  readonly stagedRows: readonly Block[];
  readonly deferredParts: readonly Uint8Array[];
  readonly closedReason?: string | undefined;
  readonly agentNote?: string | undefined;
}

const captureAccounts = ({ isEnabled, revision, users, roles, isUntouched }: Accounts): AccountRows => ({
  accounts: isUntouched ? undefined : { isEnabled, revision },
  users: [...users.values()],
  roles: [...roles.values()],
});

export function capture(state: State): CapturedState {
  const { keys, leases, alarms, accounts, finishedRestore, stagedRestore, closedReason, agentNote } = state;
  return {
    revision: keys.revision,
    compactRevision: keys.compactRevision,
    leases: [...leases.all()].map(({ id, ttl, renewals }) => ({ id, ttl, renewals })),
    alarms: [...alarms.values()],
    accounts: captureAccounts(accounts),
    blocks: keys.history.capture(),
    finishedRestore,
    stagedRestore,
    stagedRows: stagedRestore?.keys.history.capture() ?? [],
    deferredParts: stagedRestore?.deferred.capture() ?? [],
    closedReason,
    agentNote,
  };
}

/** Yields chunks of about 256 KiB. Only a single larger value makes a larger chunk. */
export async function* write(index: number, captured: CapturedState): AsyncGenerator<Uint8Array, void, void> {
  let parts: Buffer[] = [captured.accounts.accounts === undefined ? magic : magicWithAccounts];
  let size = magic.length;
  let frames = 0;
  let sum = 0;
  for (const content of contents(index, captured)) {
    sum = crc32(content, sum);
    frames++;
    parts.push(lengthPrefix(content), content);
    size += content.length + 4;
    if (size < CHUNK_BYTES) continue;
    yield Buffer.concat(parts);
    await new Promise((resolve) => setImmediate(resolve));
    parts = [];
    size = 0;
  }
  const last = frame.encode({ end: { frames, sum } });
  yield Buffer.concat([...parts, lengthPrefix(last), last]);
}

function* contents(index: number, captured: CapturedState): Generator<Buffer, void, void> {
  const { revision, compactRevision } = captured;
  const hasBeenCompacted = compactRevision >= 0;
  yield frame.encode({ totals: { revision, index, hasBeenCompacted, compactRevision: Math.max(0, compactRevision) } });
  for (let start = 0; start < captured.leases.length; start += KEYS_PER_FRAME)
    yield frame.encode({ leases: captured.leases.slice(start, start + KEYS_PER_FRAME) });
  if (captured.alarms.length > 0) yield frame.encode({ alarms: captured.alarms });
  yield* accountsOf(captured.accounts);
  for (const visible of visibleVersions(captured))
    for (const versions of grouped(visible, sizeOf)) yield versionFrame("versions", versions);
  if (captured.finishedRestore !== undefined) yield frame.encode({ finishedRestore: captured.finishedRestore });
  if (captured.closedReason !== undefined) yield frame.encode({ closedReason: captured.closedReason });
  if (captured.agentNote !== undefined) yield frame.encode({ agentNote: captured.agentNote });
  yield* stagedRestoreFrames(captured);
}

function* accountsOf({ accounts, users, roles }: AccountRows): Generator<Buffer, void, void> {
  if (accounts !== undefined) yield frame.encode({ accounts });
  for (let start = 0; start < users.length; start += KEYS_PER_FRAME)
    yield frame.encode({ users: users.slice(start, start + KEYS_PER_FRAME) });
  for (const role of roles) yield frame.encode({ roles: [role] });
}

/** Yields, block by block, the revisions that readers can see. Those made after the capture are left out. */
export function* visibleVersions({ blocks, revision, compactRevision }: CapturedState): Generator<Block, void, void> {
  for (const block of blocks)
    yield block.filter((version) => version.modRevision <= revision && !version.isDeadAt(compactRevision));
}

/** The last block may by now contain rows that were added after the copied index. They are left out. */
function* stagedRestoreFrames({
  stagedRestore,
  stagedRows,
  deferredParts,
}: CapturedState): Generator<Buffer, void, void> {
  if (stagedRestore === undefined) return;
  const { rowCount, metadata } = stagedRestore;
  yield frame.encode({ stagedRestore });
  let rowsLeft = rowCount;
  for (const block of stagedRows) {
    const capturedRows = block.slice(0, rowsLeft);
    rowsLeft -= capturedRows.length;
    for (const group of grouped(capturedRows, sizeOf))
      yield metadata === undefined
        ? frame.encode({ stagedRows: group.map(({ key, value }) => ({ key, value })) })
        : versionFrame("stagedVersions", group);
  }
  for (const part of deferredParts)
    for (const stagedVersions of grouped(backupPart.decode(part).versions, quotaBytesOf))
      yield frame.encode({ stagedVersions });
}

const sizeOf = ({ sizeBytes }: Block[number]): number => sizeBytes;

/** Groups versions for one frame: at most 64, and at most a chunk's bytes, unless a single value is larger. */
function* grouped<T extends VersionRow>(
  versions: readonly T[],
  bytesOf: (version: T) => number,
): Generator<T[], void, void> {
  let group: T[] = [];
  let size = 0;
  for (const version of versions) {
    const bytes = bytesOf(version);
    if (group.length === KEYS_PER_FRAME || (group.length > 0 && size + bytes > CHUNK_BYTES)) {
      yield group;
      [group, size] = [[], 0];
    }
    group.push(version);
    size += bytes;
  }
  if (group.length > 0) yield group;
}

export interface ReadObserver {
  /** Called after each frame with the memory that is taken so far. It may throw to end the reading. */
  readonly onLoaded?: ((footprint: Footprint) => void) | undefined;
  /** See `framesOf`. */
  readonly onUnknown?: (() => void) | undefined;
}

/** Reads the state from `chunks`, which may be split anywhere. Throws WhitewaterError `bad-snapshot`. */
export async function read(
  chunks: AsyncIterable<Uint8Array>,
  hasRoom: RestoreMemory["hasRoom"] = () => true,
  { onLoaded, onUnknown }: ReadObserver = {},
): Promise<{ state: State; index: number }> {
  const state = emptyState();
  let index = 0;
  for await (const part of framesOf(chunks, onUnknown)) {
    index = part.totals?.index ?? index;
    if (part.closedReason !== "") state.closedReason = part.closedReason;
    if (part.agentNote !== "") state.agentNote = part.agentNote;
    load(state, part);
    loadAccounts(state.accounts, part);
    for (const _ of loadStagedRestore(state, part, hasRoom)); // Runs the generator to its end.
    onLoaded?.(footprintWithRestore({ footprint: footprintOf(state), stagedRestore: state.stagedRestore }));
  }
  return { state, index };
}

function load({ keys, leases, alarms }: State, part: Frame): void {
  if (part.totals !== undefined) {
    keys.revision = part.totals.revision;
    if (part.totals.hasBeenCompacted) keys.compactRevision = part.totals.compactRevision;
  }
  for (const { id, ttl, renewals } of part.leases) leases.grant(id, ttl, renewals);
  for (const alarm of part.alarms) alarms.set(alarmKey(alarm), alarm);
  for (const row of part.versions) attachToLease({ leases }, keys.load(row));
}

function* loadStagedRestore(state: State, part: Frame, hasRoom: RestoreMemory["hasRoom"]): Steps<void> {
  const { finishedRestore, stagedRestore, stagedRows, stagedVersions } = part;
  if (finishedRestore !== undefined) state.finishedRestore = finishedRestore;
  if (stagedRestore !== undefined) state.stagedRestore = { ...stagedRestore, ...noRows() };
  if (state.stagedRestore === undefined) return;
  yield* putAll(state.stagedRestore.keys, stagedRows);
  if (stagedVersions.length === 0) return;
  if (mayLoad(state, state.stagedRestore, hasRoom)) yield* loadAll(state.stagedRestore.keys, stagedVersions);
  else state.stagedRestore.deferred.add(backupPart.encode({ versions: stagedVersions }), stagedVersions);
}
