/** Commands that choose one of the sixteen databases, or reach from one into another. */
import { NO_SUCH_DB, OK, type Reply, ReplyError, SYNTAX_ERROR } from "../../reply.ts";
import { operation } from "../../store/apply/operations.ts";
import type { Operation } from "../../store/encoding/entry.ts";
import { DATABASES_VERSION } from "../../store/versions.ts";
import { type Args, at, keyword, type WriteCommand } from "../command.ts";
import { databaseIn, integerIn, isDatabaseIndex } from "../databases.ts";
import type { Command } from "../session/command.ts";
import type { Session } from "../session/session.ts";

const SAME_OBJECT = new ReplyError("ERR source and destination objects are the same");

function select(session: Session, args: Args): Reply {
  const index = databaseIn(at(args, 0));
  if (index instanceof ReplyError) return index;
  session.database = index;
  return OK;
}

/** MOVE key database */
function planMove(args: Args, database: number): Operation | ReplyError {
  const target = databaseIn(at(args, 1));
  if (target instanceof ReplyError) return target;
  return target === database ? SAME_OBJECT : operation("move", at(args, 0), String(target));
}

/** SWAPDB first second */
function swappedBy(args: Args): readonly [number, number] | ReplyError {
  const [first, second] = [integerIn(at(args, 0)), integerIn(at(args, 1))];
  if (first instanceof ReplyError) return new ReplyError("ERR invalid first DB index");
  if (second instanceof ReplyError) return new ReplyError("ERR invalid second DB index");
  return isDatabaseIndex(first) && isDatabaseIndex(second) ? [first, second] : NO_SUCH_DB;
}

function planSwap(args: Args): Operation | ReplyError {
  const swapped = swappedBy(args);
  if (swapped instanceof ReplyError) return swapped;
  // A no-op that members of every version support.
  return swapped[0] === swapped[1] ? operation("transaction") : operation("swap", ...swapped.map(String));
}

/** The options of COPY from to [DB database] [REPLACE]. */
function copyOptions(args: Args): { readonly target: number | undefined; readonly flags: string } | ReplyError {
  let [target, flags]: [number | undefined, string] = [undefined, ""];
  for (let i = 2; i < args.length; i++) {
    const word = keyword(args[i]);
    if (word === "REPLACE") flags = "R";
    else if (word === "DB" && i + 1 < args.length) {
      const index = databaseIn(at(args, ++i));
      if (index instanceof ReplyError) return index;
      target = index;
    } else return SYNTAX_ERROR;
  }
  return { target, flags };
}

function planCopy(args: Args, database: number): Operation | ReplyError {
  const options = copyOptions(args);
  if (options instanceof ReplyError) return options;
  const [from, to, { target = database, flags }] = [at(args, 0), at(args, 1), options];
  if (target !== database) return operation("copyInto", from, to, flags, String(target));
  return from.equals(to) ? SAME_OBJECT : operation("copy", from, to, flags);
}

const write = (definition: Omit<WriteCommand, "kind">): WriteCommand => ({ ...definition, kind: "write" });

const flush = (name: string, scope: "database" | "all", summary: string): WriteCommand =>
  write({
    name,
    arity: -1,
    flags: ["@dangerous"],
    freesSpace: "all",
    summary,
    plan: (args, _, metadata) =>
      args.length === 0 || (args.length === 1 && ["SYNC", "ASYNC"].includes(keyword(args[0])))
        ? metadata.clearKeys(scope)
        : SYNTAX_ERROR,
  });

export const DATABASE_COMMANDS: readonly Command[] = [
  {
    kind: "session",
    name: "select",
    arity: 2,
    group: "connection",
    flags: ["fast", "allow-script"],
    summary: "Selects the database, from 0 to 15.",
    run: select,
  },
  write({
    name: "move",
    arity: 3,
    flags: ["fast", "allow-oom"],
    keys: [1, 1, 1],
    summary: "Moves a key to another database.",
    minVersion: DATABASES_VERSION,
    plan: (args, _, __, database) => planMove(args, database),
  }),
  write({
    name: "swapdb",
    arity: 3,
    flags: ["fast", "@dangerous", "allow-oom"],
    summary: "Exchanges the keys of two databases.",
    minVersion: (args) => (at(args, 0).equals(at(args, 1)) ? undefined : DATABASES_VERSION),
    plan: planSwap,
    answer: () => OK,
  }),
  write({
    name: "copy",
    arity: -3,
    flags: ["touch"],
    keys: [1, 2, 1],
    summary: "Copies a value and its expiry.",
    minVersion: (args) => {
      const options = copyOptions(args);
      return options instanceof ReplyError || !options.target ? undefined : DATABASES_VERSION;
    },
    plan: (args, _, __, database) => planCopy(args, database),
  }),
  flush("flushdb", "database", "Removes all keys of the selected database."),
  flush("flushall", "all", "Removes all keys of all databases."),
];
