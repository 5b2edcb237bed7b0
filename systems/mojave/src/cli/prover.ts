/** The commands and options of `mojave-prover`. */
import { podIdentity } from "@coracle/pod";
import { Command } from "commander";
import { addOptions, ignoredOptions } from "../options/table.ts";
import { PROVER_OPTIONS, type ProverSettings } from "../prover/settings.ts";
import { notifyStarted, startDaemon, stopDaemon } from "./background.ts";
import { runCommandLine } from "./command-line.ts";

const KEY_WARNING =
  "--prover.private_key can be seen by everybody on this machine: set PRIVATE_KEY or PRIVATE_KEY_FILE instead";

const HELP = `
Whoever reaches its port can make it work, so only sequencers should. In Kubernetes it listens on all addresses, where a NetworkPolicy
keeps others out, elsewhere on 127.0.0.1 and in the background: its log and process id are in its folder. With PROVER_TOKEN, or PROVER_TOKEN_FILE, it serves only those that know the token.

Its private key is in PRIVATE_KEY or in the file that PRIVATE_KEY_FILE names; without one, it makes a key and keeps it in its folder.`;

export const runProverProgram = async (argv: readonly string[]): Promise<number> => runCommandLine(program(argv), argv);

function program(argv: readonly string[]): Command {
  const root = new Command("mojave-prover")
    .description("Executes the rollup's batches without its state, and signs the results")
    .addHelpText("after", HELP)
    .exitOverride();
  const run = () => start(root, argv);
  addOptions(root, PROVER_OPTIONS).action(run);
  // Earlier versions of Mojave's own program required `init`, so it is still accepted.
  root.command("init", { hidden: true }).description("the same as without a command").action(run);
  root
    .command("stop")
    .description("stops the prover that runs in the background, in the folder of --datadir")
    .action(async () => {
      const dir = root.opts<ProverSettings>().datadir;
      process.stdout.write(`${await stopDaemon({ component: "prover", dir })}\n`);
    });
  return root;
}

async function start(root: Command, argv: readonly string[]): Promise<void> {
  const settings = root.opts<ProverSettings>();
  if (settings.daemon && !podIdentity().inKubernetes)
    return startDaemon({ component: "prover", dir: settings.datadir }, argv);
  const notes = ignoredOptions(root, PROVER_OPTIONS);
  const { runProver } = await import("../prover/run.ts");
  await runProver(settings, settings["prover.private_key"] ? [...notes, KEY_WARNING] : notes);
  notifyStarted();
}
