/** The definition of a `coracle` command: its usage, its help, and the function that it runs. */
import type { ClusterRef } from "../hints.ts";
import type { Output } from "../terminal/output.ts";

export interface CommandContext extends ClusterRef {
  readonly options: OptionValues;
  readonly output: Output;
}

export interface CommandOption {
  /** In the syntax of commander: `--timeout <seconds>`. */
  readonly flags: string;
  readonly description: string;
  /** Whether the option can be given several times. The values are joined by commas. */
  readonly isList?: boolean;
}

export type OptionValues = Readonly<Record<string, string | boolean | undefined>>;

export interface CommandDefinition {
  /** The words of the command and its arguments, such as `cluster start` or `up <system>`. */
  readonly usage: string;
  readonly summary: string;
  readonly options?: readonly CommandOption[];
  /** Complete command lines that are shown below the help. */
  readonly examples: readonly string[];
  /** Whether the command supports `--json`. */
  readonly json?: boolean;
  readonly run: (context: CommandContext, args: readonly string[]) => Promise<void>;
}
