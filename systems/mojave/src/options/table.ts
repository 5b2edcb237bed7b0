/** The options of mojave's commands as tables. Each row has an option and its environment variable. */
import { listenHost } from "@coracle/pod";
import { type Command, InvalidArgumentError, Option } from "commander";

export interface OptionRow {
  /** In commander's form, such as `--http.port <port>`. */
  readonly flags: string;
  readonly help: string;
  readonly env?: string;
  readonly default?: unknown;
  readonly parse?: (text: string) => unknown;
  /**
   * Set if the option exists only because other programs of the Mojave network have it. Says why it has no effect here.
   */
  readonly ignored?: string;
}

/** Parses an integer within these bounds. */
export const integer =
  (min: number, max: number) =>
  (text: string): number => {
    const value = text.trim() === "" ? Number.NaN : Number(text);
    if (Number.isInteger(value) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`Expected a whole number from ${min} to ${max}.`);
  };

export const port = integer(0, 65_535);

/** Parses the address to listen on. */
export const host = (text: string): string => listenHost(text);

export const boolean = (text: string): boolean => {
  if (text === "true" || text === "false") return text === "true";
  throw new InvalidArgumentError("Expected true or false.");
};

export function addOptions(command: Command, rows: readonly OptionRow[]): Command {
  for (const row of rows) {
    const option = new Option(row.flags, row.help);
    if (row.default !== undefined) option.default(row.default);
    // Treat an empty variable as unset, since manifests write `value: ""` for that.
    if (row.env !== undefined && process.env[row.env] !== "") option.env(row.env);
    if (row.parse) option.argParser(row.parse);
    if (row.ignored !== undefined) option.hideHelp();
    command.addOption(option);
  }
  return command;
}

/** Messages about the given options that have no effect. */
export function ignoredOptions(command: Command, rows: readonly OptionRow[]): readonly string[] {
  return rows.flatMap(({ flags, ignored }) => {
    const option = new Option(flags);
    const source = command.getOptionValueSource(option.attributeName());
    const isGiven = source === "cli" || source === "env";
    return ignored !== undefined && isGiven ? [`${option.long} has no effect here: ${ignored}`] : [];
  });
}
