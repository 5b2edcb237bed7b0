/** `mezod start`: runs a node. */
import type { Command } from "commander";
import type { CommandContext } from "./shared.ts";

const ABOUT = `Runs the node whose files are in the home folder, until SIGTERM.

It votes while its validator key is in the validator pool, and follows the chain otherwise. Health and metrics are on HEALTH_PORT (8080).`;

export function addStartCommand(program: Command, { home }: CommandContext): void {
  program
    .command("start")
    .summary("run the node")
    .description(ABOUT)
    .option("--moniker <name>", "the node's name as shown to people")
    .action(async ({ moniker }: { readonly moniker?: string }) => {
      if (moniker !== undefined) process.env.MEZOD_MONIKER = moniker;
      const { runNode } = await import("../node/run.ts");
      await runNode(home());
    });
}
