/** A chain of mezo validators on this machine, each as a process, and accounts that can pay. */

import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { eventually, freePorts } from "@coracle/testing";
import type { DevelopmentAccount } from "../../packages/evm/dist/index.js";
import { withAccount } from "../../systems/mezo/dist/genesis/change.js";
import { createTestnet } from "../../systems/mezo/dist/genesis/testnet.js";
import type { Genesis } from "../../systems/mezo/dist/genesis/types.js";
import { defer, tempDir } from "../harness/cleanup.ts";
import { startProcess } from "../harness/processes.ts";
import { ask } from "../parts/ethereum.js";

const mezod = fileURLToPath(new URL("../../systems/mezo/bin/mezod.js", import.meta.url));
const HOST = "127.0.0.1";
const START_TIMEOUT_MS = 180_000;
const COIN = { denom: "abtc", amount: "1000000000000000000" };

export interface ChainOptions {
  readonly validators: number;
  readonly payers: readonly DevelopmentAccount[];
  /** The gas limit of a block. Undefined: as with `coracle up mezo`. */
  readonly blockGas?: number | undefined;
  /** The seconds between a block and the next proposal. Undefined: as with `coracle up mezo`. */
  readonly pause?: number | undefined;
}

export interface Validators {
  /** The JSON-RPC URL of each validator. */
  readonly urls: readonly string[];
  readonly pids: readonly number[];
}

/** Resolves when all validators have the first block. */
export async function startValidators({ validators, payers, blockGas, pause }: ChainOptions): Promise<Validators> {
  const dir = join(tempDir(), "chain");
  const prefix = "validator-";
  const made = await createTestnet({ dir, chainId: "mezo_31611-1", validators, prefix, domain: "" });
  const genesis = JSON.stringify(changed(made, payers, blockGas));
  const ports = await freePorts(validators * 2);
  // The default address of the sidecar is a name, which validators would look up in DNS again and again.
  const sidecar = createServer((socket) => socket.destroy()).unref();
  await once(sidecar.listen(0, HOST), "listening");
  const sidecarAddress = `${HOST}:${(sidecar.address() as AddressInfo).port}`;
  const peers = readFileSync(join(dir, "seeds.txt"), "utf8").trim().split("\n");
  const reached = peers.map((peer, index) => `${peer.split("@")[0]}@${HOST}:${ports[index]}`);
  const urls = ports.slice(validators).map((port) => `http://${HOST}:${port}`);
  defer(() => sidecar.close());
  const children = peers.map((_, index) => {
    const home = join(dir, `${prefix}${index}`);
    writeFileSync(join(home, "config", "genesis.json"), genesis);
    const env = {
      MEZOD_P2P_LADDR: `tcp://${HOST}:${ports[index]}`,
      MEZOD_P2P_PERSISTENT_PEERS: reached.filter((_, other) => other !== index).join(","),
      MEZOD_JSON_RPC_ADDRESS: `${HOST}:${ports[validators + index]}`,
      MEZOD_JSON_RPC_WS_ADDRESS: `${HOST}:0`,
      MEZOD_RPC_LADDR: `tcp://${HOST}:0`,
      MEZOD_ETHEREUM_SIDECAR_CLIENT_SERVER_ADDRESS: sidecarAddress,
      MEZOD_TELEMETRY_ENABLED: "false",
      MEZOD_INSTRUMENTATION_PROMETHEUS: "false",
      HEALTH_PORT: "0",
      ...(pause !== undefined && { MEZOD_CONSENSUS_TIMEOUT_COMMIT: `${pause * 1000}ms` }),
    };
    return startProcess(process.execPath, [mezod, "start", "--home", home], {
      env: { ...process.env, ...env },
      stdio: ["ignore", "ignore", "inherit"],
    });
  });
  const hasBlock = (height: unknown): boolean => Number(height) > 0;
  for (const url of urls) await eventually(() => ask(url, "eth_blockNumber"), hasBlock, START_TIMEOUT_MS);
  return { urls, pids: children.map(({ pid = 0 }) => pid) };
}

function changed(made: Genesis, payers: readonly DevelopmentAccount[], blockGas: number | undefined): Genesis {
  const funded = payers.reduce((genesis, { address }) => withAccount(genesis, address, COIN), made);
  const { params } = funded.consensus;
  const block = { ...params.block, ...(blockGas && { max_gas: String(blockGas) }) };
  return { ...funded, consensus: { ...funded.consensus, params: { ...params, block } } };
}
