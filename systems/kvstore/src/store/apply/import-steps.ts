/**
 * The log operation `import`: the steps of a live migration from Redis into this shard.
 *
 *     begin -> importing -> finish | abort            a batch: open, the source's writes, advance
 *
 * 1. While importing, keys change only between `open` and `advance`. Otherwise the gate is closed, and `perform`
 *    (operations.ts) refuses. That also stops a client's write that was accepted just before `begin`.
 * 2. `open` needs the expected position, and `advance` stores the next. Both are in one entry, which the primary logs
 *    only if all between them succeeded in its dry run (server/import/apply.ts). So a batch happens whole, and once.
 * 3. While there is a gate, nothing expires (`Keyspace.now`).
 *
 * The source's writes are ordinary operations, so that an entry of any size can be spilled and resumed (applier.ts).
 */

import { lookup } from "@coracle/base";
import { EMPTY } from "../../buffers.ts";
import { newerVersion } from "../../errors.ts";
import { type Reply, ReplyError } from "../../reply.ts";
import { IMPORT_UNDER_WAY } from "../../reply-codes.ts";
import { type Args, at } from "../collections/arguments.ts";
import type { Keyspace } from "../keyspace.ts";
import {
  type ImportHeader,
  readHeader,
  readText,
  readTexts,
  type TextKind,
  writeHeader,
  writeText,
} from "../keyspaces/import-record.ts";
import { METADATA_EDITS } from "../metadata.ts";

export const IMPORTING = new ReplyError(
  `${IMPORT_UNDER_WAY} from another server, and serves data after the cut-over; see kvstore migrate status`,
);

export type ImportRefusal =
  | "not-empty"
  /** Slots are moving, or a restore is under way. */
  | "moving"
  /** The shard has an import with another id, or none. */
  | "other-import"
  | "finished"
  | "aborted"
  /** The stream is not at the position where the batch begins. */
  | "position"
  /** One of the batch's commands has failed. */
  | "command"
  | "too-large"
  | "oom";

export const importRefusal = (reason: ImportRefusal, text: string): ReplyError =>
  new ReplyError(`NOIMPORT ${reason} ${text}`);

/** A step's answers. A step that is repeated changes nothing, so a client may retry after a lost reply. */
export const [REPEATED, CHANGED] = [0, 1];
/** Of streams, and of notes. */
const MAX_TEXTS = 1024;

/** `header` is the present one. */
type Step = (space: Keyspace, header: ImportHeader | undefined, id: string, args: Args) => Reply;

/** Why the import with this id can't go on. */
function whyNot(header: ImportHeader | undefined, id: string): ReplyError | undefined {
  if (!header) return importRefusal("other-import", "no import has begun here");
  if (header.id !== id)
    return importRefusal("other-import", `the import here is ${header.id}, from ${header.source} (${header.phase})`);
  return header.phase === "importing" ? undefined : importRefusal(header.phase, `this import was ${header.phase}`);
}

function dropCopy(space: Keyspace): void {
  METADATA_EDITS["clear-keys"](space, []);
  for (const [stream] of readTexts(space.parts, "positions")) writeText(space, "positions", stream, EMPTY);
}

function putText(space: Keyspace, kind: TextKind, args: Args): Reply {
  const [name, text] = [at(args, 0), at(args, 1)];
  const isNew = text.length > 0 && readText(space.parts, kind, name).length === 0;
  if (isNew && readTexts(space.parts, kind).length >= MAX_TEXTS)
    return new ReplyError(`ERR an import has at most ${MAX_TEXTS} ${kind}`);
  writeText(space, kind, name, text);
  return CHANGED;
}

const endAs =
  (phase: "finished" | "aborted"): Step =>
  (space, header, id) => {
    if (header?.id === id && header.phase === phase) return REPEATED;
    const refusal = whyNot(header, id);
    if (refusal) return refusal;
    if (phase === "aborted") dropCopy(space);
    writeHeader(space.parts, { ...(header as ImportHeader), phase, endedAtMs: space.timeMs });
    space.setImportGate("none");
    return CHANGED;
  };

/** Their names are stored in logs. */
const STEPS = {
  begin(space, header, id, [source]) {
    if (header?.id === id || header?.phase === "importing") return whyNot(header, id) ?? REPEATED;
    dropCopy(space);
    writeHeader(space.parts, { id, phase: "importing", source: String(source), begunAtMs: space.timeMs });
    space.setImportGate("closed");
    return CHANGED;
  },
  restart(space, header, id, [newId]) {
    if (header?.id === String(newId)) return whyNot(header, header.id) ?? REPEATED;
    const refusal = whyNot(header, id);
    if (refusal) return refusal;
    dropCopy(space);
    writeHeader(space.parts, { ...(header as ImportHeader), id: String(newId), begunAtMs: space.timeMs });
    return CHANGED;
  },
  /** Arguments: the stream, and its positions before and after the batch. */
  open(space, header, id, args) {
    const refusal = whyNot(header, id);
    if (refusal) return refusal;
    const position = readText(space.parts, "positions", at(args, 0));
    if (!position.equals(at(args, 1)))
      return position.equals(at(args, 2))
        ? REPEATED
        : importRefusal("position", `the stream ${args[0]} is not at the position where this batch begins`);
    space.setImportGate("open");
    return CHANGED;
  },
  /** Arguments: the stream, and its new position. */
  advance(space, _header, _id, args) {
    if (space.importGate !== "open") return REPEATED;
    space.setImportGate("closed");
    return putText(space, "positions", args);
  },
  /** Arguments: name and text. */
  note: (space, header, id, args) =>
    header?.id === id ? putText(space, "notes", args) : (whyNot(header, id) as ReplyError),
  finish: endAs("finished"),
  abort: endAs("aborted"),
} as const satisfies Record<string, Step>;

export type ImportStep = keyof typeof STEPS;

/** Arguments: the step's name, the import's id, and the step's own. */
export function runImportStep(space: Keyspace, [name, id, ...args]: Args): Reply {
  const step = lookup<Step>(STEPS, String(name));
  if (!step) throw newerVersion(`the step ${name} of an import`);
  return step(space, readHeader(space.parts), String(id), args);
}
