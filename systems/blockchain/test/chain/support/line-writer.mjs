// Continues a chain block after block, with side branches, until it kills itself at the given write to the database:
// before it, during it, or right after it. Usage: node line-writer.mjs <dist> <dir> <write> before|during|after
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { openDeadly } from "./deadly-database.mjs";

const [dist, dir, fatalWrite, moment] = process.argv.slice(2);
const load = (path) => import(pathToFileURL(join(dist, path)).href);
const { openChain } = await load("chain/open-chain.js");
const { openDatabase } = await load("chain/store/database.js");
const { regtest } = await load("consensus/params.js");
const { blockHash } = await load("primitives/block.js");
const { txMerkleRoot } = await load("primitives/merkle.js");
const { txid } = await load("primitives/transaction.js");

const rules = { checkHeader: () => undefined, checkBlock: () => undefined, checkInputs: async () => undefined };
const open = () => openDeadly(openDatabase, dir, fatalWrite, moment);
const chain = await openChain({ dir, network: regtest, rules, diskReserveBytes: 0, open });
const zero = Buffer.alloc(32);
let unique = Date.now() * 1000;

function block(parent, spends) {
  const script = Buffer.alloc(8);
  script.writeBigUInt64LE(BigInt(unique++));
  const coinbase = {
    version: 1,
    inputs: [{ prevout: { hash: zero, index: 0xffffffff }, script, sequence: 0, witness: [] }],
    outputs: [{ value: 1000, script: Buffer.from([0x51]) }],
    lockTime: 0,
  };
  const transactions = [coinbase, ...spends];
  const header = {
    version: 4,
    previous: parent.hash,
    merkleRoot: txMerkleRoot(transactions).root,
    time: parent.time + 1,
    bits: 0x207fffff,
    nonce: 0,
  };
  return { header, transactions };
}

async function add(made, moreFollow) {
  const result = await chain.addBlock(made, { moreFollow });
  if (!result.ok) throw new Error(result.reason);
  return chain.entry(blockHash(made.header));
}

process.stdout.write(`open ${chain.tip.height}\n`);
for (let round = 0; ; round++) {
  // Each round adds five blocks, which wait in memory for the last. Every other round first abandons three.
  let parent = chain.at(Math.max(0, chain.tip.height - (round % 2 === 0 ? 3 : 0)));
  const coinBlock = await chain.block(parent);
  const coin = { hash: txid(coinBlock.transactions[0]), index: 0 };
  const tx = {
    version: 2,
    inputs: [{ prevout: coin, script: zero, sequence: 0, witness: [] }],
    outputs: [
      { value: 600, script: Buffer.from([0x52]) },
      { value: 400, script: Buffer.from([0x53]) },
    ],
    lockTime: 0,
  };
  for (let i = 0; i < 5; i++) parent = await add(block(parent, i === 0 && parent.height > 0 ? [tx] : []), i < 4);
  process.stdout.write(`tip ${chain.tip.height}\n`);
}
