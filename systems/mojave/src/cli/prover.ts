/** The commands and options of `mojave-prover`. */
import { Command } from "commander";
import { addOptions, ignoredOptions } from "../options/table.ts";
import { PROVER_OPTIONS, type ProverSettings } from "../prover/settings.ts";
import { addServerCommands, runCommandLine } from "./command-line.ts";

const KEY_WARNING =
  "--prover.private_key can be seen by everybody on this machine: set PRIVATE_KEY or PRIVATE_KEY_FILE instead";

const HELP = `
Anyone who reaches its port can submit jobs, unless PROVER_TOKEN or PROVER_TOKEN_FILE requires a token.
In Kubernetes it listens on all addresses, and a NetworkPolicy admits only sequencers.
Outside Kubernetes it listens on 127.0.0.1 and runs in the background; its log and process id are in its folder.

Its private key is in PRIVATE_KEY or in the file that PRIVATE_KEY_FILE names; without one, it makes a key and keeps it in its folder.`;

export function runProverProgram(argv: readonly string[]): Promise<number> {
  const root = new Command("mojave-prover")
    .description("Executes the rollup's batches without its state, and signs the results")
    .addHelpText("after", HELP)
    .exitOverride();
  addServerCommands(addOptions(root, PROVER_OPTIONS), "prover", argv, () => serve(root));
  return runCommandLine(root, argv);
}

async function serve(root: Command): Promise<void> {
  const settings = root.opts<ProverSettings>();
  const notes = ignoredOptions(root, PROVER_OPTIONS);
  const { runProver } = await import("../prover/run.ts");
  await runProver(settings, settings["prover.private_key"] ? [...notes, KEY_WARNING] : notes);
}
