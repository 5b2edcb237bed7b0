/**
 * A test Ethereum chain, for deployments without a real one. It makes a block every second unless it is idle, and each
 * is final two blocks later. Anybody who can reach it can spend its account's money. But nobody can change the past, on
 * which the bridge relies.
 */
import {
  backendSource,
  type Chain,
  ChainNode,
  DevelopmentNode,
  openChain,
  serveRpc,
  storedGenesis,
} from "@coracle/evm";
import { privateFolder } from "@coracle/pod";
import { listenerOf } from "../listener.ts";
import { testChainSetup } from "./genesis.ts";
import { blockSchedule } from "./schedule.ts";

const BLOCK_MS = 1000;
const FINALITY_DISTANCE = 2n;

export interface EthereumOptions {
  /** The chain's folder, which also contains the account's key. */
  readonly dir: string;
  /** The address of JSON-RPC over HTTP and WebSocket, `host:port`. */
  readonly address: string;
  /** The addresses of the validators. The bridge contract has them from its first block on. */
  readonly validators?: readonly string[];
  /** The EVM chain id of their chain. Default: 31611. */
  readonly mezoChainId?: bigint | undefined;
  /** The time between blocks. Default: 1000. */
  readonly blockMs?: number;
  /** Called when the thread of JSON-RPC has died. It is then replaced. */
  readonly onExit?: (error: Error | undefined) => void;
}

export interface TestEthereum {
  readonly chain: Chain;
  readonly port: number;
  stop(): Promise<void>;
}

export async function openEthereum({
  dir,
  address,
  validators = [],
  mezoChainId,
  blockMs = BLOCK_MS,
  onExit,
}: EthereumOptions): Promise<TestEthereum> {
  const http = {
    ...listenerOf(address),
    protectedMode: { trustedNetworks: process.env.TRUSTED_NETWORKS || undefined },
  };
  await privateFolder(dir);
  const { genesis, accounts } = storedGenesis(dir, () => testChainSetup(validators, mezoChainId));
  const chain = await openChain({ dir, genesis, finalityDistance: FINALITY_DISTANCE });
  const chainNode = new ChainNode(chain);
  const isBlockDue = blockSchedule(() => chainNode.pool.size.pending > 0);
  const node = new DevelopmentNode(chainNode, { accounts, miningIntervalMs: blockMs, isBlockDue });
  // Leave out the methods that change time, balances and the past.
  const { extension: _, ...service } = node.service;
  try {
    const rpc = await serveRpc({
      backend: backendSource(service, { dir, config: genesis.config }),
      http,
      onExit,
      // Allow all host names and origins in a cluster: people use various names there, and nothing on this chain has
      // any value.
      ...(process.env.KUBERNETES_SERVICE_HOST && { access: { hosts: ["*"], origins: ["*"] } }),
    });
    node.start();
    const stop = async (): Promise<void> => {
      await rpc.stop();
      node.stop();
      await chain.close();
    };
    return { chain, port: rpc.http?.port ?? http.port, stop };
  } catch (error) {
    await chain.close();
    throw error;
  }
}
