/** DIGEST, and the writes of strings that depend on what is there. SET is in strings.ts. */
import { fromLatin1 } from "../../buffers.ts";
import { ReplyError, wrongArity } from "../../reply.ts";
import { parseShort } from "../../store/encoding/numbers.ts";
import { storedValue } from "../../store/encoding/value.ts";
import { stringDigest } from "../../store/strings/conditions.ts";
import { REDIS_8_VERSION } from "../../store/versions.ts";
import { type Args, at, readCommand } from "../command.ts";
import type { Command } from "../session/command.ts";
import { edit } from "./edits.ts";
import { setOptions } from "./set-options.ts";

const MAX_NUMKEYS = 2 ** 31 - 1;

/** The keys and values of MSETEX numkeys key value ... [options] */
function pairsIn(args: Args): Args | ReplyError {
  const count = parseShort(at(args, 0)) ?? 0;
  if (count < 1 || count > MAX_NUMKEYS) return new ReplyError("ERR invalid numkeys value");
  return 2 * count < args.length ? args.slice(1, 1 + 2 * count) : new ReplyError("ERR wrong number of key-value pairs");
}

function keysOfPairs(args: Args): Args {
  const pairs = pairsIn(args);
  return pairs instanceof ReplyError ? [] : pairs.filter((_, i) => i % 2 === 0);
}

function preparePairs(args: Args, now: number): Args | ReplyError {
  const pairs = pairsIn(args);
  if (pairs instanceof ReplyError) return pairs;
  const options = setOptions("msetex", "NXK", args.slice(1 + pairs.length), now);
  if (options instanceof ReplyError) return options;
  const stored = pairs.map((word, i) => (i % 2 === 0 ? word : storedValue(word, options.expiresAt)));
  return [fromLatin1(options.flags), ...stored];
}

export const CONDITIONAL_STRING_COMMANDS: readonly Command[] = [
  readCommand({
    name: "digest",
    arity: 2,
    flags: ["fast"],
    summary: "Returns the XXH3 hash of a value.",
    run: (space, args) => {
      const stored = space.get(at(args, 0));
      return stored ? stringDigest(space.parts, stored) : null;
    },
  }),
  edit({
    name: "delex",
    arity: -2,
    flags: ["fast"],
    minVersion: REDIS_8_VERSION,
    freesSpace: "now",
    summary: "Removes a key, depending on its value or digest if wanted.",
    prepare: (args) => (args.length === 1 || args.length === 3 ? args : wrongArity("delex")),
  }),
  edit({
    name: "delifeq",
    arity: 3,
    flags: ["fast"],
    minVersion: REDIS_8_VERSION,
    freesSpace: "now",
    summary: "Removes a key if it has this value.",
  }),
  edit({
    name: "msetex",
    arity: -4,
    keys: [0, 0, 0],
    keysIn: keysOfPairs,
    minVersion: REDIS_8_VERSION,
    summary: "Sets several keys at once, with a condition and an expiry if wanted.",
    prepare: preparePairs,
  }),
];
