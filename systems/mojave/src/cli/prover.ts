/** The commands and options of `mojave-prover`. */
import { podIdentity } from "@coracle/pod";
import { Command, CommanderError } from "commander";
import { addOptions, ignoredOptions } from "../options/table.ts";
import { PROVER_OPTIONS, type ProverSettings } from "../prover/settings.ts";
import { notifyStarted, startInBackground, stopInBackground } from "./background.ts";

const KEY_WARNING =
  "--prover.private_key can be seen by everybody on this machine: set PRIVATE_KEY or PRIVATE_KEY_FILE instead";

const HELP = `
Whoever reaches its port can make it work, so only sequencers should. In Kubernetes it listens on all addresses, where a NetworkPolicy
keeps others out, elsewhere on 127.0.0.1 and in the background: its log and process id are in its folder. With PROVER_TOKEN, or PROVER_TOKEN_FILE, it serves only those that know the token.

Its private key is in PRIVATE_KEY or in the file that PRIVATE_KEY_FILE names; without one, it makes a key and keeps it in its folder.`;

/** Resolves with the exit code. Rejects with the error of the command. */
export async function runProverProgram(argv: readonly string[]): Promise<number> {
  try {
    await program(argv).parseAsync(argv, { from: "user" });
    return 0;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    throw error;
  }
}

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
    .action(() => stop(root.opts<ProverSettings>()));
  return root;
}

async function start(root: Command, argv: readonly string[]): Promise<void> {
  const settings = root.opts<ProverSettings>();
  if (settings.daemon && !podIdentity().inKubernetes) return startBehind(settings, argv);
  const notes = ignoredOptions(root, PROVER_OPTIONS);
  const { runProver } = await import("../prover/run.ts");
  await runProver(settings, settings["prover.private_key"] ? [...notes, KEY_WARNING] : notes);
  notifyStarted();
}

async function startBehind({ datadir: dir }: ProverSettings, argv: readonly string[]): Promise<void> {
  const { pid, log } = await startInBackground({ component: "prover", dir }, [...argv, "--no-daemon"]);
  process.stdout.write(`mojave-prover runs as process ${pid}; its log is ${log}\n`);
}

async function stop({ datadir: dir }: ProverSettings): Promise<void> {
  const wasRunning = await stopInBackground({ component: "prover", dir });
  process.stdout.write(wasRunning ? "mojave-prover has stopped\n" : `no mojave-prover runs in ${dir}\n`);
}
