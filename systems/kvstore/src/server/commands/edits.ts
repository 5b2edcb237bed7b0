/** Builds command table entries for writes to collections. The store implements them by name (store/apply/edits.ts). */

import { ReplyError } from "../../reply.ts";
import { operationOn } from "../../store/apply/operations.ts";
import { V2_SUFFIX } from "../../store/edit.ts";
import { COLLECTIONS_VERSION, REDIS_8_VERSION } from "../../store/versions.ts";
import { type Args, at, hasWord, keyword, type ReadCommand, type WriteCommand } from "../command.ts";

type EditDefinition = Omit<WriteCommand, "kind" | "plan" | "minVersion"> & {
  readonly minVersion?: number;
  /** Whether the call has options that need `V2_SUFFIX`. */
  readonly needsV2?: (args: Args) => boolean;
  /** Rewrites the arguments for the log, for commands that depend on chance or the clock, or returns an error. */
  readonly prepare?: (args: Args, now: number) => Args | ReplyError;
};

/** The log's operation has the command's name. By default the first argument is the only key. */
export const edit = ({
  prepare,
  needsV2,
  minVersion = COLLECTIONS_VERSION,
  ...definition
}: EditDefinition): WriteCommand => {
  const name = Buffer.from(definition.name);
  const v2Name = Buffer.from(definition.name + V2_SUFFIX);
  return {
    keys: [1, 1, 1],
    minVersion: needsV2 ? (args) => (needsV2(args) ? REDIS_8_VERSION : minVersion) : minVersion,
    ...definition,
    kind: "write",
    plan: (args, now) => {
      const prepared = prepare ? prepare(args, now) : args;
      if (prepared instanceof ReplyError) return prepared;
      return operationOn("edit", withName(needsV2?.(args) ? v2Name : name, prepared));
    },
  };
};

/** Like `[name, ...args]`, whose array would grow and so take several times the memory. */
function withName(name: Buffer, args: Args): Args {
  const words = new Array<Buffer>(1 + args.length);
  words[0] = name;
  for (let i = 0; i < args.length; i++) words[i + 1] = args[i] as Buffer;
  return words;
}

/** An `asRead` for commands that only change something if one of these words is among the arguments. */
export const readOnlyUnless =
  (words: readonly string[], read: ReadCommand): NonNullable<WriteCommand["asRead"]> =>
  (args) =>
    hasWord(args, ...words) ? undefined : read;

/** A `keysIn` for the first key and the key after the last of these options, which begin at argument `from`. */
export const keysAfterOptions =
  (options: readonly string[], from: number) =>
  (args: Args): Args => {
    let stored: Args = [];
    for (let i = from; i + 1 < args.length; i++) if (options.includes(keyword(args[i]))) stored = [at(args, ++i)];
    return [at(args, 0), ...stored];
  };
