/** Creates a node's home folder, and adds its validator to the genesis. */
import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { codeOf, MezoError } from "../errors.ts";
import { createFile, jsonText, readJson, readText, replaceFile } from "../files.ts";
import type { Home } from "../home.ts";
import { consensusKey, consensusKeyBech32, operatorBech32 } from "../keys/bech32.ts";
import { type Ed25519Key, keyFromMnemonic, loadOrCreateNodeKey, loadOrCreateValidatorKey } from "../keys/node-keys.ts";
import { withValue } from "../toml/edit.ts";
import { FILE_NAMES, type FileName } from "../toml/keys.ts";
import type { TomlValue } from "../toml/spec.ts";
import { fileText } from "../toml/write.ts";
import { evmChainId } from "./chain-id.ts";
import { withValidators } from "./change.ts";
import { defaultGenesis } from "./default.ts";
import { withHardfork } from "./hardfork.ts";
import type { Description, Genesis, GenesisValidator, Hardfork } from "./types.ts";
import { genesisOf, refuseDuplicateBalances } from "./validate.ts";

export interface InitOptions {
  readonly moniker: string;
  readonly chainId: string;
  readonly hardfork?: Hardfork | undefined;
  /** If given, the validator's key is derived from this mnemonic. Otherwise it is random. */
  readonly mnemonic?: string;
  /** Whether to replace an existing genesis. Keys and sign states are never replaced. */
  readonly overwrite?: boolean;
  /** Settings that differ from the defaults, by file and key. */
  readonly settings?: Partial<Record<FileName, Readonly<Record<string, TomlValue>>>>;
  readonly now?: Date;
}

/**
 * Creates all files that do not exist yet. Rejects with MezoError `exists` if there is a genesis, or a validator key
 * other than the mnemonic's.
 */
export async function initNode(home: Home, options: InitOptions): Promise<{ readonly nodeId: string }> {
  const { moniker, chainId, mnemonic, overwrite = false, settings = {}, now = new Date() } = options;
  evmChainId(chainId); // Throws if the id is malformed.
  if (!overwrite && existsSync(home.genesis)) {
    throw new MezoError(
      "exists",
      `${home.genesis} is there already. Nothing was changed; --overwrite makes a new one.`,
    );
  }
  const recovered = mnemonic === undefined ? undefined : keyFromMnemonic(mnemonic);
  const validator = await loadOrCreateValidatorKey(home.validatorKey, recovered && (() => recovered));
  if (recovered && recovered.id !== validator.id)
    throw new MezoError(
      "exists",
      `${home.validatorKey} is not the key of this recovery phrase. Nothing was changed; move the file away first.`,
    );
  const node = await loadOrCreateNodeKey(home.nodeKey);
  await ignoreExisting(createFile(home.signState, jsonText({ height: "0", round: 0, step: 0 })));
  const nodeSettings = { "app.toml": {}, "client.toml": { "chain-id": chainId }, "config.toml": { moniker } };
  for (const file of FILE_NAMES) {
    await ignoreExisting(createFile(home.config(file), fileText(file, { ...nodeSettings[file], ...settings[file] })));
  }
  await replaceFile(home.genesis, jsonText(withHardfork(defaultGenesis(chainId, now), options.hardfork)));
  return { nodeId: node.id };
}

async function ignoreExisting(written: Promise<void>): Promise<void> {
  await written.catch((error: unknown) => {
    if (codeOf(error) !== "exists") throw error;
  });
}

export const readGenesis = async (path: string): Promise<Genesis> =>
  genesisOf(await readJson(path, "mezod init makes it"), path);

export async function writeGenesis(path: string, genesis: Genesis): Promise<void> {
  refuseDuplicateBalances(genesis, path);
  await replaceFile(path, jsonText(genesis));
}

/** The data of one validator that the creator of the genesis needs. Contains no secrets. */
export interface Genval {
  readonly validator: GenesisValidator;
  /** `id@host:port`. */
  readonly memo: string;
}

export const genvalOf = (
  keys: { readonly node: Ed25519Key; readonly validator: Ed25519Key; readonly operator: Uint8Array },
  description: Description,
  address: string,
): Genval => ({
  validator: {
    operator_bech32: operatorBech32(keys.operator),
    cons_pub_key_bech32: consensusKeyBech32(keys.validator.publicKey),
    description,
  },
  memo: `${keys.node.id}@${address}`,
});

/** Adds the validators from all files in `dir` to the genesis, and their addresses to config.toml. */
export async function collectGenvals(home: Home, dir: string): Promise<readonly Genval[]> {
  const names = await readdir(dir).catch((error: unknown) => {
    throw new MezoError("missing", `${dir} can't be read (${codeOf(error)}): mezod genesis genval makes its files`);
  });
  const genvals: Genval[] = [];
  for (const name of names.filter((file) => file.endsWith(".json")).sort()) {
    genvals.push(checkedGenval(await readJson(join(dir, name)), join(dir, name)));
  }
  if (genvals.length === 0)
    throw new MezoError("missing", `There are no validators in ${dir}. mezod genesis genval creates the files.`);
  const validators = genvals.map(({ validator }) => validator);
  await writeGenesis(home.genesis, withValidators(await readGenesis(home.genesis), validators));
  const config = home.config("config.toml");
  const peers = genvals.map(({ memo }) => memo).join(",");
  await replaceFile(config, withValue(await readText(config), "p2p.persistent_peers", peers, config));
  return genvals;
}

function checkedGenval(value: unknown, path: string): Genval {
  const { validator, memo } = (value ?? {}) as Partial<Genval>;
  if (
    typeof memo === "string" &&
    /^[0-9a-f]{40}@[^@,\s]+:\d+$/.test(memo) &&
    typeof validator?.cons_pub_key_bech32 === "string"
  ) {
    consensusKey(validator.cons_pub_key_bech32); // Throws if the key is malformed.
    return { validator, memo };
  }
  throw new MezoError("invalid", `${path} is not a file of mezod genesis genval`);
}
