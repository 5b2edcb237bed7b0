/** Parses the command line of an imitated tool, such as `minikube`, and runs the matching command. */
import { parseArgs } from "node:util";
import { usageError } from "../errors.ts";
import type { Home } from "../home.ts";
import type { StandIn, StandInCommand, Values } from "./types.ts";

/** Resolves with what to print. Rejects with CliError. */
export async function runStandIn(
  program: string,
  { options: knownOptions, commands }: StandIn,
  args: readonly string[],
  home: Home,
  note: (text: string) => void,
): Promise<string | undefined> {
  const { values, positionals } = parseArgs({
    args: [...args],
    options: knownOptions,
    strict: false,
    allowPositionals: true,
  });
  const command = commands
    .filter(({ words }) => `${positionals.join(" ")} `.startsWith(`${words} `))
    .sort((a, b) => b.words.length - a.words.length)[0];
  const isAboutHelp = positionals.length === 0 || positionals[0] === "help" || values.help === true;
  if (isAboutHelp) return help(program, commands);
  if (command === undefined) {
    const call = `${program} ${positionals.slice(0, 2).join(" ")}`;
    throw usageError(`${call}: this is Coracle's stand-in, which does not know it.\n${help(program, commands)}`);
  }
  const ignored = Object.keys(values).filter((name) => !command.uses?.includes(name));
  if (ignored.length > 0)
    note(`no effect here: ${ignored.map((name) => (name.length > 1 ? `--${name}` : `-${name}`)).join(", ")}`);
  const words = positionals.slice(command.words.split(" ").length);
  return await command.run({ home, words, options: values as Values, note });
}

const help = (program: string, commands: readonly StandInCommand[]): string =>
  [
    `${program} stands in for the program of this name, and acts on Coracle's embedded cluster. It knows:`,
    ...commands.map(({ words }) => `  ${program} ${words}`),
  ].join("\n");
