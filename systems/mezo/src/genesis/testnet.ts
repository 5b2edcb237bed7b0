/** Creates a new chain in one folder: a home folder for each validator and for a faucet, and their shared genesis. */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { renameDurably } from "@coracle/base/files";
import { TEST_BRIDGE, TEST_TOKEN } from "../bridge/networks.ts";
import { codeOf, MezoError } from "../errors.ts";
import { createFile, jsonText, readText, replaceFile } from "../files.ts";
import { type Home, homeAt } from "../home.ts";
import { accountFromMnemonic, newMnemonic } from "../keys/account.ts";
import { openKeyring } from "../keys/keyring.ts";
import { readKey } from "../keys/node-keys.ts";
import { addresses } from "../precompiles/addresses.ts";
import { fileText } from "../toml/write.ts";
import { withAccount, withValidators } from "./change.ts";
import { DENOM, defaultGenesis, MIN_WITHDRAWAL } from "./default.ts";
import { withHardfork } from "./hardfork.ts";
import { type Genval, genvalOf, initNode, readGenesis } from "./node.ts";
import type { Genesis, Hardfork } from "./types.ts";
import { validate } from "./validate.ts";

export interface TestnetOptions {
  readonly dir: string;
  readonly chainId: string;
  readonly hardfork?: Hardfork | undefined;
  readonly validators: number;
  /** Validator 0 is called `PREFIX0`. */
  readonly prefix: string;
  /** Peers reach validator 0 at `PREFIX0.DOMAIN:26656`, or at `PREFIX0:26656` if the domain is empty. */
  readonly domain: string;
  /** A real token and the id of its chain. Nobody then has coins in the genesis. Default: the test Ethereum's token. */
  readonly source?: { readonly token: string; readonly chainId: string } | undefined;
}

/** 1,000 BTC for each account. */
const AMOUNT = "1000000000000000000000";
const FAUCET = "mezo-faucet";
const P2P_PORT = 26656;
/** A random password of 32 bytes can't be guessed, even with few rounds. */
const ROUNDS_FOR_RANDOM = 8192;

interface Member {
  readonly name: string;
  readonly address: Uint8Array;
  readonly genval?: Genval;
}

/**
 * Creates the whole folder or nothing. Rejects with MezoError `exists` if it already exists, because its keys may
 * belong to a running chain. In each home folder, `mnemonic.txt`, `keyring_password.txt` and the folders `config` and
 * `keyring-file` are secret.
 */
export async function createTestnet(options: TestnetOptions): Promise<Genesis> {
  const { dir, chainId, validators, prefix, domain, source } = options;
  const target = resolve(dir);
  const existsError = new MezoError(
    "exists",
    `${target} already exists and was not changed. Its keys may be in use. To create new ones, first move it away.`,
  );
  if (existsSync(target)) throw existsError;
  const draft = await mkdtemp(join(dirname(target), `${basename(target)}.new-`));
  try {
    const members: Member[] = [];
    for (const name of [...Array.from({ length: validators }, (_, index) => `${prefix}${index}`), FAUCET]) {
      const host = domain === "" ? name : `${name}.${domain}`;
      members.push(await createMember(homeAt(join(draft, name)), name, chainId, name === FAUCET ? undefined : host));
    }
    const genesis = withHardfork(genesisFor(chainId, members, source), options.hardfork);
    validate(genesis, "genesis.json");
    await createFile(join(draft, "genesis.json"), jsonText(genesis));
    const peers = members.flatMap(({ genval }) => genval?.memo ?? []);
    await createFile(join(draft, "seeds.txt"), `${peers.join("\n")}\n`);
    for (const { name } of members) await writeSharedFiles(homeAt(join(draft, name)), chainId, genesis, peers);
    await renameDurably(draft, target);
    return genesis;
  } catch (error) {
    await rm(draft, { recursive: true, force: true });
    throw codeOf(error) === "ENOTEMPTY" ? existsError : error;
  }
}

/**
 * Creates the home folder of another node in a testnet's folder. The node follows the chain, and its account can apply
 * to become a validator. Resolves with the account's address. Rejects with MezoError `exists` if the name is in use.
 */
