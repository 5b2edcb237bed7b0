/**
 * REPLACEMENT, kvstore's own command for restoring a backup. A client calls BEGIN, uploads new content for the whole
 * store in numbered parts, and calls FINISH, which swaps it in atomically (store/apply/staged-restore.ts). If the
 * client disconnects before, the parts are dropped, unless it has begun with RESUME. SUBCOMMANDS below lists the
 * arguments.
 */

import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "../../errors.ts";
import { NOT_AN_INTEGER, OK, type Reply, ReplyError, SYNTAX_ERROR } from "../../reply.ts";
import { SETTING_KINDS } from "../../shards/settings/entry.ts";
import { operation } from "../../store/apply/operations.ts";
import { activeRestore, restoreOperation } from "../../store/apply/staged-restore.ts";
import { DIRECTORY_KEY } from "../../store/databases/directory.ts";
import { DB_PREFIX_BYTES } from "../../store/databases/physical-db-rows.ts";
import { encodeOperation, type Operation } from "../../store/encoding/entry.ts";
import { parseInteger } from "../../store/encoding/numbers.ts";
import { MAX_TIME_MS, NO_EXPIRY_TAG, storedValue } from "../../store/encoding/value.ts";
import { MAX_KEY_BYTES, MAX_ROW_KEY_BYTES } from "../../store/keyspace.ts";
import {
  isBookkeepingKey,
  isMetadataKey,
  isMetadataOfKind,
  METADATA_KINDS,
  type MetadataKind,
  readAllMetadata,
  versionOf,
} from "../../store/metadata.ts";
import { sumPage } from "../../store/row-sums.ts";
import { STAGED_RESTORE_VERSION } from "../../store/versions.ts";
import {
  checkDatabasesFormat,
  checkResumableVersion,
  checkSplitStringsFormat,
  checkVersions,
  checkWritable,
} from "../access.ts";
import { activeShards, isPrimary } from "../backend.ts";
import { planAdoption } from "../cluster/adoption.ts";
import { servedRanges } from "../cluster/layout.ts";
import { type Args, at, hasArity, KEY_TOO_LONG, keyword } from "../command.ts";
import { selectedBy } from "../databases.ts";
import type { SessionCommand } from "../session/command.ts";
import type { ServerContext } from "../session/context.ts";
import type { Session } from "../session/session.ts";
import { keepPresent, stampRestored } from "../settings/restore.ts";
import { container, type Subcommands } from "./container.ts";
import { findRestoreCommand } from "./dumps.ts";
import { checkFrozen, freeze, renewFreeze } from "./freeze.ts";
import { libraryToRestore } from "./functions.ts";

const RETRY_MS = 250;
const FLUSH_REPLY_MS = 1000;
const NO_SUCH_RESTORE = new ReplyError("ERR no such restore is under way");
const IN_MULTI = new ReplyError("ERR REPLACEMENT inside MULTI is not allowed");

const MOVES_NOT_PAUSED = new ReplyError(
  "ERR this kvstore has shards, which must be restored together: use `kvstore restore` of its version. Nothing was changed",
);

/** Stops slot migration for this shard until the client disconnects. Replies with its slots, as JSON. */
async function pauseSlotMoves(session: Session): Promise<Reply> {
  const { backend } = session.server;
  const shards = activeShards(backend);
  if (!shards) return new ReplyError("ERR this kvstore has no shards");
  const refusal = checkWritable(backend, undefined);
  if (refusal) return refusal;
  session.movePause ??= new AbortController();
  return shards.holdMoves(session.movePause.signal).then(
    () => JSON.stringify(servedRanges(shards)),
    (error: unknown) => new ReplyError(`TRYAGAIN the slots of this shard could not be held: ${messageOf(error)}`),
  );
}

