/** ARCHIVE: what the backup agent (../../archive) asks a member. */
import type { Lineage } from "@coracle/base/history";
import type { Entry, MemberLog, Position } from "@coracle/lease-log";
import { allocate } from "../../buffers.ts";
import { messageOf } from "../../errors.ts";
import { NOT_AN_INTEGER, OK, type Reply, ReplyError } from "../../reply.ts";
import { ownSlots } from "../../shards/record.ts";
import type { SlotRanges } from "../../shards/slot.ts";
import type { Endpoint } from "../../shards/topology.ts";
import type { ShardProgress, Shards } from "../../shards/types.ts";
import { ByteReader, sizedLength, varintSize, writeSized, writeVarint } from "../../store/encoding/bytes.ts";
import { usedBytesOf } from "../../store/lmdb/pages.ts";
import { canReadNow, checkIntact, checkPrimary, failureReply } from "../access.ts";
import { activeShards, type Backend, type Closure } from "../backend.ts";
import { reasonIn } from "../closure.ts";
import type { Args } from "../command.ts";
import type { SessionCommand } from "../session/command.ts";
import type { Session } from "../session/session.ts";
import { container } from "./container.ts";
import { sendSnapshot } from "./server.ts";

/** Clients wait while a batch is checked and copied, which takes about a millisecond at this size. */
export const MAX_BATCH_BYTES = 1024 * 1024;
const MAX_NOTE_BYTES = 32 * 1024;
const BAD_NOTE = new ReplyError(`ERR ARCHIVE OPEN takes one note, of at most ${MAX_NOTE_BYTES} bytes`);
const NO_LOG = new ReplyError("ERR this server keeps no log");
const UNSURE_PRIMARY = new ReplyError("TRYAGAIN this member is not sure to be the primary");

/** The reply to ARCHIVE MEMBER, as JSON. */
export interface MemberReport {
  readonly id: string;
  readonly shard: number;
  /** Absent until the member, or its shard, has joined a store. */
  readonly store: string | undefined;
  /** `primary` only while no other member can be, and `replica` only while it is in sync. */
  readonly role: "primary" | "replica" | "none";
  readonly applied: Position;
  /** Absent before 0.5.0. */
  readonly lineage?: Lineage | undefined;
  /** Those of its shard. Absent in a store without shards, and until the shard has joined. */
  readonly slots: SlotRanges | undefined;
  /** Whether its shard has never had slots while nobody serves some, as after the loss of all its disks. */
  readonly mayHaveLostData: boolean;
  /** Whether it knows ARCHIVE PAGES. Absent before 0.4.0. */
  readonly servesPages?: boolean;
  /** Whether it knows ARCHIVE CLOSE. Absent before 0.4.0. */
  readonly canClose?: boolean;
  /** Absent before 0.5.0. */
  readonly closed?: Closure["state"] | undefined;
  /** About what a page copy takes. Absent before 0.4.0. */
  readonly usedBytes?: number;
  /** The shards that have slots or may get some. */
  readonly shards: readonly number[];
  /** Those of them that have none, and are in no move. Absent before 0.5.0. */
  readonly idleShards?: readonly number[];
  /** The members of all shards. Kubernetes tells a member of a new address long before DNS caches expire. */
  readonly members: readonly (Endpoint & { readonly shard: number })[];
}

function reportOf(backend: Backend): MemberReport {
  const { log, store, shards: { topology } = {} } = backend;
  const { id, role, inSync, lineage } = log.status();
  const shards = activeShards(backend);
  const record = store.isRestoring ? undefined : store.ownership.record;
  const hasHadSlots = record !== undefined && (record.claims.length > 0 || record.incoming !== undefined);
  const isReplica = role === "replica" && inSync.includes(id) && !store.isRestoring && !backend.dataProblem?.();
  return {
    id,
    shard: topology?.shard ?? 0,
    store: shards ? record?.storeId : log.dataId,
    role: canReadNow(backend) ? "primary" : isReplica ? "replica" : "none",
    applied: store.applied(),
    lineage,
    slots: record && ownSlots(record),
    mayHaveLostData: shards !== undefined && !hasHadSlots && shards.progress().slotsUnavailable > 0,
    servesPages: store.baseBackup !== undefined,
    canClose: backend.closure !== undefined,
    closed: backend.closure?.state,
    usedBytes: usedBytesOf(store.use) + store.use.pendingBytes,
    ...(shards ? shardsInUse(shards) : { shards: [0] }),
    members: (topology?.groups() ?? []).flatMap(({ shard, members }) =>
      members.map(({ client }) => ({ ...client, shard })),
    ),
  };
}

