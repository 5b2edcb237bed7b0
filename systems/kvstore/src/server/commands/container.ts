/** Commands with subcommands, such as OBJECT, CLIENT and CONFIG. */
import { type Reply, SimpleString } from "../../reply.ts";
import { type Args, keyword, type Subcommand } from "../command.ts";

/** Rows by subcommand, in upper case. `arity` counts the command and the subcommand too. */
export type Subcommands<Run> = Readonly<Record<string, Subcommand & { readonly run: Run }>>;

/** The context is either a session or the data. */
type Running<Context, Rest extends readonly unknown[], R> = (context: Context, args: Args, ...rest: Rest) => R;

/**
 * Returns the command's `run` and its subcommands, to which HELP is added. The arguments of `run` begin with the
 * subcommand, whose name and arity must have been checked.
 */
export function container<Context, Rest extends readonly unknown[], R>(
  name: string,
  rows: Subcommands<Running<Context, Rest, R | Reply>>,
): { subcommands: typeof rows; run: Running<Context, Rest, R | Reply> } {
  const lines = [`${name.toUpperCase()} <subcommand> [<arg> ...]. Subcommands are:`, ...Object.keys(rows), "HELP"];
  const help = lines.map((line) => new SimpleString(line));
  const subcommands: typeof rows = { ...rows, HELP: { arity: 2, run: () => help } };
  return {
    subcommands,
    run: (context, args, ...rest) => subcommands[keyword(args[0])]?.run(context, args, ...rest) ?? null,
  };
}
