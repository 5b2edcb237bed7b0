/** `mezod init` and `mezod testnet`, which create home folders for one node or for a whole new chain. */
import { join } from "node:path";
import { connectKube, INSTALLATION_VARIABLE } from "@coracle/kube";
import { type Command, Option } from "commander";
import { MezoError } from "../errors.ts";
import { replaceFile } from "../files.ts";
import { configMapsOf, manifestOf, objectsOf } from "../generated-manifests.ts";
import { initNode } from "../genesis/node.ts";
import { addNode, createTestnet } from "../genesis/testnet.ts";
import { HARDFORKS, type Hardfork } from "../genesis/types.ts";
import { checkedMnemonic } from "../keys/account.ts";
import type { Scope } from "../names.ts";
import { configuredHome } from "../node/paths.ts";
import { addEthereumCommands } from "./ethereum-commands.ts";
import type { CommandContext } from "./shared.ts";

const CHAIN_ID = "mezo_31611-1";
const MAX_VALIDATORS = 100;
const NAME = /^[a-z][a-z0-9-]{0,40}$/;

const hardforkOption = () =>
  new Option("--hardfork <name>", "the EVM's rules; mezod rules schedule changes them later (default: cancun)").choices(
    HARDFORKS,
  );

interface InitOptions {
  readonly hardfork?: Hardfork;
  readonly chainId: string;
  readonly recover?: boolean;
  readonly overwrite?: boolean;
}

interface TestnetFlags {
  readonly hardfork?: Hardfork;
  readonly v: string;
  readonly outputDir: string;
  readonly chainId: string;
  readonly nodeDirPrefix: string;
  readonly domain: string;
  readonly token?: string;
  readonly ethereumChainId?: string;
}

function validatorCount(text: string): number {
  const count = Number(text);
  if (Number.isInteger(count) && count >= 1 && count <= MAX_VALIDATORS) return count;
  throw new MezoError("usage", `--v is a number from 1 to ${MAX_VALIDATORS}`);
}

function sourceOf({ token, ethereumChainId: chainId }: Pick<TestnetFlags, "token" | "ethereumChainId">) {
  if (token === undefined && chainId === undefined) return undefined;
  if (token && chainId && /^0x(?!0{40})[0-9a-f]{40}$/i.test(token) && /^[1-9]\d{0,14}$/.test(chainId))
    return { token, chainId };
  throw new MezoError("usage", "Give both --token, as 0x and 40 digits, and --ethereum-chain-id, as a number");
}

export function addInitCommand(program: Command, { home, print, withPrompter }: CommandContext): void {
  program
    .command("init <moniker>")
    .description("create a node's folder with settings, keys and an empty genesis; never replaces existing keys")
    .option("--chain-id <id>", "the chain's id: NAME_NUMBER-VERSION, where NUMBER is the EVM's chain id", CHAIN_ID)
    .addOption(hardforkOption())
    .option("--recover", "derive the validator's key from a recovery phrase, which is asked for")
    .option("--overwrite", "replace an existing genesis")
    .action(async (moniker: string, { chainId, hardfork, recover, overwrite = false }: InitOptions) => {
      const mnemonic = recover
        ? checkedMnemonic(await withPrompter(({ prompt }) => prompt("Your BIP-39 words")))
        : undefined;
      const options = { moniker, chainId, hardfork, overwrite, ...(mnemonic && { mnemonic }) };
      const { nodeId } = await initNode(await configuredHome(home()), options);
      print(`${home().dir} is ready. Node id: ${nodeId}`);
    });
}

export function addTestnetCommands(program: Command, globals: CommandContext): void {
  const { print } = globals;
  const testnet = program.command("testnet").description("create new chains");
  testnet
    .command("init-files")
    .description("create a chain's genesis and its validators' folders in one new folder")
    .option("--v <number>", "number of validators", "5")
    .option("--output-dir <dir>", "the new folder, which must not exist yet", "./.testnets")
    .option("--chain-id <id>", "the chain's id: NAME_NUMBER-VERSION, where NUMBER is the EVM's chain id", CHAIN_ID)
    .addOption(hardforkOption())
    .option("--node-dir-prefix <text>", "prefix of the validators' names, followed by a number", "mezo-node-")
    .option("--domain <name>", "DNS domain of the validators' names (default: the same namespace)", "")
    .option("--token <address>", "the real tBTC on Ethereum; the chain then begins without any coins")
    .option("--ethereum-chain-id <number>", "the id of the token's chain, such as 1 for Ethereum's mainnet")
    .action(async ({ v, outputDir: dir, chainId, nodeDirPrefix: prefix, domain, ...rest }: TestnetFlags) => {
      const validators = validatorCount(v);
      if (!NAME.test(prefix))
        throw new MezoError("usage", "--node-dir-prefix may contain only lower-case letters, digits and hyphens.");
      await createTestnet({
        dir,
        chainId,
        validators,
        prefix,
        domain,
        hardfork: rest.hardfork,
        source: sourceOf(rest),
      });
      print(
        `${dir} has the genesis and the keys of ${validators} validators. Keep its mnemonic.txt files secret: all keys can be derived from them.`,
      );
    });

  testnet
    .command("add-node <testnet-dir> <name>")
    .description("create the folder of an additional node, which can become a validator, and print its account")
    .action(async (folder: string, name: string) => {
      if (!NAME.test(name))
        throw new MezoError("usage", "A node's name may contain only lower-case letters, digits and hyphens.");
      const [{ toChecksumAddress }, address] = await Promise.all([import("@coracle/evm"), addNode(folder, name)]);
      print(toChecksumAddress(address));
    });

  testnet
    .command("config-maps <testnet-dir>")
    .description(
      "write the files that validators share as ConfigMaps: mezo-node-config.yaml and mezo-genesis-config.yaml",
    )
    .option("--output-dir <dir>", "where to write them; replaces existing files", ".")
    .action(async (folder: string, { outputDir }: { readonly outputDir: string }) => {
      for (const object of await configMapsOf(folder)) {
        const path = join(outputDir, `${object.metadata.name}.yaml`);
        await replaceFile(path, manifestOf(object));
        print(path);
      }
    });

  addChartCommands(testnet, globals);
  addEthereumCommands(testnet, globals);
}

function addChartCommands(testnet: Command, { print }: CommandContext): void {
  testnet
    .command("manifests <testnet-dir>")
    .description("print a chain's ConfigMaps, and the Secrets with its private keys, for kubectl create -f -")
    .option("--installation <name>", "the full name of the Helm release", "mezo")
    .action(async (folder: string, scope: Scope) => {
      const { labelled } = await import("../new-chain.ts");
      const items = (await objectsOf(folder, scope)).map((object) => labelled(scope, object));
      print(JSON.stringify({ apiVersion: "v1", kind: "List", items }));
    });

  testnet
    .command("init-cluster", { hidden: true })
    .option("--v <number>", "number of validators", "5")
    .option("--chain-id <id>", "the chain's id", CHAIN_ID)
    .addOption(hardforkOption())
    .action(async ({ v, chainId, hardfork }: TestnetFlags) => {
      const { createChain } = await import("../new-chain.ts");
      const chain = {
        installation: process.env[INSTALLATION_VARIABLE],
        validators: validatorCount(v),
        chainId,
        hardfork,
      };
      const kube = await connectKube();
      print(await createChain(kube, chain).finally(() => kube.close()));
    });
}
