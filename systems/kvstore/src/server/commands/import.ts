/**
 * IMPORT, kvstore's own command for a live migration from Redis. store/apply/import-steps.ts has its rules, and
 * migration/import-client.ts is its client.
 */
import { OK, type Reply, ReplyError, SYNTAX_ERROR } from "../../reply.ts";
import { ownSlots } from "../../shards/record.ts";
import { IMPORTING, type ImportStep, importRefusal } from "../../store/apply/import-steps.ts";
import { DATABASES } from "../../store/databases/directory.ts";
import type { Keyspace } from "../../store/keyspace.ts";
import { readHeader, readImportRecord } from "../../store/keyspaces/import-record.ts";
import { metadataNames } from "../../store/metadata.ts";
import { checkImportVersion, checkPrimary } from "../access.ts";
import { activeShards, type Backend } from "../backend.ts";
import { type Args, keyword } from "../command.ts";
import { applyBatch } from "../import/apply.ts";
import { removalOfLibraries } from "../import/propagated.ts";
import { type ImportStatus, MAX_NAME_BYTES, MAX_TEXT_BYTES } from "../import/protocol.ts";
import { failOn, planStep } from "../import/steps.ts";
import type { PlanCommand, SessionCommand } from "../session/command.ts";
import { runPlanned } from "../session/planned.ts";
import { admitRead } from "../session/read-access.ts";
import type { Session } from "../session/session.ts";
import { container } from "./container.ts";
import { findRestoreCommand } from "./dumps.ts";
import { checkFrozen } from "./freeze.ts";

type Run = SessionCommand["run"];

/** What a request needs beside its packed commands. */
const REQUEST_BYTES = 3 * MAX_TEXT_BYTES;
const IN_MULTI = new ReplyError("ERR IMPORT inside MULTI is not allowed");
const TOO_LONG = new ReplyError(
  `ERR an import's ids and names have at most ${MAX_NAME_BYTES} bytes, and its texts ${MAX_TEXT_BYTES}`,
);

const planOnly =
  (step: ImportStep): PlanCommand =>
  (session, args, context) => ({ reply: OK, operations: planStep(session, step, args, context) });

/** For the steps that remove all keys. The libraries go too, since they are the source's. */
const planEmptying =
  (step: ImportStep): PlanCommand =>
  (session, args, context) => {
    const operations = planStep(session, step, args, context);
    const removals = operations.length > 0 ? removalOfLibraries(context) : [];
    const { metadata } = session.server;
    return { reply: OK, operations: [...operations, ...metadata.changeNow("libraries", removals, context)] };
  };

/** `slots` are those by which the client will route keys. */
function checkSettled(backend: Backend, { ownership }: Keyspace, slots: string): ReplyError | undefined {
  if (backend.store.staged && !backend.store.staged.isSuspended)
    return importRefusal("moving", "a restore is under way; wait for its end");
  const shards = activeShards(backend);
  const { record } = backend.store.ownership;
  // Only the first shard waits for moves that are yet to begin: once it imports, they never would.
  const awaitsMoves = shards && (!record || (record.shard === 0 && shards.progress().slotsLeft > 0));
  const isMoving = ownership.record !== record || record?.outgoing || record?.incoming;
  return awaitsMoves || isMoving || slots !== (record ? JSON.stringify(ownSlots(record)) : "")
    ? importRefusal("moving", "slots are moving between shards, or have just moved; see kvstore status")
    : undefined;
}

function checkEmpty(space: Keyspace): ReplyError | undefined {
  let keys = 0;
  for (let index = 0; index < DATABASES; index++) keys += space.database(index).size;
  const libraries = metadataNames(space.parts, "libraries").length;
  return keys + libraries > 0
    ? importRefusal("not-empty", `the store is not empty (keys: ${keys}, function libraries: ${libraries})`)
    : undefined;
}

const planBegin: PlanCommand = (session, args, context) => {
  const { backend, waiters, maySplitStrings } = session.server;
  const { space } = context;
  const [id, , slots, replace] = args;
  if (args.length > 4 || (replace && !["REPLACE", "REPLACE-FROZEN"].includes(keyword(replace)))) failOn(SYNTAX_ERROR);
  if (space.importGate === "none" && readHeader(space.parts)?.id !== String(id)) {
    failOn(checkImportVersion(backend, maySplitStrings) ?? checkSettled(backend, space, String(slots)));
    if (!replace) failOn(checkEmpty(space));
    else if (keyword(replace) === "REPLACE-FROZEN") failOn(checkFrozen(session.server, String(id)));
  }
  const outcome = planEmptying("begin")(session, args.slice(0, 2), context);
  return { ...outcome, afterCommit: [() => waiters.endAll(IMPORTING)] };
};

