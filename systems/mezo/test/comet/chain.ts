/** A chain of one validator, with CometBFT's RPC on this thread. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addressOfKey, signTransaction } from "@coracle/evm";
import { hex } from "@scure/base";
import { serveOnThisThread } from "../../src/comet/serve.ts";
import { extensionOf } from "../../src/comet/source.ts";
import { withAccount, withValidators } from "../../src/genesis/change.ts";
import { defaultGenesis } from "../../src/genesis/default.ts";
import { consensusKeyBech32, operatorBech32 } from "../../src/keys/bech32.ts";
import { keyFromSeed } from "../../src/keys/node-keys.ts";
import { consensusOf } from "../../src/node/consensus.ts";
import { openNode } from "../../src/node/open.ts";

const CHAIN_ID = "mezo_31611-1";
const ETHER = 10n ** 18n;
const secret = new Uint8Array(32).fill(7);
export const payer = addressOfKey(secret);
export const payee = new Uint8Array(20).fill(9);
const nodeKey = keyFromSeed(new Uint8Array(32).fill(1));
export const validatorKey = keyFromSeed(new Uint8Array(32).fill(2));

const funded = withAccount(defaultGenesis(CHAIN_ID, new Date(0)), payer, {
  denom: "abtc",
  amount: String(10n * ETHER),
});
export const genesis = withValidators(funded, [
  {
    operator_bech32: operatorBech32(payee),
    cons_pub_key_bech32: consensusKeyBech32(validatorKey.publicKey),
    description: { moniker: "v0", identity: "", website: "", security_contact: "", details: "" },
  },
]);

export const transfer = (nonce, data = new Uint8Array()) =>
  signTransaction(
    {
      type: 2,
      chainId: 31_611n,
      nonce: BigInt(nonce),
      maxPriorityFeePerGas: 10n ** 9n,
      maxFeePerGas: 10n ** 10n,
      gasLimit: 30_000n,
      to: payee,
      value: ETHER / 100n,
      data,
      accessList: [],
    },
    secret,
  ).encoded;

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
  const facts = {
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
    ...options.facts,
  };
  const rpcOptions = {
    dir: join(dir, "index"),
    facts,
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
