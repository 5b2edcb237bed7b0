/**
 * Creates what is different for each chain: genesis, settings and keys, as the ConfigMaps and Secrets that the
 * manifests mount.
 */
import { existsSync } from "node:fs";
import { mkdir, readdir } from "node:fs/promises";
import { basename, join } from "node:path";
import { readText } from "./files.ts";
import { readGenesis } from "./genesis/node.ts";
import { createTestnet } from "./genesis/testnet.ts";
import { homeAt } from "./home.ts";
import { MANIFESTS, moved, ownName, type Scope } from "./names.ts";

const VALIDATORS = 5;
export const PREFIX = "mezo-node-";

type Texts = Readonly<Record<string, string>>;

export interface GeneratedObject {
  readonly apiVersion: "v1";
  readonly kind: "ConfigMap" | "Secret";
  readonly metadata: { readonly name: string; readonly namespace?: string };
  readonly data?: Texts;
  readonly stringData?: Texts;
}

const metadataOf = (name: string): GeneratedObject["metadata"] => ({ name, namespace: "default" });
const configMap = (name: string, data: Texts): GeneratedObject => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: metadataOf(name),
  data,
});
const secret = (name: string, stringData: Texts): GeneratedObject => ({
  apiVersion: "v1",
  kind: "Secret",
  metadata: metadataOf(name),
  stringData,
});

async function filesOf(paths: readonly string[]): Promise<Texts> {
  return Object.fromEntries(
    await Promise.all(paths.map(async (path) => [basename(path), await readText(path)] as const)),
  );
}

/** Creates a chain in `dir/testnet` if there is none, and returns its objects. The mnemonics stay in the folder. */
export async function makeObjects(dir: string): Promise<readonly GeneratedObject[]> {
  const folder = join(dir, "testnet");
  if (!existsSync(folder)) {
    await mkdir(dir, { recursive: true, mode: 0o700 });
    await createTestnet({ dir: folder, chainId: "mezo_31611-1", validators: VALIDATORS, prefix: PREFIX, domain: "" });
  }
  return objectsOf(folder, MANIFESTS);
}

/** Returns the objects of the chain in a testnet's folder, with the names that an installation gives them. */
export async function objectsOf(folder: string, scope: Scope): Promise<readonly GeneratedObject[]> {
  const { validators } = (await readGenesis(join(folder, "genesis.json"))).app_state.poa;
  const keystores = validators.map(async (_, index) => {
    const home = homeAt(join(folder, `${PREFIX}${index}`));
    const keyring = (await readdir(home.keyring)).map((name) => join(home.keyring, name));
    const password = join(home.dir, "keyring_password.txt");
    const files = [home.nodeKey, home.validatorKey, ...keyring, password];
    return secret(`${PREFIX}${index}-keystore`, await filesOf(files));
  });
  const sidecar = secret("ethereum-sidecar-config", {
    "ethereum-node-address": `ws://${ownName(scope, "ethereum")}:8545`,
    network: "developer",
    "bridge-address": "",
  });
  const objects = [...(await configMapsOf(folder)), ...(await Promise.all(keystores)), sidecar];
  return objects.map((object) => moved(object, MANIFESTS, scope));
}

/** Returns the ConfigMaps that the validators of a testnet share: settings and genesis. */
export async function configMapsOf(folder: string): Promise<readonly GeneratedObject[]> {
  const first = homeAt(join(folder, await firstValidatorName(folder)));
  const settings = ["app.toml", "client.toml", "config.toml"].map((file) => first.config(file));
  return [
    configMap("mezo-node-config", await filesOf(settings)),
    configMap("mezo-genesis-config", await filesOf([join(folder, "genesis.json")])),
  ];
}

/** The folder of a validator with another prefix is found by its moniker in the genesis. */
async function firstValidatorName(folder: string): Promise<string> {
  const defaultName = `${PREFIX}0`;
  if (existsSync(join(folder, defaultName))) return defaultName;
  const { validators } = (await readGenesis(join(folder, "genesis.json"))).app_state.poa;
  return validators[0]?.description.moniker ?? defaultName;
}

/** Formats a ConfigMap as people write it, with each file as a block of lines. */
export function manifestOf({ apiVersion, kind, metadata, data = {} }: GeneratedObject): string {
  const blocks = Object.entries(data).flatMap(([file, text]) => [
    `  ${file}: |`,
    ...text
      .trimEnd()
      .split("\n")
      .map((line) => line && `    ${line}`),
  ]);
  const head = [`apiVersion: ${apiVersion}`, `kind: ${kind}`, "metadata:"];
  const names = Object.entries(metadata).map(([name, value]) => `  ${name}: ${value}`);
  return `${[...head, ...names, "data:", ...blocks].join("\n")}\n`;
}