/** A shard whose pods are pending, or whose disks are of another store, must not hold back the others. */
function shardsInUse(shards: Shards): Pick<MemberReport, "shards" | "idleShards"> {
  const { shards: rows, slotsUnavailable } = shards.progress();
  const present = shards.topology.groups().map(({ shard }) => shard);
  const mayHaveKeys = ({ slots, isBusy }: ShardProgress): boolean => slots > 0 || isBusy || slotsUnavailable > 0;
  const idle = rows.filter((row) => !mayHaveKeys(row) && row.isReachable && present.includes(row.shard));
  return {
    shards: rows.filter((row) => mayHaveKeys(row) || idle.includes(row)).map(({ shard }) => shard),
    idleShards: idle.map(({ shard }) => shard),
  };
}

/**
 * ARCHIVE LOG from max-bytes. Answers the epoch of the entry before `from`; the time; 1 if no later entry than these
 * was acknowledged before that time; the packed entries; and, since 0.5.0, the lineage as JSON, or null. Answers null
 * if the log does not reach to `from`.
 */
async function readLog({ server: { backend } }: Session, args: Args): Promise<Reply> {
  const refusal = checkIntact(backend) ?? checkPrimary(backend);
  if (refusal) return refusal;
  if (!canReadNow(backend)) return UNSURE_PRIMARY;
  if (!backend.log.readCommitted) return NO_LOG;
  return readEntries(backend, backend.log.readCommitted.bind(backend.log), args);
}

/** ARCHIVE DIGEST cursor. Answers a `ContentPart` as JSON. The first part's cursor is empty. */
async function digestPart({ server: { backend } }: Session, args: Args): Promise<Reply> {
  const refusal = checkIntact(backend) ?? checkPrimary(backend);
  if (refusal) return refusal;
  const { store } = backend;
  const position = store.applied();
  try {
    const part = canReadNow(backend) && (await store.digest?.(String(args[1]) || undefined));
    return part ? JSON.stringify({ ...part, position, version: store.digestVersion }) : UNSURE_PRIMARY;
  } catch (error) {
    return failureReply(backend, error);
  }
}

/** ARCHIVE FINAL from max-bytes. Like LOG, for what a member had applied when it stopped. */
async function readFinalLog({ server: { backend } }: Session, args: Args): Promise<Reply> {
  const reader = backend.finalLog?.take();
  if (!reader) return new ReplyError("ERR this member offers no final log; see ARCHIVE WATCH");
  return checkIntact(backend) ?? readEntries(backend, reader, args);
}

/** Answers `running`, `stopping` or `stopped`. A watched member that stops waits briefly for ARCHIVE RELEASE. */
async function watch({ server: { backend }, client }: Session): Promise<Reply> {
  const startedAt = performance.now();
  const state = await backend.finalLog?.poll();
  client.waited(performance.now() - startedAt);
  return state ?? NO_LOG;
}

function release({ server: { backend } }: Session): Reply {
  backend.finalLog?.release();
  return OK;
}

/** Answers an `InstallOffer`, or null. The data goes to the port that it names, where the members' secret is needed. */
async function offerToInstall({ server: { backend } }: Session, isPartial: boolean): Promise<Reply> {
  const refuse = (error: unknown) => new ReplyError(`ERR this member can't take a backup now: ${messageOf(error)}`);
  return backend.installer?.offer(isPartial).then((offer) => JSON.stringify(offer), refuse) ?? null;
}

