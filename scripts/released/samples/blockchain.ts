import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { eventually, freePorts } from "@coracle/testing";
import { jsonRpc, pick, type Rpc } from "../json-rpc.ts";
import type { Content, Sample } from "../sample.ts";
import type { Env, Site } from "../site.ts";

/** The example of BIP 173. */
export const STRANGER = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";
const WATCHING = "watching";

interface Notes {
  readonly height: number;
  readonly payment: string;
}

export async function startNode(site: Site, settings: Env = {}, network = "regtest") {
  const [port, peerPort, healthPort] = (await freePorts(3)) as [number, number, number];
  const server = site.start(["blockchain", "node", "--network", network, "--node-is-miner"], {
    NODE_ADDR: `127.0.0.1:${peerPort}`,
    HEALTH_PORT: healthPort,
    RPC_PORT: port,
    RPC_USER: "test",
    RPC_PASSWORD: "test",
    POD_NAME: "miner-0",
    ...settings,
  });
  const at = (path: string) =>
    jsonRpc(`http://127.0.0.1:${port}${path}`, { authorization: `Basic ${btoa("test:test")}` });
  const rpc = at("/");
  await server.ready(() => rpc("getblockcount"));
  const ownWallet = (await rpc<string[]>("listwallets")).find((name) => name !== WATCHING);
  return {
    rpc,
    port,
    wallet: (name = ownWallet) => (site.isSince("preview-2") ? at(`/wallet/${name}`) : rpc),
    stop: server.stop,
  };
}

/** Mines until the wallet has coins, pays a stranger, and mines `moreBlocks`. */
async function mineAndPay(site: Site, wallet: Rpc, moreBlocks: number): Promise<void> {
  await wallet("generatetoaddress", 3, await wallet("getnewaddress"));
  await wallet("generatetoaddress", 100, STRANGER);
  const payment = await wallet<string>("sendtoaddress", STRANGER, 1.5);
  await wallet("generatetoaddress", moreBlocks, STRANGER);
  await site.writeNotes({ height: 103 + moreBlocks, payment } satisfies Notes);
}

async function readChain(site: Site, rpc: Rpc): Promise<Content> {
  const { height } = await site.readNotes<Notes>();
  const coins = pick(await rpc("gettxoutsetinfo", "muhash"), "height", "bestblock", "txouts", "muhash", "total_amount");
  assert.equal(coins.height, height);
  return { coins, newestBlock: await rpc("getblock", coins.bestblock, 0) };
}

async function readWallet(site: Site, wallet: Rpc): Promise<Content> {
  const { payment } = await site.readNotes<Notes>();
  const coins = await wallet<unknown[]>("listunspent");
  return {
    balance: await wallet("getbalance"),
    coins: coins.map((coin) => JSON.stringify(pick(coin, "txid", "vout", "address", "amount"))).sort(),
    payment: pick(await wallet("gettransaction", payment), "amount", "fee", "confirmations", "hex"),
    nextAddress: await wallet("getnewaddress"),
  };
}

/** The wallet signs with its stored keys, and a new block has the payment. */
async function goOn(wallet: Rpc): Promise<void> {
  const payment = await wallet("sendtoaddress", STRANGER, 100);
  const [block] = await wallet<string[]>("generatetoaddress", 1, STRANGER);
  assert((await wallet<{ tx: unknown[] }>("getblock", block, 1)).tx.includes(payment));
}

/** A miner that was killed, with its wallets, its block filters and a backup of its chain. */
export const blockchain: Pick<Sample, "write" | "read"> = {
  async write(site) {
    const { rpc, port, wallet, stop } = await startNode(site, { BLOCKFILTERINDEX: "true" });
    if (site.isSince("preview-2")) {
      await rpc("createwallet", WATCHING, true);
      const { descriptor } = await rpc<{ descriptor: string }>("getdescriptorinfo", `addr(${STRANGER})`);
      await wallet(WATCHING)("importdescriptors", [{ desc: descriptor, timestamp: 0 }]);
    }
    await mineAndPay(site, wallet(), 1);
    if (site.isSince("0.2.0")) {
      const env = { RPC_PASSWORD: "test" };
      const backup = await site.run(["blockchain", "--port", port, "--user", "test", "backup"], { env });
      await writeFile(site.path("backup"), backup);
    }
    await stop("SIGKILL");
  },

  async read(site) {
    const { rpc, wallet, stop } = await startNode(site, { BLOCKFILTERINDEX: "true" });
    const { payment } = await site.readNotes<Notes>();
    const content: Record<string, unknown> = {
      chain: await readChain(site, rpc),
      wallet: await readWallet(site, wallet()),
    };
    if (site.isSince("preview-2")) {
      content.watchedPayment = pick(await wallet(WATCHING)("gettransaction", payment), "amount", "confirmations");
      content.filter = await eventually(async () => rpc("getblockfilter", await rpc("getbestblockhash")));
    }
    await goOn(wallet());
    await stop("SIGKILL");
    if (!site.isSince("0.2.0")) return content;
    const env = { BLOCKCHAIN_NETWORK: "regtest", TREE_DIR: "restored" };
    await site.run(["blockchain", "restore"], { env, input: await readFile(site.path("backup")) });
    const restored = await startNode(site, env);
    // The node checks the blocks of a backup after its start.
    return { ...content, backup: await eventually(() => readChain(site, restored.rpc)) };
  },
};

/** A node that has pruned the blocks with its wallet's transactions, and was stopped in order. */
export const prunedBlockchain: Pick<Sample, "write" | "read"> = {
  async write(site) {
    const { rpc, wallet, stop } = await startNode(site, { PRUNE: 1 });
    await mineAndPay(site, wallet(), 300);
    await rpc("pruneblockchain", 110);
    await stop();
  },

  async read(site) {
    const { rpc, wallet } = await startNode(site, { PRUNE: 1 });
    const { pruneheight } = await rpc<{ pruneheight: number }>("getblockchaininfo");
    assert(pruneheight > 104, "The payment's block is not pruned.");
    const content = { pruneheight, chain: await readChain(site, rpc), wallet: await readWallet(site, wallet()) };
    await goOn(wallet());
    return content;
  },
};