/** Replies with the id of the restore, the maximum size of an argument, and what `resume` answers. */
async function begin(session: Session, step: "begin" | "resume", args: Args = []): Promise<Reply> {
  const { backend } = session.server;
  const refusal = checkWritable(backend, undefined) ?? checkVersions(backend, STAGED_RESTORE_VERSION);
  if (refusal) return refusal;
  if (activeShards(backend) && !session.movePause) return MOVES_NOT_PAUSED;
  const id = randomBytes(8).toString("hex");
  session.restoreId = id;
  const reply = await session.commit(restoreOperation(step, id, args));
  if (reply instanceof ReplyError) return reply;
  const { parts } = backend.store.stagedScratch();
  const sent = new Set(METADATA_KINDS.filter((kind) => versionOf(parts, kind) !== undefined));
  lastRestores.set(session.server, { id, sent });
  return [id, session.server.maxBulkBytes, ...(Array.isArray(reply) ? reply : [])];
}

function resume(session: Session, [, ...options]: Args): Reply | Promise<Reply> {
  if (options.length > 1 || options.some((option) => keyword(option) !== "ANEW")) return SYNTAX_ERROR;
  return checkResumableVersion(session.server.backend) ? begin(session, "begin") : begin(session, "resume", options);
}

/** Replies within a second, so that the client can tell slow work from none. */
async function flush({ server }: Session, [, id]: Args): Promise<Reply> {
  const { store } = server.backend;
  const staged = activeRestore(store.staged, String(id));
  if (staged instanceof ReplyError) return staged;
  const last = lastRestores.get(server);
  if (last?.id !== staged.id) return NO_SUCH_RESTORE;
  last.flushed ??= store.flushStaged().then(
    () => OK,
    (error: unknown) => new ReplyError(`MISCONF ${messageOf(error)}`),
  );
  return (
    (await Promise.race([last.flushed, delay(FLUSH_REPLY_MS, undefined, { ref: false })])) ?? store.use.pendingBytes
  );
}

function readBack({ server }: Session, [, id, cursor]: Args): Reply {
  const { store } = server.backend;
  const staged = activeRestore(store.staged, String(id));
  if (staged instanceof ReplyError) return staged;
  const { next = null, sums } = sumPage(store.stagedScratch().scratch(), cursor as Buffer);
  return [next, sums.rows, sums.strings, sums.others];
}

/** PART id number (key expiry value)*: string keys. The expiry is in milliseconds since 1970, or empty. */
function planPart([, id, number, ...triples]: Args): Operation | ReplyError {
  if (triples.length % 3 !== 0) return SYNTAX_ERROR;
  const pairs: Buffer[] = [];
  for (let i = 0; i < triples.length; i += 3) {
    const [key, expiry, value] = [at(triples, i), at(triples, i + 1), at(triples, i + 2)];
    const expiresAt = expiry.length === 0 ? undefined : Number(parseInteger(expiry) ?? -1);
    if (key.length > MAX_KEY_BYTES) return KEY_TOO_LONG;
    if (expiresAt !== undefined && (expiresAt < 0 || expiresAt > MAX_TIME_MS)) return NOT_AN_INTEGER;
    pairs.push(key, storedValue(value, expiresAt));
  }
  return restoreOperation("add", String(id), [String(number), ...pairs]);
}

/** The longest allowed key of a row. Metadata may be longer if it never expires, as it needs no expiry index entry. */
function maxKeyBytes(name: RowsOperation, key: Buffer, bytes: Buffer): number {
  if (name === "add") return MAX_KEY_BYTES;
  const neverExpires = name === "extendPart" || bytes[0] === NO_EXPIRY_TAG;
  return neverExpires && isMetadataKey(key) ? MAX_ROW_KEY_BYTES : DB_PREFIX_BYTES + MAX_KEY_BYTES;
}

type RowsOperation = "add" | "addParts" | "extendPart";

