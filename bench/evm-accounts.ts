/**
 * Measures what a payment costs as the number of accounts grows: CPU time, time per block, memory and disk. Run: npm
 * run bench -- evm-accounts [accounts]; 10,000,000 need 10 GB in TMPDIR
 */

import { statfsSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type AccountChange,
  type Chain,
  ChainNode,
  developmentGenesis,
  EMPTY_CODE_HASH,
  keccak256,
  openChain,
  randomAccounts,
  signTransaction,
  toWord,
} from "../packages/evm/dist/index.js";
import { defer, handleSignals, tempDir } from "./harness/cleanup.ts";
import { median, ownCpuSeconds } from "./harness/measure.ts";
import { benchmark, mib, type Row, spread, table } from "./harness/report.ts";

const max = Number(process.argv[2] ?? 1_000_000);
const SIZES = [1_000, 100_000, 1_000_000, 10_000_000];
const AT_ONCE = 20_000;
const BLOCKS = 12;
const PAYMENTS = 1_400;

const senders = randomAccounts(20);
const nonces = senders.map(() => 0n);
const addressOf = (index: number) => toWord(index + 1_000_000).slice(12);

/** The indices from `from` (inclusive) to `to` (exclusive), in the order of their accounts in the state trie. */
function inTrieOrder(from: number, to: number): BigUint64Array {
  const order = new BigUint64Array(to - from);
  for (let index = from; index < to; index++) {
    const hash = keccak256(addressOf(index));
    const start = new DataView(hash.buffer, hash.byteOffset).getBigUint64(0);
    order[index - from] = (start & ~INDEX_MASK) | BigInt(index);
  }
  return order.sort().map((entry) => entry & INDEX_MASK);
}
/** Room for 16 million indices. */
const INDEX_MASK = 0xffffffn;

/**
 * Gives one wei to each account from `from` (inclusive) to `to` (exclusive). It goes in the trie's order, so that each
 * part of the trie is written only once.
 */
async function addAccounts(chain: Chain, from: number, to: number): Promise<void> {
  const account = { nonce: 0n, balance: 1n, codeHash: EMPTY_CODE_HASH };
  const order = inTrieOrder(from, to);
  for (let start = 0; start < order.length; start += AT_ONCE) {
    const accounts = Array.from(
      order.subarray(start, start + AT_ONCE),
      (index): AccountChange => ({
        address: addressOf(Number(index)),
        account,
        isStorageCleared: false,
        storage: [],
      }),
    );
    chain.changeState({ accounts, codes: [] });
    await handleSignals();
  }
}

/** Signed payments to accounts all over the state. */
function payments(accounts: number): readonly Uint8Array[] {
  return Array.from({ length: PAYMENTS }, (_, index) => {
    const at = index % senders.length;
    const to = addressOf(Math.floor(Math.random() * accounts));
    const fields = { type: 2, chainId: 1337n, nonce: nonces[at]!++, to, value: 1n, data: new Uint8Array() } as const;
    const fees = { gasLimit: 21_000n, maxFeePerGas: 2n * 10n ** 10n, maxPriorityFeePerGas: 10n ** 9n };
    return signTransaction({ ...fields, ...fees }, senders[at]!.privateKey).encoded;
  });
}

async function measure(node: ChainNode, accounts: number, dir: string): Promise<Row> {
  const [cpu, mining]: [number[], number[]] = [[], []];
  for (let block = 0; block < BLOCKS; block++) {
    const raw = payments(accounts);
    const before = ownCpuSeconds();
    for (const one of raw) node.submit(one);
    const begun = performance.now();
    const { block: mined } = node.mine({});
    mining.push(performance.now() - begun);
    cpu.push(((ownCpuSeconds() - before) * 1e6) / PAYMENTS);
    if (mined.transactions.length !== PAYMENTS) throw new RangeError("A block lacks payments");
    await handleSignals();
  }
  await node.chain.flush();
  const disk = statSync(join(dir, "state", "data.mdb")).blocks * 512;
  const count = accounts.toLocaleString("en");
  process.stderr.write(`${count}: ${median(cpu).toFixed(0)} us, block ${median(mining).toFixed(0)} ms\n`);
  return [count, spread(cpu), spread(mining), mib(process.memoryUsage().rss), mib(disk)];
}

await benchmark(async () => {
  const { bavail, bsize } = statfsSync(tmpdir());
  if (bavail * bsize < max * 1_000) throw new RangeError(`${tmpdir()} is too small for ${max} accounts`);
  const dir = tempDir();
  const chainId = 1337n;
  const funds = { accounts: senders, balance: 10n ** 24n };
  const genesis = developmentGenesis({ ...funds, chainId, gasLimit: 60_000_000n, timestamp: 0n, fork: "prague" });
  const chain = await openChain({ dir, genesis, isTemporary: true, history: 16 });
  defer(() => chain.close());
  const node = new ChainNode(chain);
  const rows: Row[] = [];
  let from = 0;
  for (const accounts of SIZES.filter((size) => size <= max)) {
    const before = ownCpuSeconds();
    await addAccounts(chain, from, accounts);
    const each = ((ownCpuSeconds() - before) * 1e6) / (accounts - from);
    from = accounts;
    rows.push([...(await measure(node, accounts, dir)), each.toFixed(0)]);
  }
  return [
    `Blocks of ${PAYMENTS} payments to accounts at random, from raw transactions on, in one process without JSON-RPC.`,
    table(
      ["accounts", "CPU µs a payment", "ms to make a block", "memory", "state on disk", "CPU µs to add an account"],
      rows,
    ),
  ];
});
