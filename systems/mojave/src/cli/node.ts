/** The commands and options of `mojave-node`. */
import { podIdentity } from "@coracle/pod";
import { Command, CommanderError } from "commander";
import { NODE_OPTIONS, type NodeSettings } from "../node/settings.ts";
import { addOptions, ignoredOptions } from "../options/table.ts";
import { notifyStarted, startInBackground, stopInBackground } from "./background.ts";

const HELP = `
In Kubernetes it listens on all addresses, elsewhere on 127.0.0.1 and in the background: its log and process id are in the data folder.

Examples:
  mojave-node --bootnodes 127.0.0.1:30305
  mojave-node --from-bitcoin --bitcoin.url http://127.0.0.1:18443 --bitcoin.cookie FILE
  mojave-node stop`;

const VERIFY = "verify-l1";
const FORCE = "force";

/** Resolves with the exit code. Rejects with the error of the command. */
export async function runNodeProgram(argv: readonly string[]): Promise<number> {
  try {
    await (await program(argv)).parseAsync(argv, { from: "user" });
    return 0;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    throw error;
  }
}

async function program(argv: readonly string[]): Promise<Command> {
  const root = new Command("mojave-node")
    .description("Follows a rollup's sequencers, checks every block, and serves Ethereum's JSON-RPC")
    .addHelpText("after", HELP)
    .exitOverride();
  const run = () => start(root, argv);
  addOptions(root, NODE_OPTIONS).action(run);
  // Earlier versions of Mojave's own program required `init`, so it is still accepted.
  root.command("init", { hidden: true }).description("the same as without a command").action(run);
  root
    .command("stop")
    .description("stops the node that runs in the background, in the folder of --datadir")
    .action(() => stop(root.opts<NodeSettings>()));
  // Load this command only when it is used: loading its modules takes longer than other commands take to run.
  if (argv.includes(VERIFY)) root.addCommand((await import("./verify-l1.ts")).verifyCommand());
  else
    root
      .command(VERIFY)
      .description("rebuild the chain of commitments from Bitcoin, and compare it with a node's blocks");
  if (argv.includes(FORCE)) root.addCommand((await import("./force.ts")).forceCommand());
  else root.command(FORCE).description("write a signed transaction to Bitcoin, so that the sequencers must include it");
  return root;
}

async function start(root: Command, argv: readonly string[]): Promise<void> {
  const settings = root.opts<NodeSettings>();
  if (settings.daemon && !podIdentity().inKubernetes) return startBehind(settings, argv);
  const { runNode } = await import("../node/run.ts");
  await runNode(settings, ignoredOptions(root, NODE_OPTIONS));
  notifyStarted();
}

async function startBehind({ datadir }: NodeSettings, argv: readonly string[]): Promise<void> {
  const { pid, log } = await startInBackground({ component: "node", dir: datadir }, [...argv, "--no-daemon"]);
  process.stdout.write(`mojave-node runs as process ${pid}; its log is ${log}\n`);
}

async function stop({ datadir: dir }: NodeSettings): Promise<void> {
  const wasRunning = await stopInBackground({ component: "node", dir });
  process.stdout.write(wasRunning ? "mojave-node has stopped\n" : `no mojave-node runs in ${dir}\n`);
}
