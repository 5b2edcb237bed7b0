/** Defines the command `whitewater discover`, which prints the peers that discovery finds. */
import type { Command } from "commander";
import type { DiscoverOptions } from "./discover.ts";

export function addDiscoverCommand(program: Command, isJson: () => boolean): void {
  const { env } = process;
  program
    .command("discover")
    .description("print the peers that discovery finds from here")
    .option("--service <name>", "for discovery by DNS: the headless Service", env.SERVICE_NAME)
    .option(
      "--port-name <name>",
      "for discovery by DNS: the name of the Service's port",
      env.SERVICE_PORT_NAME ?? "raft",
    )
    .option("--namespace <name>", "the pods' namespace", env.POD_NAMESPACE || env.NAMESPACE || "default")
    .option(
      "--selector <labels>",
      "for discovery by the Kubernetes API: the label selector of the pods",
      env.LABEL_SELECTOR,
    )
    .option("--file <path>", 'for discovery by a file: {"peers":["host:port"]}', env.PEERS_FILE)
    .option("--port <port>", "port of the peers, if discovery doesn't tell it", "8090")
    .option("--write <path>", 'write {"peers":["host:port"]} to this file; an empty list if no peer is found in time')
    .option("--wait <seconds>", "how long to wait for an answer", "10")
    .addHelpText(
      "after",
      "\nExamples:\n  whitewater discover --service whitewater-headless\n  whitewater discover --service whitewater-headless --write /config/peers.json",
    )
    .action(async (options: DiscoverOptions) => {
      const { printPeers } = await import("./discover.ts");
      await printPeers(options, isJson());
    });
}
