/** The commands and options of `mojave-node`. */
import { podIdentity } from "@coracle/pod";
import { Command } from "commander";
import { NODE_OPTIONS, type NodeSettings } from "../node/settings.ts";
import { addOptions, ignoredOptions } from "../options/table.ts";
import { notifyStarted, startDaemon, stopDaemon } from "./background.ts";
import { runCommandLine } from "./command-line.ts";

const HELP = `
In Kubernetes it listens on all addresses, elsewhere on 127.0.0.1 and in the background: its log and process id are in the data folder.

Examples:
  mojave-node --bootnodes 127.0.0.1:30305
  mojave-node --from-bitcoin --bitcoin.url http://127.0.0.1:18443 --bitcoin.cookie FILE
  mojave-node stop`;

const VERIFY = "verify-l1";
const FORCE = "force";

export const runNodeProgram = async (argv: readonly string[]): Promise<number> =>
  runCommandLine(await program(argv), argv);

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
    .action(async () => {
      const dir = root.opts<NodeSettings>().datadir;
      process.stdout.write(`${await stopDaemon({ component: "node", dir })}\n`);
    });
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
  if (settings.daemon && !podIdentity().inKubernetes)
    return startDaemon({ component: "node", dir: settings.datadir }, argv);
  const { runNode } = await import("../node/run.ts");
  await runNode(settings, ignoredOptions(root, NODE_OPTIONS));
  notifyStarted();
}
