/** `blockchain backup`, `restore` and `import-wallets`, which `coracle` runs in pods. */
import { createInterface } from "node:readline";
import { pipeline } from "node:stream/promises";
import type { PartFlags } from "@coracle/backup/member";
import { writeOut } from "@coracle/base/terminal";
import { parseJson } from "@coracle/base/text";
import { type Command, Option } from "commander";
import type { NodeClient } from "../copies/chain-stream.ts";
import type { WalletImport } from "../copies/import-wallets.ts";
import { BlockchainError } from "../errors.ts";

const print = (line: string): void => writeOut(`${line}\n`);

export function addBackupCommands(program: Command, node: NodeClient): void {
  program
    .command("backup")
    .description("write all blocks of the running node to standard output, without wallets")
    .addOption(new Option("--after <height>").hideHelp())
    .addOption(new Option("--blocks <request>").hideHelp())
    .action(async ({ after, blocks }: PartFlags) => {
      const { servedChain, streamChain } = await import("../copies/chain-stream.ts");
      const { parseAfter, serveBlocks } = await import("@coracle/backup/member");
      // A node that lacks data refuses this call, also if it has no block to refuse.
      await node.call("getblockcount");
      const chunks = blocks ? serveBlocks(await servedChain(node), blocks) : streamChain(node, parseAfter(after));
      await pipeline(chunks, process.stdout, { end: false });
    });
  program
    .command("restore")
    .description("replace the chain of the stopped node in TREE_DIR by a backup from standard input")
    .option("--keep", "keep the old chain until you delete it, and not only until the next restore")
    .action(async ({ keep = false }: { readonly keep?: boolean }) => {
      if (program.getOptionValueSource("dataDir") === "cli")
        throw new BlockchainError("config", "Name the node's folder with TREE_DIR, as for the node itself.");
      await restore(keep).finally(() => process.stdin.destroy());
    });
  program.command("import-wallets", { hidden: true }).action(() => addWallets().finally(() => process.stdin.destroy()));
}

async function nodeSettings() {
  const [{ loadConfig }, { SETTINGS }] = await Promise.all([import("@coracle/pod"), import("../node/settings.ts")]);
  return loadConfig(SETTINGS, { argv: [] });
}

async function restore(keepsOld: boolean): Promise<void> {
  const [{ readChain }, { replaceChain }, { progressLine, wantsJsonLines }] = await Promise.all([
    import("../copies/chain-stream.ts"),
    import("../copies/load-chain.ts"),
    import("@coracle/backup"),
  ]);
  const copy = await readChain(process.stdin);
  const isJson = wantsJsonLines(process.env);
  const log = (line: string): void => print(isJson ? progressLine(line) : line);
  const kept = await replaceChain(await nodeSettings(), copy, log, { keepsOld });
  if (isJson) return print(JSON.stringify({ height: copy.tip.height, kept }));
  for (const dir of kept) print(`kept ${dir}`);
  print(`restored ${copy.tip.height} blocks`);
}

/** Takes one line, because some clusters can't signal the end of the input. */
async function addWallets(): Promise<void> {
  const { importWallets } = await import("../copies/import-wallets.ts");
  const { value = "" } = await createInterface({ input: process.stdin })[Symbol.asyncIterator]().next();
  for (const note of await importWallets(await nodeSettings(), parseJson(value) as WalletImport)) print(note);
}
