/** Commands with subcommands, such as OBJECT, CLIENT and CONFIG. */
import { type Reply, ReplyError, SimpleString } from "../../reply.ts";
import { type Args, keyword, type Subcommand } from "../command.ts";
import type { SessionCommand } from "../session/command.ts";

/** Definitions by subcommand name, in upper case. `arity` counts the command and the subcommand too. */
export type Subcommands<Run> = Readonly<Record<string, Subcommand & { readonly run: Run }>>;

/** The context is either a session or the data. */
type Handler<Context, Rest extends readonly unknown[], R> = (context: Context, args: Args, ...rest: Rest) => R;

/**
 * Returns the command's `run` and its subcommands, to which HELP is added. The arguments of `run` begin with the
 * subcommand, whose name and arity must have been checked.
 */
export function container<Context, Rest extends readonly unknown[], R>(
  name: string,
  definitions: Subcommands<Handler<Context, Rest, R | Reply>>,
): { subcommands: typeof definitions; run: Handler<Context, Rest, R | Reply> } {
  const lines = [
    `${name.toUpperCase()} <subcommand> [<arg> ...]. Subcommands are:`,
    ...Object.keys(definitions),
    "HELP",
  ];
  const help = lines.map((line) => new SimpleString(line));
  const subcommands: typeof definitions = { ...definitions, HELP: { arity: 2, run: () => help } };
  return {
    subcommands,
    run: (context, args, ...rest) => subcommands[keyword(args[0])]?.run(context, args, ...rest) ?? null,
  };
}

/** Defines a session command that only consists of subcommands. */
export const containerCommand = (
  name: string,
  summary: string,
  definitions: Subcommands<SessionCommand["run"]>,
): SessionCommand => ({ kind: "session", name, arity: -2, summary, ...container(name, definitions) });

const MAX_NAMES = 1024;
const MAX_NAMES_BYTES = 64 * 1024;
const TOO_MANY_NAMES = new ReplyError(
  `ERR this subcommand takes at most ${MAX_NAMES} arguments of ${MAX_NAMES_BYTES} bytes in all`,
);

/** Limits the number and size of the arguments, for a subcommand that does much work for each. */
export const withFewArguments =
  <Context>(run: (context: Context, args: Args) => Reply) =>
  (context: Context, args: Args): Reply =>
    args.length - 1 > MAX_NAMES || args.slice(1).reduce((sum, { length }) => sum + length, 0) > MAX_NAMES_BYTES
      ? TOO_MANY_NAMES
      : run(context, args);
