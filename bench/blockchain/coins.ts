/**
 * Measures the set of coins: random lookups, and blocks that are connected without checking any script. Compares it
 * with bare LevelDB and bcoin in the same run. bcoin keeps its coins in memory in any case; its "cold" row runs without
 * the cache of decoded coins.
 */

import { join } from "node:path";
import { openChain } from "../../systems/blockchain/dist/chain/open-chain.js";
import { type Database, openDatabase } from "../../systems/blockchain/dist/chain/store/database.js";
import { coinKey } from "../../systems/blockchain/dist/chain/store/keys.js";
import type { Chain } from "../../systems/blockchain/dist/chain/types.js";
import { regtest } from "../../systems/blockchain/dist/consensus/params.js";
import { type Block, blockHash, decodeBlock } from "../../systems/blockchain/dist/primitives/block.js";
import { type OutPoint, outPointKey, txid } from "../../systems/blockchain/dist/primitives/transaction.js";
import { defer, tempDir, withCleanup } from "../harness/cleanup.ts";
import { alternate, median, perOperation, ratios, type Timing, timed } from "../harness/measure.ts";
import { fixed, spread, table, times } from "../harness/report.ts";
import { KINDS, makeChain } from "./fixture.ts";
import { findPeer, MISSING_PEER, Peer } from "./peer.ts";

const PAYMENTS = 200;
const BLOCKS = 60;
const LOOKUPS = 50_000;
const ROUNDS = 5;
/** How many coins there are to look up. Few transactions create them, because bcoin is slow at checking signatures. */
const COINS = 50_000;
const CACHE_BYTES = 256 * 2 ** 20;
const noRules = { checkHeader: () => undefined, checkBlock: () => undefined, checkInputs: async () => undefined };

const open = (dir: string, coinCacheBytes: number, indexes: boolean): Promise<Chain> =>
  openChain({
    dir,
    network: regtest,
    rules: noRules,
    coinCacheBytes,
    indexes: { transactions: indexes, scripts: indexes },
  });

/** The unspent outputs of the chain, in a scattered order. */
function unspent(blocks: readonly Block[]): OutPoint[] {
  const all = new Map<string, OutPoint>();
  for (const { transactions } of blocks) {
    for (const tx of transactions) {
      for (const { prevout } of tx.inputs) all.delete(outPointKey(prevout));
      for (const [index, { value }] of tx.outputs.entries())
        if (value > 0) all.set(outPointKey({ hash: txid(tx), index }), { hash: txid(tx), index });
    }
  }
  const points = [...all.values()];
  return Array.from({ length: LOOKUPS }, (_, i) => points[(i * 7919) % points.length] as OutPoint);
}

interface Reader {
  readonly name: string;
  look(points: readonly OutPoint[]): Promise<Timing>;
}

function chainReader(name: string, chain: Chain): Reader {
  const look = (points: readonly OutPoint[]): Promise<Timing> =>
    timed(() => {
      for (const point of points) if (!chain.coin(point)) throw new TypeError("a coin is missing");
    });
  defer(() => chain.close());
  return { name, look };
}

function levelReader(database: Database): Reader {
  const look = async (points: readonly OutPoint[]): Promise<Timing> => {
    const keys = points.map((point) => coinKey(outPointKey(point)));
    return timed(() => {
      for (const key of keys) if (!database.getSync(key)) throw new TypeError("a coin is missing");
    });
  };
  defer(() => database.close());
  return { name: "bare LevelDB, getSync", look };
}

async function peerReader(folder: string, coinCacheBytes: number, blocks: readonly Buffer[]): Promise<Reader> {
  const peer = new Peer(folder);
  await peer.ask({ kind: "open", threads: 2, coinCacheBytes });
  await peer.ask({ kind: "add", blocks });
  const look = async (points: readonly OutPoint[]): Promise<Timing> => {
    const before = peer.cpuSeconds();
    const { seconds } = await peer.ask({ kind: "coins", keys: points });
    return { seconds, cpuSeconds: peer.cpuSeconds() - before };
  };
  const name = `bcoin ${peer.version}, ${coinCacheBytes > 0 ? "warm" : "cold"}, in memory`;
  return { name, look };
}

function coinChain(): Buffer[] {
  const paying = 50;
  return makeChain({ blocks: paying, payments: (2 * COINS) / paying, every: paying, kinds: KINDS }).blocks.slice(
    0,
    -paying,
  );
}

async function fill(dir: string, blocks: readonly Buffer[]): Promise<void> {
  const chain = await open(dir, 0, false);
  for (const bytes of blocks) await chain.addBlock(decodeBlock(bytes));
  await chain.close();
}

