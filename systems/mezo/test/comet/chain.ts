/** A chain of one validator, with CometBFT's RPC on this thread. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addressOfKey } from "@coracle/evm";
import { hex } from "@scure/base";
import { serveOnThisThread } from "../../src/comet/serve.ts";
import { extensionOf } from "../../src/comet/source.ts";
import { keyFromSeed } from "../../src/keys/node-keys.ts";
import { consensusOf } from "../../src/node/consensus.ts";
import { openNode } from "../../src/node/open.ts";
import { CHAIN_ID, ETHER, testGenesis, transactionOf } from "../genesis/fixtures.ts";

const secret = new Uint8Array(32).fill(7);
export const payer = addressOfKey(secret);
export const payee = new Uint8Array(20).fill(9);
const nodeKey = keyFromSeed(new Uint8Array(32).fill(1));
export const validatorKey = keyFromSeed(new Uint8Array(32).fill(2));

export const genesis = testGenesis([payer], 10n * ETHER, [[payee, validatorKey.publicKey]]);

export const transfer = (nonce, data = new Uint8Array()) =>
  transactionOf({ secret }, BigInt(nonce), { gasLimit: 30_000n, to: payee, value: ETHER / 100n, data }).encoded;

export async function startChain(options = {}) {
  const dir = await mkdtemp(join(tmpdir(), "mezo-comet-"));
  const genesisFile = join(dir, "genesis.json");
  await writeFile(genesisFile, JSON.stringify(genesis));
  const mezo = await openNode({
    dir,
    genesis,
    nodeKey,
    validatorKey,
    listen: { host: "127.0.0.1", port: 0 },
    peers: [],
    timing: { pauseMs: 30, tickMs: 20 },
    ...options.node,
  });
  const { service, node } = mezo;
  const backend = {
    chain: node.chain.reader,
    pool: service.pool,
    subscribe: service.subscribe,
    extension: extensionOf(consensusOf(mezo)),
  };
  const failures = [];
  const nodeInfo = {
    chainId: CHAIN_ID,
    nodeId: nodeKey.id,
    moniker: "alone",
    version: "1.2.3",
    publicKey: hex.encode(validatorKey.publicKey),
    listenAddress: "tcp://127.0.0.1:26656",
    rpcAddress: "tcp://127.0.0.1:26657",
    peers: [],
    hasIndex: true,
    genesisFile,
    commitMs: 10_000,
    ...options.nodeInfo,
  };
  const rpcOptions = {
    dir: join(dir, "index"),
    nodeInfo,
    server: {
      host: "127.0.0.1",
      port: 0,
      corsOrigins: [],
      corsMethods: ["GET"],
      corsHeaders: ["Accept"],
      hosts: [],
      maxConnections: 100,
      maxBodyBytes: 10_000,
      maxHeaderBytes: 16_384,
      tls: undefined,
      timeoutMs: 10_000,
      waitingEvents: 100,
      waitingAnswers: 100,
      closesSlow: false,
      ...options.server,
    },
    subscriptions: { clients: 3, perClient: 2 },
    maxBatch: 3,
  };
  const rpc = await serveOnThisThread(backend, rpcOptions, (error) => failures.push(error));
  await mezo.bft.start();
  return {
    ...mezo,
    dir,
    rpc,
    rpcOptions,
    url: `http://127.0.0.1:${rpc.port}`,
    failures,
    stop: async () => {
      await rpc.close();
      await mezo.stop();
      await rm(dir, { recursive: true });
    },
  };
}
