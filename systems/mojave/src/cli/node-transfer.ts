/** `mojave-node transfer`: follows a deposit or a withdrawal without the sequencers. */

import { writeOut } from "@coracle/base/terminal";
import { type Transfer, transferText } from "@coracle/bridge";
import { type ConfigOf, setting } from "@coracle/pod";
import { Command } from "commander";
import { MojaveError } from "../errors.ts";
import { addOptions } from "../options/table.ts";
import { callNode, LOCAL_NODE } from "./call-node.ts";

const OPTIONS = {
  node: setting.string({ placeholder: "<url>", help: "JSON-RPC of the node to ask", default: LOCAL_NODE }),
  json: setting.boolean({ help: "prints the result as JSON" }),
};

export const transferCommand = (): Command =>
  addOptions(new Command("transfer").exitOverride(), OPTIONS)
    .description("show the state of a deposit or a withdrawal, as a node sees it")
    .argument("<id>", "the hash of its transaction on Bitcoin or on the rollup, or the number of a withdrawal")
    .action(async (id: string, { node, json }: ConfigOf<typeof OPTIONS>) => {
      const found = (await callNode(node, "moj_getTransfers", [id])) as readonly Transfer[];
      if (found.length === 0)
        throw new MojaveError(
          "missing",
          `The node knows no transfer ${id}. It knows a deposit only by the confirmed transaction that pays the vault; sequencers know more.`,
        );
      writeOut(`${json ? JSON.stringify(found) : found.map(transferText).join("\n\n")}\n`);
    });
