/**
 * Estimates the cost of write operations without running them. Most are cheap, and a dry run (dry-run.ts) of each would
 * double their cost on the primary. The tables below say what bounds each operation's cost, and `CostEstimate` adds the
 * costs up, in bytes. An operation that is not listed gets a dry run, so a new one is bounded from the start.
 */
import { wordOf } from "../../buffers.ts";
import { KvStoreError } from "../../errors.ts";
import { readList } from "../collections/list.ts";
import { trimmingIn } from "../collections/streams/options.ts";
import { readStream } from "../collections/streams/stream.ts";
import { PIECE_BYTES, splitHeadIn } from "../collections/strings.ts";
import { type DecodedOperation, decodeOperation, type Operation } from "../encoding/entry.ts";
import type { ReadableDatabase } from "../keyspace.ts";
import { OBJECT_BYTES, type WorkLimits } from "../meter.ts";
import { OPERATIONS, type OperationName } from "./operations.ts";
import { isRestoreOperation, RESTORE_OPERATIONS } from "./staged-restore.ts";

/**
 * What bounds an operation's cost:
 * - `request`: its own arguments; it touches a few rows for each of them.
 * - `members`: the same, but a packed collection is searched and copied for each member that it names.
 * - `value`: the string at its key, which is looked up first.
 * - `items`: the items that it takes from a list, which are looked at first.
 * - `trimming`: the number of entries that it trims from a stream.
 * - `dry-run`: unknown, so the operation needs a dry run.
 */
export type CostBound = "request" | "members" | "value" | "items" | "trimming" | "dry-run";

const OPERATION_BOUNDS: Readonly<Record<Exclude<OperationName, "edit" | "query" | "transaction">, CostBound>> = {
  ...{ put: "request", remove: "request", clear: "request", reap: "request", rewind: "request", slots: "request" },
  ...{ putIf: "value", increment: "value", incrementFloat: "value", append: "value", overwrite: "value" },
  ...{ expireAt: "value", persist: "value", take: "value", setBit: "value" },
  ...{
    putAllIfAbsent: "dry-run",
    rename: "dry-run",
    copy: "dry-run",
    copyInto: "dry-run",
    move: "dry-run",
    swap: "dry-run",
    split: "dry-run",
    import: "dry-run",
  },
};

/** Edits that may replace or remove the string at their key. */
const STRING_EDITS = ["set-if", "delex", "delifeq", "increx"];

const EDIT_BOUNDS: ReadonlyMap<string, CostBound> = new Map([
  ...`hset hmset hsetnx hdel hincrby hincrbyfloat hexpire hpexpire hexpireat hpexpireat hpersist
    hsetex sadd srem smove zadd zincrby zrem geoadd`
    .split(/\s+/)
    .map((name) => [name, "members"] as const),
  ..."lpush rpush lpushx rpushx xack xnack xdel xsetid note clear-keys"
    .split(" ")
    .map((name) => [name, "request"] as const),
  ...["restore-consumer", "restore-pending", "restore-new"].map((name) => [name, "request"] as const),
  ...["pfadd", ...STRING_EDITS].map((name) => [name, "value"] as const),
  ["lpop", "items"],
  ["rpop", "items"],
  ["xadd", "trimming"],
]);

const BOUNDS_BY_CODE: (CostBound | undefined)[] = [];
for (const [name, bound] of Object.entries(OPERATION_BOUNDS))
  BOUNDS_BY_CODE[OPERATIONS[name as OperationName].code] = bound;
for (const { code } of Object.values(RESTORE_OPERATIONS)) BOUNDS_BY_CODE[code] = "request";

const PATCH_CODES = new Set<number>([OPERATIONS.append.code, OPERATIONS.overwrite.code, OPERATIONS.setBit.code]);

/** A collection command with more arguments is slow by their number alone. */
const MAX_EDIT_ARGUMENTS = 65_536;
/** The minimum cost of an operation, so that a transaction of very many operations is costly. */
const OPERATION_BYTES = 2048;
/** The arguments of an edit of one member: its name, the key, the member and a value. */
const ONE_MEMBER_ARGUMENTS = 4;
/** About the largest packed collection: 512 fields and values of 64 bytes. */
const MAX_PACKED_BYTES = 64 * 1024;

/** This many operations are quick together even if each takes fifty times as long as usual. */
const MAX_UNMEASURED_OPERATIONS = 64;
/** As many arguments as the plain SETs of a full entry have. */
const MAX_UNMEASURED_ARGUMENTS = 8192;
/** An argument of an edit may change several rows, and counts as this many. */
const EDIT_ARGUMENT_WEIGHT = 4;

const text = (arg: Buffer | undefined): string => (arg ? wordOf(arg) : "");

