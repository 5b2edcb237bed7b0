/** Tests transactions that the chain itself sends. */
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { decodeBlock, encodeBlock } from "../../src/block/block.ts";
import { bodyRootsOf } from "../../src/block/process.ts";
import { concat } from "../../src/bytes/bytes.ts";
import { toHex } from "../../src/bytes/hex.ts";
import { toInteger, toWord } from "../../src/bytes/integers.ts";
import { ChainNode } from "../../src/chain/node.ts";
import { openChain } from "../../src/chain/open.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";
import { CallExecutor } from "../../src/rpc/call/caller.ts";
import { resolveLimits } from "../../src/rpc/limits.ts";
import { callMethod } from "../../src/rpc/methods/methods.ts";
import { openStateStore } from "../../src/state/store.ts";
import { signTransaction, withSignature } from "../../src/transaction/codec.ts";
import { SYSTEM_SENDER, systemTransaction } from "../../src/transaction/system.ts";
import { accounts, genesis, openTestChain, testFolder, transfer } from "./support.ts";

const [alice, bob] = accounts;
const gwei = 10n ** 9n;
const bank = new Uint8Array(20).fill(0xb0);
const topic = new Uint8Array(32).fill(7);
/** Gives coins to the address in the input, if the caller is the chain itself. */
const mint = ({ caller, input, state }) => {
  if (toHex(caller) !== toHex(SYSTEM_SENDER)) return { gasUsed: 0n, output: new Uint8Array(), isReverted: true };
  const [to, amount] = [input.subarray(0, 20), toInteger(input.subarray(20))];
  state.setBalance(to, (state.account(to)?.balance ?? 0n) + amount);
  state.log({ address: bank, topics: [topic], data: to });
  return { gasUsed: 500n, output: new Uint8Array() };
};
const machine = { hostPrecompiles: new Map([[toHex(bank).slice(2), mint]]) };
const systemCall = { to: bank, data: concat(bob.address, toWord(1_000n)), gasLimit: 100_000n };

async function open(options = {}) {
  const chain = await openTestChain({ machine, hasSystemTransactions: true, ...options });
  return new ChainNode(chain, { now: () => 1_000_000 });
}
const balance = (node, { address }) => node.chain.state.account(address).balance;

it("a system transaction comes first in its block, pays no fee, and validates on another node", async () => {
  const [node, other] = [await open(), await open()];
  node.submit(transfer(alice, 0).encoded);
  for (const timestamp of [2_000n, 2_001n]) {
    const { block, receipts } = node.mine({ timestamp, systemCall });
    expect(receipts[0]).toMatchObject({ status: 1, type: 2, logs: [{ address: bank, topics: [topic] }] });
    expect(toHex(block.transactions[0].sender)).toBe(toHex(SYSTEM_SENDER));
    other.chain.import(decodeBlock(encodeBlock(block)));
  }
  expect(node.chain.reader.block(node.chain.reader.hashAt(1n)).transactions).toHaveLength(2);
  expect(toHex(other.chain.headHash)).toBe(toHex(node.chain.headHash));
  // Two transactions with the same content still have different hashes.
  expect(balance(other, bob)).toBe(10n ** 20n + 2_000n + 1n);
  expect(other.chain.state.account(SYSTEM_SENDER)).toMatchObject({ nonce: 2n, balance: 0n });
});

it("a system transaction is refused if disabled, misplaced, malformed, or sent to the pool", async () => {
  const [node, plain] = [await open(), await open({ hasSystemTransactions: false })];
  expect(() => plain.mine({ timestamp: 2_000n, systemCall })).toThrow("This chain has no transactions of its own");
  const { block } = node.build({ timestamp: 2_000n, systemCall });
  expect(() => plain.chain.check(decodeBlock(encodeBlock(block)))).toThrow("transaction 0 can't be in it: invalid");

  const check = (...transactions) => {
    const header = { ...block.header, ...bodyRootsOf({ transactions, withdrawals: [] }) };
    return () => node.chain.check(decodeBlock(encodeBlock({ ...block, header, transactions })));
  };
  const own = (nonce) => systemTransaction(systemCall, { chainId: 7n, nonce });
  expect(check(own(0n))).not.toThrow();
  expect(check(own(0n), own(1n))).toThrow(/transaction 1.*invalid transaction v, r, s values/i);
  expect(check(transfer(alice, 0), own(0n))).toThrow(/invalid transaction v, r, s values/);
  expect(check(own(1n))).toThrow("nonce too high");
  const rich = { ...own(0n), type: 2, value: 1n };
  expect(check(withSignature(rich, { r: 0n, s: 0n, yParity: 0 }))).toThrow("transaction 0 can't be in it: invalid");
  // The pool does not accept such a transaction either.
  expect(() => node.submit(own(0n).encoded)).toThrow("invalid transaction v, r, s values");
});