const planRows =
  (name: RowsOperation) =>
  ([, id, ...rest]: Args): Operation | ReplyError => {
    const isTooLong = (key: Buffer, i: number) => i % 2 === 1 && key.length > maxKeyBytes(name, key, at(rest, i + 1));
    const isInvalid = rest.length % 2 === 0 || rest.some(isTooLong);
    return isInvalid ? SYNTAX_ERROR : restoreOperation(name, String(id), rest);
  };

function runCommands(session: Session, [, id, number, ...words]: Args): Reply | Promise<Reply> {
  const operations: Buffer[] = [];
  let database = 0;
  for (let i = 0; i < words.length;) {
    const count = Number(parseInteger(at(words, i)) ?? 0n);
    const [name, ...args] = words.slice(i + 1, i + 1 + count);
    const command = findRestoreCommand(session, String(name));
    if (!name || args.length !== count - 1) return SYNTAX_ERROR;
    i += 1 + count;
    const selected = command && selectedBy(command, args);
    database = selected ?? database;
    if (selected !== undefined) continue;
    const isLibrary = command?.name === "function" && keyword(args[0]) === "LOAD";
    if (!isLibrary && (command?.kind !== "write" || !hasArity(command, count)))
      return new ReplyError(`ERR '${name}' can't be part of a restore`);
    if (isLibrary) sentMetadata(session, String(id))?.add("libraries");
    const planned =
      command.kind === "write"
        ? session.planWrite(command, args, session.server.backend.store.clockMs(), database)
        : libraryToRestore(session, args);
    if (planned instanceof ReplyError) return planned;
    operations.push(encodeOperation(planned));
  }
  return session.commit(restoreOperation("perform", String(id), [String(number), ...operations]));
}

/** Makes a subcommand that commits the operation which `plan` returns, unless writes are refused. */
const committing =
  (plan: (args: Args) => Operation | ReplyError) =>
  (session: Session, args: Args): Reply | Promise<Reply> => {
    const planned = checkWritable(session.server.backend, undefined) ?? plan(args);
    return planned instanceof ReplyError ? planned : session.commit(planned);
  };

interface LastRestore {
  readonly id: string;
  readonly sent: Set<MetadataKind>;
  isSingleShard?: boolean;
  needsFreeze?: boolean;
  flushed?: Promise<Reply>;
}

/** Each server's last restore, the only one that can finish. Not kept per client: FINISH may come from any. */
const lastRestores = new WeakMap<ServerContext, LastRestore>();

function freezeWrites(session: Session, [, id]: Args): Promise<Reply> {
  const last = lastRestores.get(session.server);
  if (last?.id === String(id)) last.needsFreeze = true;
  return freeze(session, String(id));
}

function checkSafetyCopy(server: ServerContext, id: string): ReplyError | undefined {
  const last = lastRestores.get(server);
  return last?.id === id && last.needsFreeze ? checkFrozen(server, id) : undefined;
}

async function markSingleShard({ server }: Session, [, id]: Args): Promise<Reply> {
  const last = lastRestores.get(server);
  if (last?.id !== String(id)) return NO_SUCH_RESTORE;
  last.isSingleShard = true;
  await server.settings.sync?.catchUp(0);
  return OK;
}

/** The kinds of metadata, such as users or function libraries, that were sent for a restore. */
function sentMetadata({ server }: Session, id: string): Set<MetadataKind> | undefined {
  const last = lastRestores.get(server);
  return last?.id === id ? last.sent : undefined;
}

/**
 * An extra part with the present users and function libraries, if the client sent none. A dump of Redis has no users,
 * and restoring it must not lock anybody out. CONFIG values always stay.
 */