/** Does not look inside a transaction: call this for each of its operations. */
export function boundOf({ code, args }: DecodedOperation): CostBound {
  if (code === OPERATIONS.query.code) return text(args[0]) === "get" ? "value" : "dry-run";
  if (code !== OPERATIONS.edit.code) return BOUNDS_BY_CODE[code] ?? "dry-run";
  return args.length > MAX_EDIT_ARGUMENTS ? "dry-run" : (EDIT_BOUNDS.get(text(args[0])) ?? "dry-run");
}

/** Whether the operation's cost has a bound whatever the data is. */
export function isBoundedByRequest(operation: DecodedOperation): boolean {
  const bound = boundOf(operation);
  return bound === "request" || bound === "members";
}

/** Whether the operation changes a part of a string, and so copies all of one that is not split. */
export const patchesString = ({ code, args }: DecodedOperation): boolean =>
  code === OPERATIONS.edit.code ? ["pfadd", "bitfield"].includes(text(args[0])) : PATCH_CODES.has(code);

/** The work per argument, from parsing to storing, in steps of about a microsecond (meter.ts). */
export const ARGUMENT_STEPS = 3;

/** Whether the argument count alone makes the operation too slow for the main thread. Restores are exempt. */
export const hasManyArguments = (operation: Operation, { longSteps = Number.POSITIVE_INFINITY }: WorkLimits): boolean =>
  operation.args.length * ARGUMENT_STEPS > longSteps && !isRestoreOperation(operation);

/** The cost of the operations of one entry, which may depend on each other. */
export class CostEstimate {
  /** The most that SETRANGE and SETBIT add to their strings. The size of the operations does not show it. */
  paddingBytes = 0;
  readonly #space: ReadableDatabase;
  #leftBytes: number;
  /** The operations whose time depends on the data. */
  #dependentOperations = 0;
  #arguments = 0;
  /** An upper bound on the length of the strings that the operations so far have written. */
  #longestStringBytes = 0;
  /** Whether an operation so far may have removed or replaced a split string. */
  #mayHaveReplaced = false;
  /** Bytes added by single-member edits. They are not tracked by key, so they count for every collection. */
  #addedBytesToAnyKey = 0;
  #addedBytesByKey: Map<string, number> | undefined;
  /** For each list, an iterator over the items not yet counted as popped. By `2 * database + isReverse`, then key. */
  readonly #popCursors: Map<string, Iterator<Buffer>>[] = [];
  /** How many entries of a stream are not counted as trimmed yet, by database, then by key. */
  readonly #untrimmedEntries: Map<string, number>[] = [];

  constructor(space: ReadableDatabase, maxBytes: number) {
    this.#space = space;
    this.#leftBytes = maxBytes;
  }

  /** Whether the operations are so few that a wrong estimate does no harm. Otherwise a dry run must time them. */
  get isReliable(): boolean {
    return this.#dependentOperations <= MAX_UNMEASURED_OPERATIONS && this.#arguments <= MAX_UNMEASURED_ARGUMENTS;
  }

  /** Returns whether all operations so far are known to be cheap together. */
  add(operation: Operation): boolean {
    try {
      this.#add(operation as DecodedOperation, this.#space);
    } catch (error) {
      // The dry run finds out what a wrong type or argument leads to.
      if (!(error instanceof KvStoreError)) throw error;
      this.#leftBytes = -1;
    }
    return this.#leftBytes >= 0;
  }

  #add(operation: DecodedOperation, outerSpace: ReadableDatabase): void {
    const { code, args, database } = operation;
    const space = database === undefined ? outerSpace : outerSpace.database(database);
    if (this.#leftBytes < 0) return;
    if (code === OPERATIONS.transaction.code)
      for (const inner of args.slice(1)) this.#add(decodeOperation(inner), space);
    else if (code === RESTORE_OPERATIONS.perform.code) this.#addStaged(args.slice(2).map(decodeOperation));
    else this.#leftBytes -= OPERATION_BYTES + this.#costOf(space, operation);
  }

