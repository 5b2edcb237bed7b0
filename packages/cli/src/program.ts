/** Builds the command line from the table of commands. */
import { packageVersion } from "@coracle/base/cli";
import { Command } from "commander";
import { removeAbandonedScratch } from "./backups/scratch.ts";
import { commands } from "./commands/commands.ts";
import type { CommandDefinition, OptionValues } from "./commands/types.ts";
import { usageError } from "./errors.ts";
import { withTargetFlags } from "./hints.ts";
import { coracleHome } from "./home.ts";
import { namespaceOption, releaseOption, shellNamespace, shellRelease } from "./options.ts";
import { createOutput } from "./output.ts";

const groups: Readonly<Record<string, string>> = {
  cluster: "the embedded cluster",
  fault: "faults that are injected on purpose",
  node: "the virtual nodes",
};

export function createProgram(): Command {
  const program = new Command("coracle")
    .description("Highly available systems on a Kubernetes small enough to carry.")
    .version(packageVersion("../package.json", import.meta.url), "-V, --version", "print the version")
    .showHelpAfterError("(coracle --help lists the commands)")
    .addHelpText("after", "\nStart here:\n  coracle up kvstore");
  for (const definition of commands) addCommand(parentOf(program, definition), definition);
  return program;
}

/** The parent of a command: `cluster start` belongs to the group `cluster`, which is created on first use. */
function parentOf(program: Command, { usage }: CommandDefinition): Command {
  const [first = "", second] = usage.split(" ");
  if (second === undefined || /^[<[]/.test(second)) return program;
  return (
    program.commands.find((command) => command.name() === first) ??
    program
      .command(first)
      .description(groups[first] ?? "")
      .showHelpAfterError(`(coracle ${first} --help lists the commands)`)
  );
}

const joinValues = (value: string, before: string | undefined): string =>
  before === undefined ? value : `${before},${value}`;

function addCommand(parent: Command, definition: CommandDefinition): void {
  const words = parent.parent ? definition.usage.split(" ").slice(1).join(" ") : definition.usage;
  const command = parent.command(words).description(definition.summary);
  for (const { flags, description, isList } of definition.options ?? [])
    if (isList) command.option(flags, description, joinValues);
    else command.option(flags, description);
  if (definition.json) command.option("--json", "print the result as JSON");
  command.addHelpText("after", `\nExamples:\n${definition.examples.map((example) => `  ${example}`).join("\n")}`);
  command.action(async (...call: unknown[]) => {
    const options = command.opts<OptionValues>();
    const args = call
      .slice(0, -2)
      .flat()
      .filter((arg): arg is string => typeof arg === "string");
    const context = options.context as string | undefined;
    const namespace = namespaceOption(options.namespace) ?? (context === undefined ? shellNamespace() : undefined);
    const release = await releaseFor(args[0], options);
    const home = coracleHome();
    await removeAbandonedScratch(home);
    const clusterRef = { home, context, namespace, release };
    const completeHints = (text: string): string => withTargetFlags(text, args[0] ?? "", clusterRef);
    const output = createOutput(options.json === true, completeHints);
    await definition.run({ ...clusterRef, options, output }, args).catch((error: unknown) => {
      if (release !== undefined && error instanceof Error && error.message.includes("coracle "))
        error.message = completeHints(error.message);
      throw error;
    });
  });
}

/** The shell's release is an installation of a built-in system, so it does not rename a user's chart. */
async function releaseFor(name: string | undefined, options: OptionValues): Promise<string | undefined> {
  const flag = releaseOption(options.release);
  const release = flag ?? (options.context === undefined ? shellRelease() : undefined);
  if (release === undefined || name === undefined) return release;
  const { findSystem, systemNames } = await import("./systems.ts");
  const names = await systemNames();
  if (names.includes(name)) return release;
  if (flag === undefined || (await findSystem(name)).chart) return flag;
  throw usageError(`--release is for ${names.join(", ")} and charts, and not for ${name}.`);
}
