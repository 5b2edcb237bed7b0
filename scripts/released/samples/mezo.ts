import assert from "node:assert/strict";
import { readFile, rename, rm, writeFile } from "node:fs/promises";
import { freePort } from "@coracle/testing";
import { HDKey } from "@scure/bip32";
import { mnemonicToSeed } from "@scure/bip39";
import { parse, stringify, type TomlTable } from "smol-toml";
import { jsonRpc, pick } from "../json-rpc.ts";
import type { Sample } from "../sample.ts";
import type { Site } from "../site.ts";
import { type EvmNotes, fillChain, readChainAndGoOn } from "./evm.ts";

export const HOME = "validator";

/** Changes settings by their dotted names, and keeps all others that the release has written. */
async function configure(file: string, settings: Readonly<Record<string, string>>): Promise<void> {
  const tables = parse(await readFile(file, "utf8"));
  for (const [name, value] of Object.entries(settings)) {
    const path = name.split(".");
    const key = path.pop() as string;
    path.reduce((table, part) => table[part] as TomlTable, tables)[key] = value;
  }
  await writeFile(file, stringify(tables));
}

export async function initValidator(site: Site): Promise<void> {
  await site.run(["mezod", "testnet", "init-files", "--v", 1, "--output-dir", "testnet"]);
  await rename(site.path("testnet/mezo-node-0"), site.path(HOME));
  await rm(site.path("testnet"), { recursive: true });
}

export async function startValidator(site: Site, sidecar?: string) {
  const freeAddress = async () => `127.0.0.1:${await freePort()}`;
  const address = await freeAddress();
  await configure(site.path(HOME, "config/app.toml"), {
    "json-rpc.address": address,
    "json-rpc.ws-address": await freeAddress(),
    "json-rpc.metrics-address": await freeAddress(),
    "ethereum-sidecar.client.server-address": sidecar ?? `127.0.0.1:${await site.absentService()}`,
  });
  await configure(site.path(HOME, "config/config.toml"), {
    "rpc.laddr": `tcp://${await freeAddress()}`,
    "p2p.laddr": `tcp://${await freeAddress()}`,
    "p2p.persistent_peers": "",
    "instrumentation.prometheus_listen_addr": await freeAddress(),
    "consensus.timeout_commit": "300ms",
  });
  const server = site.start(["mezod", "start", "--home", HOME], { HEALTH_PORT: await freePort() });
  const rpc = jsonRpc(`http://${address}`);
  await server.ready(async () => assert(Number(await rpc("eth_blockNumber")) > 0));
  return { rpc, stop: server.stop };
}

export async function keyOfValidator(site: Site): Promise<string> {
  const seed = await mnemonicToSeed((await readFile(site.path(HOME, "mnemonic.txt"), "utf8")).trim());
  return `0x${Buffer.from(HDKey.fromMasterSeed(seed).derive("m/44'/60'/0'/0/0").privateKey!).toString("hex")}`;
}

/** The only validator of a chain, which was killed, and its backup. */
export const mezo: Pick<Sample, "write" | "read"> = {
  async write(site) {
    await initValidator(site);
    const { rpc, stop } = await startValidator(site);
    await site.writeNotes(await fillChain(rpc, await keyOfValidator(site)));
    await writeFile(site.path("backup"), await site.run(["mezod", "backup", "--home", HOME]));
    await stop("SIGKILL");
  },

  async read(site) {
    const { rpc, stop } = await startValidator(site);
    const store = await readChainAndGoOn(rpc, await site.readNotes<EvmNotes>());
    await stop("SIGKILL");
    // A restore checks blocks and state against the hash that it prints. To go on, the node would need its peers.
    const restored = await site.run(["mezod", "restore", "--home", HOME], {
      input: await readFile(site.path("backup")),
    });
    return { store, backup: pick(JSON.parse(String(restored)), "height", "hash") };
  },
};