function metadataToKeep(session: Session, id: string, number: number): readonly Operation[] {
  const { backend, metadata, settings } = session.server;
  const { parts } = backend.store.reader();
  const kept = METADATA_KINDS.filter(
    (kind) => !sentMetadata(session, id)?.has(kind) && versionOf(parts, kind) !== undefined,
  );
  const reconcile = lastRestores.get(session.server)?.isSingleShard ? keepPresent : stampRestored;
  const shared = settings.stored.isShared ? SETTING_KINDS.filter((kind) => sentMetadata(session, id)?.has(kind)) : [];
  const operations = [
    ...kept.map((kind) => metadata.change(kind, [...readAllMetadata(parts, kind)])),
    ...shared.map((kind) => metadata.change(...reconcile(backend.store, kind))),
  ].map(encodeOperation);
  if (operations.length === 0) return [];
  return [restoreOperation("perform", id, [String(number), ...operations])];
}

/**
 * A member that was downgraded during a resumable restore has ignored its parts, and would go on with the old keys. It
 * stops at an operation that it does not know, and this one does nothing after the last step.
 */
function guardAgainstOlder({ backend }: ServerContext, id: string): readonly Operation[] | ReplyError {
  const { staged } = backend.store;
  if (staged?.id !== id || !staged.isResumable) return [];
  return checkResumableVersion(backend) ?? [restoreOperation("suspend", id)];
}

/** Commits the kept metadata and the last step in one log entry. If only one were logged, a retry would fail. */
async function finish(session: Session, args: Args): Promise<Reply> {
  await session.server.router?.afterHandover();
  const [id, parts] = [String(args[1]), Number(args[2])];
  const refusal = checkWritable(session.server.backend, undefined) ?? checkSafetyCopy(session.server, id);
  if (refusal) return refusal;
  const metadata = metadataToKeep(session, id, parts);
  const outdatedRefusal = metadata.length > 0 ? session.server.metadata.refusal() : undefined;
  if (outdatedRefusal) return outdatedRefusal;
  const last = restoreOperation("finish", id, [String(parts + metadata.length)]);
  const adoption = args.length > 3 ? planAdoption(session.server.backend, id, args.slice(3)) : [];
  if (adoption instanceof ReplyError) return adoption;
  const guard = guardAgainstOlder(session.server, id);
  if (guard instanceof ReplyError) return guard;
  // From here on, only the log knows the outcome, and a retry must ask it.
  const restore = lastRestores.get(session.server);
  if (restore?.id === id) restore.needsFreeze = false;
  session.server.backend.log.beginRestore?.();
  const replies = await session.commitAll([...metadata, last, ...adoption, ...guard]);
  session.server.pause.endFreeze(id);
  const reply = replies[metadata.length] ?? replies.at(-1) ?? null;
  if (reply instanceof ReplyError) return reply;
  if (session.restoreId === id) session.restoreId = undefined;
  try {
    await session.server.backend.restoreGate?.open();
    return reply;
  } catch (error) {
    // The client then repeats FINISH.
    return new ReplyError(`UNCERTAIN the data is restored, but the Lease does not say so yet: ${messageOf(error)}`);
  }
}

function allowSplitStrings(session: Session, [, id, number]: Args): Reply | Promise<Reply> {
  const { backend } = session.server;
  const mark = restoreOperation("perform", String(id), [String(number), encodeOperation(operation("split"))]);
  return checkWritable(backend, undefined) ?? checkSplitStringsFormat(backend) ?? session.commit(mark);
}

const commitParts = committing(planRows("addParts"));

function addParts(session: Session, sent: Args): Reply | Promise<Reply> {
  const args = sent.filter((_, i) => i < 3 || !isBookkeepingKey(at(sent, i % 2 === 1 ? i : i - 1)));
  const keys = args.slice(3).filter((_, i) => i % 2 === 0);
  const refusal = keys.some((key) => key.equals(DIRECTORY_KEY))
    ? checkDatabasesFormat(session.server.backend)
    : undefined;
  if (refusal) return refusal;
  for (const kind of METADATA_KINDS)
    if (keys.some((key) => isMetadataOfKind(kind, key))) sentMetadata(session, String(args[1]))?.add(kind);
  return commitParts(session, args);
}

