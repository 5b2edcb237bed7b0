/** Commands for keys of any type, and those that list keys. */
import { fromLatin1, latin1 } from "../../buffers.ts";
import { MAX_REPLY_BYTES, type Reply, ReplyError, replyBytes, SimpleString, TOO_LARGE_A_REPLY } from "../../reply.ts";
import { operation, operationOn } from "../../store/apply/operations.ts";
import { typeOf } from "../../store/collections/head.ts";
import { MAX_PAGE_BYTES } from "../../store/collections/members.ts";
import { peek } from "../../store/collections/strings.ts";
import type { ReadableKeyspace } from "../../store/keyspace.ts";
import { chargeMemory, exemptFromMemoryLimit, OBJECT_BYTES, withTemporaryMemory } from "../../store/meter.ts";
import { type Args, at, readCommand, writeCommand } from "../command.ts";
import type { Flag } from "../command-flags.ts";
import { positionBetween, type ScanCursors } from "../cursors.ts";
import { compileGlob } from "../glob.ts";
import type { Command } from "../session/command.ts";
import { randomKey } from "./random-key.ts";
import { BAD_CURSOR, isCursor, scanOptions } from "./scan-options.ts";

const countExisting = (space: ReadableKeyspace, keys: Args): number =>
  keys.filter((key) => withTemporaryMemory(() => peek(space, key) !== undefined)).length;

const NOT_ASCII = /[\x80-\xff]/;

function listKeys(space: ReadableKeyspace, args: Args): Reply {
  const glob = compileGlob(latin1(at(args, 0)));
  const keys: (Buffer | string)[] = [];
  let size = 0;
  for (const { key } of exemptFromMemoryLimit(space.range({ start: fromLatin1(glob.prefix), reusesBuffers: true }))) {
    const text = latin1(key);
    if (!text.startsWith(glob.prefix)) break;
    if (!glob.matches(text)) continue;
    size += replyBytes(key);
    if (size > MAX_REPLY_BYTES) return TOO_LARGE_A_REPLY;
    // A string takes a quarter of a buffer's memory, but is sent as UTF-8.
    const isText = !NOT_ASCII.test(text);
    chargeMemory(key.length + (isText ? OBJECT_BYTES / 4 : OBJECT_BYTES));
    keys.push(isText ? text : Buffer.from(text, "latin1"));
  }
  return keys;
}

function scan(space: ReadableKeyspace, args: Args, cursors: ScanCursors): Reply {
  const cursor = latin1(at(args, 0));
  if (!isCursor(cursor)) return BAD_CURSOR;
  const options = scanOptions(args.slice(1));
  if (options instanceof ReplyError) return options;
  const { match, type, count } = options;
  const keys: Buffer[] = [];
  let [seen, seenBytes] = [0, 0];
  let last: Buffer | undefined;
  for (const { key, stored } of space.range({ start: cursors.find(space, cursor), omitsStrings: true })) {
    if (last && (seen >= count || seenBytes >= MAX_PAGE_BYTES)) return [cursors.keep(positionBetween(last, key)), keys];
    if ((match?.matches(latin1(key)) ?? true) && (type === undefined || typeOf(stored) === type)) keys.push(key);
    seen++;
    seenBytes += key.length + stored.length;
    last = key;
  }
  return ["0", keys];
}

const existsCommand = (name: string, flags: readonly Flag[]): Command => ({
  kind: "read",
  name,
  arity: -2,
  flags,
  keys: [1, -1, 1],
  summary: "Counts which of the keys exist.",
  run: countExisting,
});

const deleteCommand = (name: string, flags: readonly Flag[]): Command =>
  writeCommand({
    name,
    arity: -2,
    flags,
    keys: [1, -1, 1],
    freesSpace: "now",
    summary: "Removes keys and counts those that existed.",
    plan: (args) => operationOn("remove", args),
  });

const renameCommand = (name: string, flags: readonly Flag[], condition: "" | "N", summary: string): Command =>
  writeCommand({
    name,
    arity: 3,
    flags,
    keys: [1, 2, 1],
    summary,
    plan: (args) => operation("rename", at(args, 0), at(args, 1), condition),
  });

export const KEY_COMMANDS: readonly Command[] = [
  existsCommand("exists", ["fast", "no-touch"]),
  existsCommand("touch", ["fast"]),
  deleteCommand("del", []),
  deleteCommand("unlink", ["fast"]),
  readCommand({
    name: "type",
    arity: 2,
    flags: ["fast", "no-touch"],
    summary: "Tells the type of a key's value.",
    run: (space, args) => {
      const stored = peek(space, at(args, 0));
      return new SimpleString(stored ? typeOf(stored) : "none");
    },
  }),
  { kind: "read", name: "dbsize", arity: 1, flags: ["fast"], summary: "Counts the keys.", run: (space) => space.size },
  {
    kind: "read",
    name: "randomkey",
    arity: 1,
    summary: "Returns a random key; the choice is not uniform.",
    run: randomKey,
  },
  {
    kind: "read",
    name: "keys",
    arity: 2,
    flags: ["@dangerous"],
    summary: "Lists the keys that match a pattern.",
    run: listKeys,
  },
  {
    kind: "read",
    name: "scan",
    arity: -2,
    summary: "Iterates over the keys with a cursor.",
    run: scan,
  },
  renameCommand("rename", ["allow-oom"], "", "Renames a key."),
  renameCommand("renamenx", ["fast", "allow-oom"], "N", "Renames a key to a name that is free."),
];
