import { openChain } from "@coracle/evm";
import { lockFolder } from "@coracle/wal";
import { type Command, Option } from "commander";
import { jsonText, replaceFile } from "../files.ts";
import { exportGenesis } from "../genesis/export.ts";
import { readGenesis } from "../genesis/node.ts";
import { HARDFORKS, type Hardfork } from "../genesis/types.ts";
import { operatorOrAccount } from "../keys/names.ts";
import { chainOptions } from "../node/evm-genesis.ts";
import { collected, type Globals } from "./shared.ts";

const ABOUT = `Writes the state of this node as the genesis of a new chain. Stop the node first.

The new chain has the next revision in its id, and goes on with all accounts, contracts and validators at the next height. Every node makes the same file from the same block.`;

interface Options {
  readonly hardfork?: Hardfork;
  readonly outputDocument?: string;
  readonly removeValidator?: readonly string[];
}

export function addExportCommand(program: Command, { home, print }: Globals): void {
  program
    .command("export")
    .summary("write the state as the genesis of a new chain")
    .description(ABOUT)
    .option("--output-document <file>", "file to write (default: standard output)")
    .option(
      "--remove-validator <operator>",
      "leave out a validator whose key is lost, so that the others can go on; may be repeated",
      collected,
    )
    .addOption(new Option("--hardfork <name>", "later rules of the EVM for the new chain").choices(HARDFORKS))
    .action(async ({ outputDocument, hardfork, removeValidator = [] }: Options) => {
      const { dir, genesis: path } = home();
      const genesis = await readGenesis(path);
      const unlock = await lockFolder(`${dir}/data`);
      try {
        const chain = await openChain({ dir: `${dir}/data/evm`, ...chainOptions(genesis) });
        try {
          const text = jsonText(exportGenesis(genesis, chain, removeValidator.map(operatorOrAccount), hardfork));
          if (outputDocument === undefined) print(text.trimEnd());
          else await replaceFile(outputDocument, text);
        } finally {
          await chain.close();
        }
      } finally {
        await unlock();
      }
    });
}