const SUBCOMMANDS: Subcommands<(session: Session, args: Args) => Reply | Promise<Reply>> = {
  /** In cluster mode, this must precede BEGIN. */
  HOLD: { arity: 2, run: pauseSlotMoves },
  BEGIN: { arity: 2, run: (session) => begin(session, "begin") },
  /**
   * `[ANEW]`: like BEGIN, but takes over what an earlier RESUME has received. The reply also has the number of those parts,
   * and the last one's mark: a part's number may be `number/mark`. It is a plain BEGIN while a member is too old.
   */
  RESUME: { arity: -2, run: resume },
  PART: { arity: -4, run: committing(planPart) },
  /** `id number key bytes`: appends to the value of a key from an earlier part. */
  MORE: { arity: 6, run: committing(([, id, ...rest]) => restoreOperation("extend", String(id), rest)) },
  /** `id number (key row)*`: the stored rows of keys that hold collections. */
  ROWS: { arity: -6, run: committing(planRows("add")) },
  /** Like ROWS, for the rows that hold the elements of large collections. MORE-PART appends to such a row. */
  PARTS: { arity: -6, run: addParts },
  "MORE-PART": { arity: 6, run: committing(planRows("extendPart")) },
  /** `id number`: says that the content has split strings. It is refused unless all members can read them. */
  "SPLIT-STRINGS": { arity: 4, run: allowSplitStrings },
  /**
   * `id number (count word*)*`: runs write commands on the content sent so far. `count` is the number of words of the
   * command. They run in database 0, until one of them is a SELECT.
   */
  DO: { arity: -6, run: runCommands },
  /** `id`: replies OK once the parts are in the data file, and until then with the bytes that wait. */
  FLUSH: { arity: 3, run: flush },
  /** `id cursor`: sums up some of the uploaded rows (store/row-sums.ts). The first cursor is empty, the last one null. */
  SUM: { arity: 4, run: readBack },
  /** `id`: removes the parts. */
  DROP: { arity: 3, run: (session, [, id]) => session.commit(restoreOperation("drop", String(id))) },
  /** `id`: says that the other shards are not restored, so the store keeps its users and function libraries. */
  "SINGLE-SHARD": { arity: 3, run: markSingleShard },
  /** `id`: makes other writers wait, for a safety copy (freeze.ts). RENEW extends that, and fails if it has ended. */
  FREEZE: { arity: 3, run: freezeWrites },
  RENEW: { arity: 3, run: (session, [, id]) => renewFreeze(session, String(id)) },
  /** `id parts [epoch (first last)+]`, with slots to adopt. A client may repeat this on any connection. */
  FINISH: { arity: -4, run: finish },
};

const { run, subcommands } = container("replacement", SUBCOMMANDS);

export const STAGED_RESTORE_COMMAND: SessionCommand = {
  kind: "session",
  name: "replacement",
  arity: -2,
  flags: ["write", "admin", "all-keys"],
  summary: "Replaces all data in one step, for restores.",
  insideMulti: true,
  subcommands,
  run: (session, args) => (session.transaction.isOpen ? IN_MULTI : run(session, args)),
};

/** Suspends or drops a disconnected client's upload. The first entry of a new primary has the same effect. */
export async function abandonRestore({ backend, proposer }: ServerContext, id: string): Promise<void> {
  const isActive = (): boolean => !(activeRestore(backend.store.staged, id) instanceof ReplyError);
  do {
    const step = backend.store.staged?.isResumable && !checkResumableVersion(backend) ? "suspend" : "drop";
    await new Promise<void>((resolve) => {
      proposer.propose([restoreOperation(step, id)], { acknowledged: () => resolve(), failed: () => resolve() });
    });
    if (isActive()) await delay(RETRY_MS, undefined, { ref: false });
  } while (isActive() && isPrimary(backend.log.status()));
}