it("a system transaction is replayed after a crash, and does not enter the pool after a rewind", async () => {
  const path = testFolder();
  const options = { dir: path, genesis, machine, hasSystemTransactions: true };
  const chain = await openChain(options);
  const node = new ChainNode(chain, { now: () => 1_000_000 });
  const { position } = chain;
  node.mine({ timestamp: 2_000n, systemCall });
  const root = toHex(chain.head.stateRoot);
  await chain.close();
  const states = openStateStore({ dir: join(path, "state") });
  states.rewind({ number: 0n, hash: position.block });
  await states.close();

  const repaired = await openChain(options);
  onTestFinished(() => repaired.close());
  expect(toHex(repaired.head.stateRoot)).toBe(root);
  expect(repaired.state.account(bob.address).balance).toBe(10n ** 20n + 1_000n);
  const again = new ChainNode(repaired, { now: () => 1_000_000 });
  repaired.rewind(position);
  expect(again.pool.size.all).toBe(0);
});

it("a system transaction has a receipt and a trace in JSON-RPC like any other", async () => {
  const node = await open();
  node.submit(transfer(alice, 0).encoded);
  const { block } = node.mine({ timestamp: 2_000n, systemCall });
  const limits = resolveLimits({});
  const backend = { ...node.service, chain: node.chain.reader, machine: { precompiles, ...machine } };
  const context = { backend, chain: backend.chain, limits, caller: new CallExecutor(backend, limits) };
  const ask = async (name, ...params) => {
    const answer = await callMethod(context, undefined, name, params);
    return answer?.text ? JSON.parse(answer.text) : answer;
  };
  const hash = toHex(block.transactions[0].hash);
  const form = { from: toHex(SYSTEM_SENDER), to: toHex(bank), type: "0x2" };
  const shown = { ...form, hash, gasPrice: "0x0", value: "0x0", v: "0x0", r: "0x0", s: "0x0", yParity: "0x0" };
  expect((await ask("eth_getBlockByNumber", "0x1", true)).transactions).toMatchObject([shown, { type: "0x2" }]);
  expect(await ask("eth_getTransactionByHash", hash)).toMatchObject(shown);
  const receipt = { ...form, status: "0x1", effectiveGasPrice: "0x0", transactionIndex: "0x0" };
  expect(await ask("eth_getTransactionReceipt", hash)).toMatchObject({ ...receipt, logs: [{ logIndex: "0x0" }] });
  const [own, paid] = await ask("debug_traceBlockByNumber", "0x1", { tracer: "callTracer" });
  expect(own).toMatchObject({ txHash: hash, result: { ...form, type: "CALL" } });
  expect(paid.result).toMatchObject({ type: "CALL", value: "0x1" });
  const { reward } = await ask("eth_feeHistory", "0x1", "latest", [0, 100]);
  expect(reward[0].map(BigInt)).toEqual([0n, gwei]);
});

it("a built block reports exactly how much wei it has burnt", async () => {
  const node = await open();
  const create = (nonce, code) =>
    signTransaction(
      { ...transfer(alice, nonce), type: 2, to: undefined, value: 1_000n, gasLimit: 200_000n, data: code },
      alice.privateKey,
    );
  const code = (digits) => Uint8Array.from(Buffer.from(digits, "hex"));
  // The first contract destroys itself in its own favour. The second sends 7 wei to a contract that was already
  // destroyed. The third fails, so nothing is lost.
  const bodies = ["30ff", "6133ff5f526002601e5ff05f5f5f5f6007855af100", "5f5ffd"].map(code);
  for (const [nonce, body] of bodies.entries()) node.submit(create(nonce, body).encoded);
  const before = node.chain.state;
  const candidate = node.build({ timestamp: 2_000n, systemCall });
  expect(candidate.receipts.map(({ status }) => status)).toEqual([1, 1, 1, 0]);
  const sum = (state) => candidate.changed.reduce((all, one) => all + (state.account(one)?.balance ?? 0n), 0n);
  expect(sum(before) + 1_000n - candidate.burnt).toBe(sum(candidate.state.reader));
  const fees =
    candidate.block.header.baseFeePerGas * (candidate.block.header.gasUsed - candidate.receipts[0].cumulativeGasUsed);
  expect(candidate.burnt).toBe(fees + 1_007n);
  expect(node.chain.check(decodeBlock(encodeBlock(candidate.block))).burnt).toBe(candidate.burnt);
});