/** Answers at once: 1 if this member is the primary and the order has taken full effect, else 0. Repeat it until then. */
function setClosed({ server: { backend } }: Session, reason: string | undefined, note?: string): Reply {
  return backend.closure ? Number(backend.closure.order(reason, note)) : NO_LOG;
}

/** ARCHIVE OPEN [note] */
function open(session: Session, [, note, ...others]: Args): Reply {
  if (others.length > 0 || (note?.length ?? 0) > MAX_NOTE_BYTES) return BAD_NOTE;
  return setClosed(session, undefined, note?.toString());
}

async function readEntries(backend: Backend, reader: MemberLog["readCommitted"], args: Args): Promise<Reply> {
  const [from = 0, maxBytes = 0] = args.slice(1).map((arg) => (arg.length < 16 ? Number(String(arg)) : 0));
  if (![from, maxBytes].every((value) => Number.isSafeInteger(value) && value > 0)) return NOT_AN_INTEGER;
  // Before the log checks that it leads: after a pause of this process, a later time could be a successor's.
  const nowMs = backend.store.clockMs();
  try {
    const read = await reader(from, Math.min(maxBytes, MAX_BATCH_BYTES));
    if (!read) return null;
    const lineage = read.lineage ? JSON.stringify(read.lineage) : null;
    return [read.previous.epoch, nowMs, Number(read.isComplete), packEntries(read.entries), lineage];
  } catch (error) {
    return failureReply(backend, error);
  }
}

/** Each entry is its epoch as a varint, and its length-prefixed command. */
function packEntries(entries: readonly Entry[]): Buffer {
  const packed = allocate(
    entries.reduce((sum, { epoch, command }) => sum + varintSize(epoch) + sizedLength(command), 0),
  );
  let at = 0;
  for (const { epoch, command } of entries) at = writeSized(packed, command, writeVarint(packed, epoch, at));
  return packed;
}

export function unpackEntries(from: number, packed: Uint8Array): readonly Entry[] {
  const entries: Entry[] = [];
  for (const reader = new ByteReader(packed); !reader.atEnd;)
    entries.push({ epoch: reader.varint(), index: from + entries.length, command: reader.sized() });
  return entries;
}

const { subcommands, run } = container<Session, [], Promise<Reply>>("archive", {
  MEMBER: { arity: 2, run: ({ server }) => JSON.stringify(reportOf(server.backend)) },
  // Unlike SNAPSHOT's, these copies have all that later entries may refer to: an unfinished restore, and slots in a move.
  BASE: { arity: 2, run: (session) => sendSnapshot(session, "snapshot") },
  PAGES: { arity: 2, run: (session) => sendSnapshot(session, "baseBackup") },
  LOG: { arity: 4, run: readLog },
  DIGEST: { arity: 3, run: digestPart },
  WATCH: { arity: 2, run: watch },
  FINAL: { arity: 4, run: readFinalLog },
  RELEASE: { arity: 2, run: release },
  INSTALL: { arity: 2, run: (session) => offerToInstall(session, false) },
  // It is asked every few seconds, so it needs no Kubernetes API.
  STANDBY: { arity: 2, run: (session) => offerToInstall(session, true) },
  CLOSE: { arity: 3, run: (session, args) => setClosed(session, reasonIn(args[1] as Buffer)) },
  OPEN: { arity: -2, run: open },
});

const IN_MULTI = new ReplyError("ERR ARCHIVE is not allowed inside MULTI");

export const ARCHIVE_COMMAND: SessionCommand = {
  kind: "session",
  name: "archive",
  arity: -2,
  // Not `readonly`: a user with +@read must not see deleted values, or other users' password hashes.
  flags: ["admin", "all-keys"],
  summary: "Serves base backups and the log to the backup agent.",
  insideMulti: true,
  subcommands,
  run: (session, args) => (session.transaction.isOpen ? IN_MULTI : run(session, args)),
};