export async function addNode(folder: string, name: string): Promise<Uint8Array> {
  const target = resolve(folder, name);
  if (existsSync(target)) throw new MezoError("exists", `${target} already exists and was not changed.`);
  const genesis = await readGenesis(join(folder, "genesis.json"));
  const peers = (await readText(join(folder, "seeds.txt"))).trim().split("\n");
  const draft = await mkdtemp(`${target}.new-`);
  try {
    const home = homeAt(draft);
    const { address } = await createMember(home, name, genesis.chain_id, undefined);
    await writeSharedFiles(home, genesis.chain_id, genesis, peers);
    await renameDurably(draft, target);
    return address;
  } catch (error) {
    await rm(draft, { recursive: true, force: true });
    throw error;
  }
}

/** Derives account and validator key from one mnemonic, so that 24 words restore both. No `host`: no validator. */
async function createMember(home: Home, name: string, chainId: string, host: string | undefined): Promise<Member> {
  const mnemonic = newMnemonic();
  const password = randomBytes(32).toString("hex");
  const account = await accountFromMnemonic(mnemonic);
  const keyring = await openKeyring({ dir: home.keyring, password, rounds: ROUNDS_FOR_RANDOM });
  await keyring.add(`${name}-key`, account);
  await createFile(join(home.dir, "keyring_password.txt"), `${password}\n`);
  await createFile(join(home.dir, "mnemonic.txt"), `${mnemonic}\n`);
  await initNode(home, { moniker: name, chainId, mnemonic });
  if (host === undefined) return { name, address: account.address };
  const keys = {
    node: await readKey(home.nodeKey),
    validator: await readKey(home.validatorKey),
    operator: account.address,
  };
  const description = { moniker: name, identity: "", website: "", security_contact: "", details: "" };
  return { name, address: account.address, genval: genvalOf(keys, description, `${host}:${P2P_PORT}`) };
}

function genesisFor(chainId: string, members: readonly Member[], source: TestnetOptions["source"]): Genesis {
  // Coins of the genesis can be withdrawn like all others, and would take the tBTC of those who have deposited.
  const coin = { denom: DENOM, amount: source ? "0" : AMOUNT };
  const empty: Genesis = defaultGenesis(chainId, new Date());
  const funded = members.reduce((genesis, { address }) => withAccount(genesis, address, coin), empty);
  const chain = withValidators(
    funded,
    members.flatMap(({ genval }) => genval?.validator ?? []),
  );
  const limits = [{ token: addresses.btc, limit: AMOUNT }];
  const bridge = {
    ...chain.app_state.bridge,
    source_btc_token: source?.token ?? TEST_TOKEN,
    ...(source && { source_chain_id: source.chainId }),
    current_outflow_limits: limits,
    token_min_bridge_out_amounts: [{ token: addresses.btc, amount: String(MIN_WITHDRAWAL) }],
    refused_recipients: source ? [source.token] : [TEST_TOKEN, TEST_BRIDGE],
  };
  return { ...chain, app_state: { ...chain.app_state, bridge } };
}

/** Writes the files that all validators share in a ConfigMap. They contain nothing that is specific to one node. */
async function writeSharedFiles(
  home: Home,
  chainId: string,
  genesis: Genesis,
  peers: readonly string[],
): Promise<void> {
  await replaceFile(home.genesis, jsonText(genesis));
  const app = {
    pruning: "nothing",
    "telemetry.enabled": true,
    "json-rpc.api": "eth,net,web3,debug,miner,txpool,personal,mezo",
    "json-rpc.address": "0.0.0.0:8545",
    "json-rpc.ws-address": "0.0.0.0:8546",
    "json-rpc.metrics-address": "0.0.0.0:6065",
    "ethereum-sidecar.client.server-address": "ethereum-sidecar:7500",
    "ethereum-sidecar.client.request-timeout": "1s",
  };
  const config = {
    "rpc.laddr": "tcp://0.0.0.0:26657",
    "p2p.persistent_peers": peers.join(","),
    "instrumentation.prometheus": true,
  };
  await replaceFile(home.config("app.toml"), fileText("app.toml", app));
  await replaceFile(home.config("client.toml"), fileText("client.toml", { "chain-id": chainId }));
  await replaceFile(home.config("config.toml"), fileText("config.toml", config));
}
