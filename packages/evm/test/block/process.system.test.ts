import { describe, expect, it } from "vitest";
import { ommersHashOf } from "../../src/block/block.ts";
import { nextBaseFee } from "../../src/block/fees.ts";
import { hashHeader } from "../../src/block/header.ts";
import { validateOmmers } from "../../src/block/ommers.ts";
import { bodyRootsOf, processBlock } from "../../src/block/process.ts";
import { receiptsRootOf } from "../../src/block/receipt.ts";
import { BlockRun } from "../../src/block/run.ts";
import { toHex } from "../../src/bytes/hex.ts";
import { addressOfKey } from "../../src/crypto/signature.ts";
import { createMachine } from "../../src/execute/create-machine.ts";
import { ForkSchedule } from "../../src/forks/schedule.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";
import { genesisChanges } from "../../src/state/genesis.ts";
import { openStateStore } from "../../src/state/store.ts";
import { signTransaction } from "../../src/transaction/codec.ts";
import { EMPTY_ROOT } from "../../src/trie/node.ts";

const of = (length: number, byte = 0) => new Uint8Array(length).fill(byte);
const key = of(32, 0x46);
const receiver = of(20, 7);
const forks = ForkSchedule.all(7n, "shanghai");
const states = openStateStore();
const genesis = states.draft(
  EMPTY_ROOT,
  genesisChanges({ [toHex(addressOfKey(key))]: { balance: "1000000000000000000" } }),
);
states.keep(genesis, { number: 0n, hash: of(32) });

const parent = {
  ...{ parentHash: of(32), coinbase: of(20), extraData: of(0), mixHash: of(32), nonce: of(8), logsBloom: of(256) },
  ...bodyRootsOf({ transactions: [], withdrawals: [] }),
  receiptsRoot: receiptsRootOf([]),
  stateRoot: genesis.root,
  ...{ difficulty: 0n, number: 0n, gasLimit: 30_000_000n, gasUsed: 0n, timestamp: 0n, baseFeePerGas: 1_000_000_000n },
};
const fields = { type: 2, chainId: 7n, nonce: 0n, gasLimit: 21_000n, to: receiver, value: 5n, data: of(0) };
const fees = { maxFeePerGas: 2_000_000_000n, maxPriorityFeePerGas: 1n };
const transactions = [signTransaction({ ...fields, ...fees }, key)];
const withdrawals = [{ index: 0n, validatorIndex: 0n, address: receiver, amount: 2n }];
const context = {
  machine: createMachine({ precompiles }),
  forks,
  state: states.reader(genesis.root),
  hashAt: () => undefined,
  blockOf: () => undefined,
  draft: (changes) => states.draft(genesis.root, changes),
};

/** The block that contains these transactions. */
function build() {
  const start = {
    ...parent,
    number: 1n,
    timestamp: 12n,
    parentHash: hashHeader(parent),
    baseFeePerGas: nextBaseFee(parent),
  };
  const run = new BlockRun({ ...context, rootAfter: () => of(32) }, start);
  for (const transaction of transactions) run.transact(transaction);
  const { changes, receipts, fields } = run.finish({ withdrawals });
  const roots = { ...bodyRootsOf({ transactions, withdrawals }), receiptsRoot: receiptsRootOf(receipts) };
  const header = { ...start, ...fields, ...roots, stateRoot: context.draft(changes).root };
  return { header, transactions, ommers: [], withdrawals };
}
const block = build();

describe("processing a block", () => {
  it("returns its receipts and the resulting state", () => {
    const { receipts, changes, state } = processBlock(context, parent, block);
    expect(receipts.map(({ status, cumulativeGasUsed }) => [status, cumulativeGasUsed])).toEqual([[1, 21_000n]]);
    const paid = changes.accounts.find(({ address }) => toHex(address) === toHex(receiver));
    expect(paid.account.balance).toBe(2_000_000_005n);
    expect(toHex(state.root)).toBe(toHex(block.header.stateRoot));
  });

  it.each([
    { stateRoot: of(32, 1) },
    { receiptsRoot: of(32, 1) },
    { transactionsRoot: of(32, 1) },
    { withdrawalsRoot: of(32, 1) },
    { logsBloom: of(256, 1) },
    { gasUsed: 20_999n },
  ])("refuses a header that does not match the results: %o", (change) => {
    const wrong = { ...block, header: { ...block.header, ...change } };
    expect(() => processBlock(context, parent, wrong)).toThrow(`its ${Object.keys(change)[0]} is`);
  });

  it("names the invalid transaction", () => {
    const twice = [...transactions, ...transactions];
    const header = { ...block.header, ...bodyRootsOf({ transactions: twice, withdrawals }) };
    const wrong = { ...block, header, transactions: twice };
    expect(() => processBlock(context, parent, wrong)).toThrow(/Block 1 is invalid: transaction 1 .*nonce too low/);
  });
});

describe("ommers", () => {
  const mined = ForkSchedule.all(7n, "frontier");
  const { baseFeePerGas, withdrawalsRoot, ...first } = {
    ...parent,
    difficulty: 131_072n,
    ommersHash: ommersHashOf([]),
  };
  const child = (of, change = {}) => {
    const next = { number: of.number + 1n, timestamp: of.timestamp + 13n, parentHash: hashHeader(of) };
    return { ...of, ...next, ...change };
  };
  const second = child(first);
  const third = child(second);
  const beside = child(first, { extraData: of(1) });
  const blocks = [first, second].map((header) => ({ header, ommers: [] }));
  const blockOf = (hash) => blocks.find(({ header }) => toHex(hashHeader(header)) === toHex(hash));
  const check = (ommers) => validateOmmers({ header: third, transactions: [], ommers }, mined, blockOf);

  it("are accepted if they are siblings of recent ancestors, and only once", () => {
    check([beside]);
    expect(() => check([beside, beside])).toThrow("which the chain has already");
    expect(() => check([second])).toThrow("which the chain has already");
  });

  it("are refused at other heights, and if there are too many", () => {
    expect(() => check([child(second, { extraData: of(1) })])).toThrow("does not stand beside");
    expect(() => check([child(beside)])).toThrow("does not stand beside");
    expect(() => check([beside, beside, beside])).toThrow("at most 2");
    expect(() => check([{ ...beside, difficulty: 1n }])).toThrow("difficulty");
  });
});
