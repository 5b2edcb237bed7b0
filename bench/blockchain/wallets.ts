/**
 * Measures how much memory a wallet's transactions take, since the wallet keeps all of them, and how long it takes to
 * read them.
 */

import { randomBytes } from "node:crypto";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Transaction, TxInput } from "../../systems/blockchain/dist/primitives/transaction.js";
import { txid } from "../../systems/blockchain/dist/primitives/transaction.js";
import type { OwnedScript } from "../../systems/blockchain/dist/wallet/keys/key-pool.js";
import { balancesOf } from "../../systems/blockchain/dist/wallet/tx-store/balance.js";
import { entriesBetween, entriesOf } from "../../systems/blockchain/dist/wallet/tx-store/history.js";
import { TxStore } from "../../systems/blockchain/dist/wallet/tx-store/tx-store.js";
import { timed } from "../harness/measure.ts";
import { type Row, table } from "../harness/report.ts";

const COUNT = 100_000;
/**
 * How many of the wallet's transactions are in one block. One is the worst case, since data about the block is kept
 * with each transaction.
 */
const PER_BLOCK = 1;
const ADDRESSES = 1000;
/**
 * How many small buffers the node creates and drops for each block. Data that is kept of a block must not keep their
 * shared memory alive.
 */
const DROPPED = 300;
const VALUE = 50e8;
/** How many transactions a page shows. */
const PAGE = 25;

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

function heldBytes(): number {
  for (let i = 0; i < 3; i++) collect();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

const script = (): Buffer => Buffer.concat([Buffer.from([0x00, 0x14]), randomBytes(20)]);
const input = (hash: Buffer, index = 0): TxInput => ({
  prevout: { hash, index },
  script: Buffer.alloc(0),
  sequence: 0xfffffffd,
  witness: [randomBytes(72), randomBytes(33)],
});

/** Each kind makes a wallet's next transaction, which may spend the previous one. */
const KINDS: Readonly<Record<string, (own: Buffer, last: Transaction | undefined) => Transaction>> = {
  "mined coins": (own) => ({
    version: 2,
    inputs: [{ ...input(Buffer.alloc(32), 0xffffffff), script: randomBytes(8) }],
    outputs: [{ value: VALUE, script: own }],
    lockTime: 0,
  }),
  "payments from others": (own) => ({
    version: 2,
    inputs: [input(randomBytes(32))],
    outputs: [
      { value: VALUE, script: own },
      { value: VALUE, script: script() },
    ],
    lockTime: 0,
  }),
  "payments to others, with change": (own, last) => ({
    version: 2,
    inputs: [input(last ? txid(last) : randomBytes(32))],
    outputs: [
      { value: VALUE, script: own },
      { value: 1e5, script: script() },
    ],
    lockTime: 0,
  }),
};

async function measured(kind: string, make: (typeof KINDS)[string]): Promise<Row> {
  const branch = { isChange: false } as OwnedScript["branch"];
  const owned = Array.from({ length: ADDRESSES }, (_, index) => ({
    branch,
    index,
    publicKey: randomBytes(33),
    script: script(),
  }));
  const byScript = new Map(owned.map((owner) => [owner.script.toString("latin1"), owner]));
  const before = heldBytes();
  const txStore = new TxStore({ now: () => 0, ownerOf: (of) => byScript.get(of.toString("latin1")) });
  let last: Transaction | undefined;
  for (let i = 0; i < COUNT; i += PER_BLOCK) {
    const transactions = Array.from({ length: PER_BLOCK }, (_, j) => {
      last = make(owned[(i + j) % ADDRESSES]!.script, last);
      return last;
    });
    const header = { version: 4, previous: randomBytes(32), merkleRoot: randomBytes(32), time: i, bits: 0, nonce: 0 };
    for (let k = 0; k < DROPPED; k++) Buffer.from(header.previous);
    txStore.connect({ header, transactions }, i / PER_BLOCK, randomBytes(32));
  }
  last = undefined;
  const bytes = heldBytes() - before;
  const chainInfo = { height: COUNT, coinbaseMaturity: 100 };
  const balances = await timed(() => balancesOf(txStore, chainInfo));
  const statement = { txStore, chainInfo, addressOf: () => undefined, labelOf: () => undefined };
  const history = await timed(() => [...txStore.wtxs()].flatMap((row) => entriesOf(statement, row)));
  const afterChange = await timed(() => entriesBetween(statement, COUNT / 2, PAGE));
  const page = await timed(() => entriesBetween(statement, COUNT / 4, PAGE));
  return [
    kind,
    Math.round(bytes / 2 ** 20),
    Math.round(bytes / COUNT),
    Math.round(balances.cpuSeconds * 1000),
    Math.round(history.cpuSeconds * 1000),
    Math.round(afterChange.cpuSeconds * 1000),
    Math.round(page.cpuSeconds * 1e5) / 100,
  ];
}

export async function run(): Promise<string[]> {
  const rows: Row[] = [];
  for (const [kind, make] of Object.entries(KINDS)) rows.push(await measured(kind, make));
  const head = [
    "transactions",
    "MiB in all",
    "bytes each",
    "ms of CPU for the balances",
    "for the whole history",
    `for ${PAGE} lines after a change`,
    "without",
  ];
  return [
    `Wallets with ${COUNT} transactions, ${PER_BLOCK} in a block, over ${ADDRESSES} addresses.`,
    table(head, rows),
  ];
}