  #addStaged(operations: readonly DecodedOperation[]): void {
    if (!operations.every(isBoundedByRequest)) this.#leftBytes = -1;
  }

  #costOf(space: ReadableDatabase, operation: DecodedOperation): number {
    const { code, args } = operation;
    this.#mayHaveReplaced ||= code === OPERATIONS.edit.code ? text(args[0]) === "clear-keys" : !PATCH_CODES.has(code);
    if (code !== OPERATIONS.put.code && code !== OPERATIONS.remove.code) this.#dependentOperations++;
    if (!isRestoreOperation(operation))
      this.#arguments += args.length * (code === OPERATIONS.edit.code ? EDIT_ARGUMENT_WEIGHT : 1);
    switch (boundOf(operation)) {
      case "request":
        if (code === OPERATIONS.put.code) for (const arg of args) this.#trackStringLength(arg.length);
        return 0;
      case "members":
        return this.#membersCost(space, args);
      case "value":
        return this.#valueCost(space, operation);
      case "items":
        return this.#popCost(space, text(args[0]) === "rpop", args[1] as Buffer, args[2] ? Number(text(args[2])) : 1);
      case "trimming":
        return this.#trimCost(space, args[1] as Buffer, args.slice(2));
      case "dry-run":
        return Number.POSITIVE_INFINITY;
    }
  }

  #trackStringLength(length: number): void {
    this.#longestStringBytes = Math.max(this.#longestStringBytes, length);
  }

  /** Edits of one member are the most common, so they are rated as cheap without looking up the key. */
  #membersCost(space: ReadableDatabase, args: readonly Buffer[]): number {
    let bytes = 0;
    for (let i = 2; i < args.length; i++) bytes += 2 + (args[i] as Buffer).length;
    if (args.length <= ONE_MEMBER_ARGUMENTS) {
      this.#addedBytesToAnyKey += bytes;
      return 0;
    }
    const key = args[1] as Buffer;
    const id = `${space.index} ${text(key)}`;
    this.#addedBytesByKey ??= new Map();
    const added = (this.#addedBytesByKey.get(id) ?? 0) + bytes;
    this.#addedBytesByKey.set(id, added);
    return (
      (args.length - 2) * Math.min(MAX_PACKED_BYTES, (space.get(key)?.length ?? 0) + added + this.#addedBytesToAnyKey)
    );
  }

  #valueCost(space: ReadableDatabase, { code, args }: DecodedOperation): number {
    const hasCommandName = code === OPERATIONS.edit.code || code === OPERATIONS.query.code;
    if (code === OPERATIONS.putIf.code) this.#trackStringLength(args[1]?.length ?? 0);
    if (code === OPERATIONS.edit.code && STRING_EDITS.includes(text(args[0]))) {
      this.#mayHaveReplaced = true;
      this.#trackStringLength(args[2]?.length ?? 0);
    }
    if (code === OPERATIONS.append.code) this.#longestStringBytes += args[1]?.length ?? 0;
    const end =
      code === OPERATIONS.setBit.code
        ? Number(text(args[1])) / 8
        : code === OPERATIONS.overwrite.code
          ? Number(text(args[1])) + (args[2]?.length ?? 0)
          : 0;
    this.#trackStringLength(end);
    const stored = space.get(args[hasCommandName ? 1 : 0] as Buffer);
    const splitBytes = splitHeadIn(stored)?.size ?? 0;
    this.paddingBytes += Math.max(0, end - (splitBytes || (stored?.length ?? 0)));
    if (splitBytes > 0 && PATCH_CODES.has(code) && !this.#mayHaveReplaced)
      return PIECE_BYTES + Math.max(0, end - splitBytes);
    const rowBytes = this.#longestStringBytes + (stored?.length ?? 0);
    // An edit may read the whole value. That of PFADD may have grown to a piece meanwhile.
    if (code === OPERATIONS.edit.code) return rowBytes + Math.max(splitBytes, PIECE_BYTES) + OBJECT_BYTES * args.length;
    const mayReadAll = hasCommandName || code === OPERATIONS.take.code || code === OPERATIONS.putIf.code;
    return rowBytes + (mayReadAll ? splitBytes : Math.min(splitBytes, PIECE_BYTES));
  }

  #popCost(space: ReadableDatabase, isReverse: boolean, key: Buffer, count: number): number {
    const byKey = mapAt(this.#popCursors, 2 * space.index + (isReverse ? 1 : 0));
    let items = byKey.get(text(key));
    if (!items) {
      const list = readList(space, key);
      items = list.from(isReverse ? list.size - 1 : 0, isReverse)[Symbol.iterator]();
      byKey.set(text(key), items);
    }
    let bytes = 0;
    for (let popped = 0; popped < count && bytes <= this.#leftBytes; popped++) {
      const next = items.next();
      if (next.done) break;
      bytes += OBJECT_BYTES + next.value.length;
    }
    return bytes;
  }

  #trimCost(space: ReadableDatabase, key: Buffer, words: readonly Buffer[]): number {
    const { trimming } = trimmingIn(words, true);
    if (!trimming) return 0;
    const byKey = mapAt(this.#untrimmedEntries, space.index);
    const before = byKey.get(text(key)) ?? readStream(space, key)?.size ?? 0;
    const after = Math.min(before, trimming.length ?? 0);
    byKey.set(text(key), after);
    return 2 * OBJECT_BYTES * (before - after);
  }
}

function mapAt<T>(maps: Map<string, T>[], index: number): Map<string, T> {
  maps[index] ??= new Map();
  return maps[index];
}
