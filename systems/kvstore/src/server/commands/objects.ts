/** Information about a key beyond its value, for redis-cli --memkeys and --hotkeys, and for monitoring. */
import { NOT_AN_INTEGER, type Reply, ReplyError, SYNTAX_ERROR } from "../../reply.ts";
import { encodingOf, usageOf } from "../../store/collections/encodings.ts";
import { peek } from "../../store/collections/strings.ts";
import { parseInteger } from "../../store/encoding/numbers.ts";
import type { ReadableKeyspace } from "../../store/keyspace.ts";
import { type Args, at, keyword, type ReadCommand } from "../command.ts";
import type { Access } from "../eviction/access-tracker.ts";
import type { Command } from "../session/command.ts";
import { LookupCounter } from "../session/lookup-counter.ts";
import { container, type Subcommands } from "./container.ts";

type Run = ReadCommand["run"];

const ofValue =
  (describe: (stored: Buffer) => Reply): Run =>
  (space, args) => {
    const stored = peek(space, at(args, 1));
    return stored ? describe(stored) : null;
  };

const NOT_TRACKED = new ReplyError("ERR idle time and access frequency are tracked only while maxmemory is set");
const NOT_IN_SCRIPT = new ReplyError(
  "ERR idle time and access frequency can't be read in a script, or beside writes in MULTI",
);

/** Access times are local to each member, so commands that go through the replicated log can't read them. */
const ofAccess =
  (describe: (access: Access) => number): Run =>
  (space, args) => {
    if (!peek(space, at(args, 1))) return null;
    if (!(space instanceof LookupCounter)) return NOT_IN_SCRIPT;
    const access = space.accessOf(at(args, 1));
    return access ? describe(access) : NOT_TRACKED;
  };

const OBJECT: Subcommands<Run> = {
  ENCODING: { arity: 3, run: ofValue(encodingOf) },
  REFCOUNT: { arity: 3, run: ofValue(() => 1) },
  IDLETIME: { arity: 3, run: ofAccess(({ idleMs }) => Math.floor(idleMs / 1000)) },
  FREQ: { arity: 3, run: ofAccess(({ frequency }) => frequency) },
};

/** MEMORY USAGE key [SAMPLES n]. With n = 0 all elements are measured. */
function usage(space: ReadableKeyspace, args: Args): Reply {
  if (args.length !== 2 && (args.length !== 4 || keyword(args[2]) !== "SAMPLES")) return SYNTAX_ERROR;
  const samples = args[3] ? parseInteger(args[3]) : 0n;
  if (samples === undefined) return NOT_AN_INTEGER;
  if (samples < 0n) return SYNTAX_ERROR;
  const [key, stored] = [at(args, 1), peek(space, at(args, 1))];
  return stored ? usageOf(space, key, stored, args[3] && Number(samples)) : null;
}

const MEMORY: Subcommands<Run> = { USAGE: { arity: -3, run: usage } };

export const OBJECT_COMMANDS: readonly Command[] = [
  {
    kind: "read",
    name: "object",
    arity: -2,
    flags: ["no-touch"],
    keys: [2, 2, 1],
    summary: "Inspects how a value is stored.",
    ...container("object", OBJECT),
  },
  {
    kind: "read",
    name: "memory",
    arity: -2,
    group: "server",
    flags: ["no-touch"],
    keys: [2, 2, 1],
    summary: "Reports the memory usage of a key.",
    ...container("memory", MEMORY),
  },
];
