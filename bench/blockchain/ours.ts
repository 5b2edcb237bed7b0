/** Starts our node on loopback as a separate process, as a user would, and prepares folders with a chain for it. */

import type { ChildProcess } from "node:child_process";
import { join } from "node:path";
import { freePorts, root, until as waitUntil } from "@coracle/testing";
import { openChain } from "../../systems/blockchain/dist/chain/open-chain.js";
import { callRpc, readCookie } from "../../systems/blockchain/dist/cli/rpc-client.js";
import { regtest } from "../../systems/blockchain/dist/consensus/params.js";
import { consensusRules } from "../../systems/blockchain/dist/consensus/rules.js";
import { createVerifier } from "../../systems/blockchain/dist/consensus/verifier.js";
import { decodeBlock } from "../../systems/blockchain/dist/primitives/block.js";
import { startProcess } from "../harness/processes.ts";

const PROGRAM = "systems/blockchain/bin/blockchain.js";

/** Syncing a long chain takes minutes. */
export const until = (condition: () => unknown, what: string): Promise<void> => waitUntil(condition, what, 300_000);

/** Fills the chain database of a node whose folder is `dir`. */
export async function fillFolder(dir: string, blocks: readonly Buffer[]): Promise<void> {
  const verifier = createVerifier();
  const rules = consensusRules(regtest, verifier);
  const chain = await openChain({ dir: join(dir, "blocks", "chain"), network: regtest, rules });
  for (const bytes of blocks) {
    const result = await chain.addBlock(decodeBlock(bytes), { requested: true });
    if (!result.ok) throw new TypeError(`a valid block was refused: ${result.reason}`);
  }
  await chain.close();
  await verifier.close();
}

export type BitcoinNode = Awaited<ReturnType<typeof connectNode>>;

/** Resolves once the node, ours or Bitcoin Core, answers. `port` is that for its peers. */
export async function connectNode(child: ChildProcess, port: number, rpcPort: number, cookieDir: string) {
  const rpc = async (method: string, ...params: readonly unknown[]): Promise<unknown> =>
    callRpc({ host: "127.0.0.1", port: rpcPort, credentials: await readCookie(cookieDir) }, method, params);
  const height = async () => (await rpc("getblockcount")) as number;
  await until(async () => {
    if (child.exitCode !== null) throw new TypeError(`${child.spawnargs.join(" ")} ended`);
    return (await height().catch(() => -1)) >= 0;
  }, "an answer of the node");
  return { child, pid: child.pid as number, port, rpc, height };
}

export async function startOurNode(dir: string, env: NodeJS.ProcessEnv = {}) {
  const [port = 0, webPort = 0, rpcPort = 0, healthPort] = await freePorts(4);
  const child = startProcess(process.execPath, [join(root, PROGRAM), "node"], {
    stdio: ["ignore", "ignore", "inherit"],
    env: {
      ...process.env,
      BENCH_PART: undefined,
      BLOCKCHAIN_NETWORK: "regtest",
      TREE_DIR: dir,
      WALLET_FILE: join(dir, "wallets.dat"),
      NODE_ADDR: `127.0.0.1:${port}`,
      WEB_HOST: "127.0.0.1",
      WEB_PORT: `${webPort}`,
      RPC_PORT: `${rpcPort}`,
      HEALTH_PORT: `${healthPort}`,
      LOG_LEVEL: "error",
      ...env,
    },
  });
  return { ...(await connectNode(child, port, rpcPort, join(dir, "blocks"))), webPort };
}