/** By server. A batch's entry has the time of its start, which says little about the sender of a slow one. */
const batches = new WeakMap<object, { running: number; endedAt: number }>();

function lastBatchAtMs({ server }: Session, nowMs: number): number | undefined {
  const seen = batches.get(server);
  return seen && nowMs - (seen.running > 0 ? 0 : Math.round(performance.now() - seen.endedAt));
}

async function status(session: Session): Promise<Reply> {
  const { backend, maxBulkBytes } = session.server;
  const refusal = checkPrimary(backend) ?? (await admitRead(session));
  if (refusal) return refusal;
  const { store } = backend;
  const { parts, timeMs } = store.reader();
  return JSON.stringify({
    record: readImportRecord(parts),
    nowMs: timeMs,
    lastBatchAtMs: lastBatchAtMs(session, timeMs),
    keys: store.count().size,
    maxWordBytes: maxBulkBytes,
    maxBatchBytes: Math.max(maxBulkBytes, 2 * maxBulkBytes - REQUEST_BYTES),
    slots: store.ownership.record && ownSlots(store.ownership.record),
  } satisfies ImportStatus);
}

function allowReads({ client }: Session): Reply {
  client.readsImport = true;
  return OK;
}

async function apply(session: Session, args: Args): Promise<Reply> {
  const seen = batches.get(session.server) ?? { running: 0, endedAt: 0 };
  batches.set(session.server, seen);
  seen.running++;
  try {
    return await applyBatch({ session, find: (name) => findRestoreCommand(session, name) }, args);
  } finally {
    seen.running--;
    seen.endedAt = performance.now();
  }
}

const planned =
  (plan: PlanCommand): Run =>
  (session, args) =>
    runPlanned(plan, session, args);

/** A subcommand whose first arguments have these maximum lengths. */
const writing = (arity: number, maxBytes: readonly number[], run: Run) => ({
  arity,
  // With "write", every user that has +@write could run it.
  flags: ["may-replicate"] as const,
  run: (session: Session, [, ...args]: Args) =>
    maxBytes.some((max, i) => (args[i]?.length ?? 0) > max) ? TOO_LONG : run(session, args),
});

const [NAME, TEXT] = [MAX_NAME_BYTES, MAX_TEXT_BYTES];

const { run, subcommands } = container<Session, [], Promise<Reply>>("import", {
  /** `id source slots [REPLACE | REPLACE-FROZEN]`. The slots are JSON, as in STATUS, or empty without shards. */
  BEGIN: writing(-5, [NAME, TEXT], planned(planBegin)),
  /** `id new-id` */
  RESTART: writing(4, [NAME, NAME], planned(planEmptying("restart"))),
  /** `id stream from to piece*`. The pieces together are the packed commands (import/protocol.ts). */
  APPLY: writing(-6, [NAME, NAME, TEXT, TEXT], apply),
  /** `id name text` */
  NOTE: writing(5, [NAME, NAME, TEXT], planned(planOnly("note"))),
  FINISH: writing(3, [NAME], planned(planOnly("finish"))),
  ABORT: writing(3, [NAME], planned(planEmptying("abort"))),
  STATUS: { arity: 2, run: status },
  /** Lets this connection read the copy. It also sees keys and fields that are past their expiry. */
  READ: { arity: 2, run: allowReads },
  /** `with-field-expiries expired-by key*`. Returns a digest for each key, or null for one that is too large. */
  DIGEST: {
    arity: -4,
    run: async (session, args) => (await import("../import/digest.ts")).digestKeys(session, args.slice(1)),
  },
});

export const IMPORT_COMMAND: SessionCommand = {
  kind: "session",
  name: "import",
  arity: -2,
  flags: ["admin", "all-keys"],
  summary: "Applies another server's replication stream, for a live migration.",
  insideMulti: true,
  subcommands,
  run: (session, args) => (session.transaction.isOpen ? IN_MULTI : run(session, args)),
};
