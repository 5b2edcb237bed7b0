/** The commands and options of `mojave-node`. */

import { Command } from "commander";
import { NODE_OPTIONS, type NodeSettings } from "../node/settings.ts";
import { addOptions, ignoredOptions } from "../options/table.ts";
import { addServerCommands, runCommandLine } from "./command-line.ts";
import { exitCommands } from "./exit.ts";
import { transferCommand } from "./node-transfer.ts";

const HELP = `
In Kubernetes it listens on all addresses, elsewhere on 127.0.0.1 and in the background: its log and process id are in the data folder.

Examples:
  mojave-node --bootnodes 127.0.0.1:30305
  mojave-node --from-bitcoin --bitcoin.url http://127.0.0.1:18443 --bitcoin.cookie FILE
  mojave-node stop`;

const VERIFY = "verify-l1";
const FORCE = "force";
const DEPOSIT_ADDRESS = "deposit-address";

export async function runNodeProgram(argv: readonly string[]): Promise<number> {
  const root = new Command("mojave-node")
    .description("Follows a rollup's sequencers, checks every block, and serves Ethereum's JSON-RPC")
    .addHelpText("after", HELP)
    .exitOverride();
  addServerCommands(addOptions(root, NODE_OPTIONS), "node", argv, () => serve(root));
  // Load this command only when it is used: loading its modules takes longer than other commands take to run.
  if (argv.includes(VERIFY)) root.addCommand((await import("./verify-l1.ts")).verifyCommand());
  else
    root
      .command(VERIFY)
      .description("rebuild the chain of commitments from Bitcoin, and compare it with a node's blocks");
  if (argv.includes(FORCE)) root.addCommand((await import("./force.ts")).forceCommand());
  else root.command(FORCE).description("write a signed transaction to Bitcoin, so that the sequencers must include it");
  if (argv.includes(DEPOSIT_ADDRESS))
    root.addCommand((await import("./node-deposit-address.ts")).depositAddressCommand());
  else root.command(DEPOSIT_ADDRESS).description("print an account's own address on Bitcoin, and check it");
  for (const command of [transferCommand(), ...exitCommands()]) root.addCommand(command);
  return runCommandLine(root, argv);
}

async function serve(root: Command): Promise<void> {
  const { runNode } = await import("../node/run.ts");
  await runNode(root.opts<NodeSettings>(), ignoredOptions(root, NODE_OPTIONS));
}