async function lookUp(): Promise<string[]> {
  const dir = tempDir();
  const folder = findPeer();
  const readers: Reader[] = [];
  const blocks = coinChain();
  const points = unspent(blocks.map((bytes) => decodeBlock(bytes)));
  // Each reader needs a database of its own, since a database can only be open once.
  for (const name of ["warm", "cold", "bare"]) await fill(join(dir, name), blocks);
  readers.push(chainReader("ours, warm", await open(join(dir, "warm"), CACHE_BYTES, false)));
  readers.push(chainReader("ours, cold, from disk", await open(join(dir, "cold"), 0, false)));
  readers.push(levelReader(await openDatabase({ dir: join(dir, "bare") })));
  if (folder !== undefined) for (const size of [CACHE_BYTES, 0]) readers.push(await peerReader(folder, size, blocks));
  const timings = await alternate(readers, { rounds: ROUNDS }, (reader) => reader.look(points));
  const rates = timings.map((each) => perOperation(each, LOOKUPS).rates);
  const [peerWarm, peerCold] = rates.slice(3);
  const rows = readers.map(({ name }, i) => {
    const peer = name.includes("warm") ? peerWarm : peerCold;
    return [name, spread(rates[i]!), peer ? times(median(ratios(rates[i]!, peer))) : "–"];
  });
  return [
    `Coins looked up one by one at random; median of ${ROUNDS} rounds of ${LOOKUPS}.`,
    table(["where", "lookups/s", "of bcoin's"], rows),
    "Bound: warm, making the key and one look into a map; cold, LevelDB's own lookup and the way into its binding.",
    ...(folder === undefined ? [MISSING_PEER] : []),
  ];
}

async function connect(blocks: readonly Block[], indexes: boolean): Promise<Timing> {
  const chain = await open(tempDir(), CACHE_BYTES, indexes);
  // Add the headers first, as a node does when it catches up. Otherwise every block would be flushed on its own.
  await chain.addHeaders(blocks.map(({ header }) => header));
  const first = blocks.length - BLOCKS;
  for (const block of blocks.slice(0, first)) await chain.addBlock(block);
  const measured = await timed(async () => {
    for (const block of blocks.slice(first)) await chain.addBlock(block);
  });
  if (chain.tip.height !== blocks.length) throw new TypeError("not all blocks were connected");
  await chain.close();
  return measured;
}

async function bareLevel(blocks: readonly Block[], raw: readonly Buffer[]): Promise<Timing> {
  const database = await openDatabase({ dir: tempDir() });
  const write = async (block: Block, bytes: Buffer): Promise<void> => {
    const operations = [{ type: "put" as const, key: blockHash(block.header), value: bytes }];
    for (const tx of block.transactions) {
      const hash = txid(tx);
      for (const [index, { script }] of tx.outputs.entries())
        operations.push({ type: "put", key: coinKey(outPointKey({ hash, index })), value: script });
    }
    const spent = block.transactions.slice(1).map((tx) => coinKey(outPointKey(tx.inputs[0]!.prevout)));
    await database.write([...operations, ...spent.map((key) => ({ type: "del" as const, key }))], { durable: false });
  };
  const first = blocks.length - BLOCKS;
  for (const [i, block] of blocks.slice(0, first).entries()) await write(block, raw[i]!);
  const measured = await timed(async () => {
    for (const [i, block] of blocks.slice(first).entries()) await write(block, raw[first + i]!);
  });
  await database.close();
  return measured;
}

export async function run(): Promise<string[]> {
  const line = makeChain({ blocks: BLOCKS, payments: PAYMENTS, kinds: KINDS });
  const decoded = (): Block[] => line.blocks.map((bytes) => decodeBlock(bytes));
  const writers = [
    { name: "coins and undo data", write: () => connect(decoded(), false) },
    { name: "with indexes of transactions and addresses", write: () => connect(decoded(), true) },
    { name: "bare LevelDB, the same coins and blocks", write: () => bareLevel(decoded(), line.blocks) },
  ];
  const timings = await alternate(writers, { rounds: ROUNDS }, ({ write }) => withCleanup(write));
  const rows = timings.map((each, i) => {
    const { rates, micros } = perOperation(each, BLOCKS * PAYMENTS);
    return [writers[i]!.name, fixed(median(rates) / PAYMENTS), spread(rates), spread(micros, 1)];
  });
  return [
    ...(await lookUp()),
    `Blocks connected without checking anything, ${PAYMENTS} payments each.`,
    table(["what", "blocks/s", "payments/s", "µs of CPU per payment"], rows),
    "Bound: the main thread, which computes ids and makes the rows of each block; the CPU time of bare LevelDB is the part that is the database's.",
  ];
}
