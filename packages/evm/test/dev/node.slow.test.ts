import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import type { Chain } from "../../src/chain/chain.ts";
import { ChainNode } from "../../src/chain/node.ts";
import { DevelopmentNode } from "../../src/dev/node.ts";
import { resolveLimits } from "../../src/rpc/limits.ts";
import { createDispatch } from "../../src/rpc/server/dispatch.ts";
import { withSignature } from "../../src/transaction/codec.ts";
import { accounts, genesis, openTestChain, transfer } from "../chain/support.ts";

const [alice, bob] = accounts;
const bobHex = toHex(bob!.address);
let chain: Chain;
let node: DevelopmentNode;

beforeEach(async () => {
  chain = await openTestChain({ genesis, finalityDistance: 2n, history: Infinity });
  node = new DevelopmentNode(new ChainNode(chain, { now: () => 2_000_000 }), { accounts, now: () => 2_000n });
});
afterEach(() => node.stop());

const call = (method: string, ...parameters: unknown[]) => node.service.extension!.call(method, parameters);
const send = (nonce: number, fields = {}) => node.service.pool.add(transfer(alice!, nonce, fields).encoded);

describe("a development chain", () => {
  it("mines a transaction before it answers, and puts concurrent ones in one block", async () => {
    const hash = await send(0);
    expect(toHex(chain.reader.position(hash)!.block)).toBe(toHex(chain.headHash));
    await Promise.all([send(1), send(2)]);
    expect([chain.head.number, chain.reader.block(chain.headHash)!.transactions.length]).toEqual([2n, 2]);
    await call("hardhat_mine", "0x3");
    expect(toHex(chain.reader.heads().finalized!)).toBe(toHex(chain.reader.hashAt(3n)!));
  });

  it("lets the whole time of evm_increaseTime pass after many blocks in one second", async () => {
    for (let nonce = 0; nonce < 5; nonce++) await send(nonce);
    const before = chain.head.timestamp;
    await call("evm_increaseTime", 60);
    await call("evm_mine");
    expect(chain.head.timestamp - before).toBe(60n);
  });

  it("reverts to a snapshot: blocks, balances, time and pending transactions", async () => {
    await call("evm_setAutomine", false);
    const waiting = await send(0);
    const before = node.balance(bob!.address);
    const id = await call("evm_snapshot");
    await call("evm_increaseTime", 3_600);
    await call("anvil_setBalance", bobHex, "0x5");
    await call("evm_mine");
    expect([node.balance(bob!.address), chain.head.timestamp]).toEqual([6n, 5_600n]);
    expect(await call("evm_revert", id)).toBe(true);
    expect([node.balance(bob!.address), chain.head.number]).toEqual([before, 0n]);
    expect((await node.service.pool.transaction(waiting))?.nonce).toBe(0n);
    await call("evm_mine");
    expect(chain.head.timestamp).toBe(2_000n);
    expect(await call("evm_revert", id)).toBe(false);
  });

  it("reverts to a snapshot in an archived state, but not to one that was rolled back", async () => {
    const id = await call("evm_snapshot");
    await send(0);
    const later = await call("evm_snapshot");
    await call("anvil_rollback");
    expect(await call("evm_revert", later)).toBe(false);
    await call("anvil_setNonce", bobHex, 5);
    await call("anvil_mine", 20);
    expect(await call("evm_revert", id)).toBe(true);
    expect([chain.head.number, chain.state.account(bob!.address)?.nonce]).toEqual([0n, 0n]);
  });

  it("adds the interval to every block's time in anvil_mine, and to all but the first in hardhat_mine", async () => {
    await call("anvil_mine", 2, 100);
    await call("hardhat_mine", 2, 100);
    await call("anvil_mine", 2, 0);
    await call("anvil_mine", 1, 10);
    const times = [1n, 2n, 3n, 4n, 5n, 6n, 7n].map(
      (number) => chain.reader.header(chain.reader.hashAt(number)!)!.timestamp,
    );
    expect(times).toEqual([2_100n, 2_200n, 2_201n, 2_301n, 2_302n, 2_303n, 2_313n]);
    await expect(call("anvil_mine", 1, `0x${"f".repeat(17)}`)).rejects.toThrow("too long");
  });

  it("sets an account's nonce, code and storage at once, and keeps the nonce in the next block", async () => {
    await call("hardhat_setNonce", bobHex, "0x9");
    await call("hardhat_setCode", bobHex, "0x6001");
    await call("hardhat_setStorageAt", bobHex, "0x1", "0x2a");
    const account = chain.state.account(bob!.address)!;
    expect([account.nonce, toHex(chain.state.code(account.codeHash))]).toEqual([9n, "0x6001"]);
    const slot = fromHex(`0x${"1".padStart(64, "0")}`);
    expect(chain.state.storage(bob!.address, slot)).toEqual(Uint8Array.of(42));
    await call("evm_mine");
    expect(chain.state.account(bob!.address)?.nonce).toBe(9n);
  });

  it.each([
    ["anvil_setNonce", [bobHex], 64n],
    ["anvil_setBalance", [bobHex], 256n],
    ["anvil_addBalance", [bobHex], 256n],
    ["anvil_setNextBlockBaseFeePerGas", [], 256n],
    ["evm_setBlockGasLimit", [], 64n],
    ["evm_setNextBlockTimestamp", [], 64n],
    ["evm_setTime", [], 64n],
    ["evm_increaseTime", [], 64n],
    ["anvil_setBlockTimestampInterval", [], 64n],
    ["evm_mine", [], 64n],
  ])("refuses a number that does not fit in %s, and goes on", async (method, first, bits) => {
    for (const value of [String(1n << bits), -1])
      await expect(call(method, ...first, value)).rejects.toMatchObject({ code: -32602 });
    await send(0);
    expect(chain.reader.header(chain.headHash)).toMatchObject({ number: 1n, timestamp: 2_000n });
    expect(chain.state.account(bob!.address)).toMatchObject({ nonce: 0n, balance: 10n ** 20n + 1n });
  });

  it("adds to a balance only up to the maximum, as anvil does", async () => {
    const max = (1n << 256n) - 1n;
    await call("anvil_addBalance", bobHex, String(max));
    expect(node.balance(bob!.address)).toBe(max);
  });

  it("mines no block whose time does not fit into a header", async () => {
    await call("evm_increaseTime", String((1n << 64n) - 1n));
    await expect(call("evm_mine")).rejects.toThrow("more than 64 bits");
    await call("evm_setTime", 3_000);
    await call("evm_mine");
    expect(chain.reader.header(chain.headHash)).toMatchObject({ number: 1n, timestamp: 3_000n });
  });

  it("sends from accounts without a key only if they are impersonated", async () => {
    const stranger = fromHex(`0x${"77".repeat(20)}`);
    await call("anvil_setBalance", toHex(stranger), "0xde0b6b3a7640000");
    const fields = { type: 2, chainId: 7n, nonce: 0n, gasLimit: 21_000n, to: bob!.address, value: 5n } as const;
    const fees = { maxFeePerGas: 10n ** 10n, maxPriorityFeePerGas: 1n };
    const sendAs = () => node.service.signer!.send({ ...fields, ...fees, data: new Uint8Array(), sender: stranger });
    await expect(sendAs()).rejects.toThrow("this node has no key for it");
    await call("hardhat_impersonateAccount", toHex(stranger));
    const { block } = chain.reader.position(await sendAs())!;
    expect(toHex(chain.reader.block(block)!.transactions[0]!.sender)).toBe(toHex(stranger));
  });

  it("rolls back its last blocks, or replaces them in a reorg", async () => {
    const first = await send(0);
    const second = await send(1);
    const old = toHex(chain.headHash);
    await call("anvil_rollback");
    expect([chain.head.number, await node.service.pool.transaction(second)]).toEqual([1n, undefined]);
    await call("evm_mine");
    await call("anvil_reorg", 2, [[toHex(transfer(alice!, 0, { value: 9n }).encoded), 1]]);
    const blocks = [1n, 2n].map((number) => chain.reader.block(chain.reader.hashAt(number)!)!);
    expect(blocks.map(({ transactions }) => transactions.map(({ value }) => value))).toEqual([[], [9n]]);
    expect([toHex(chain.headHash) === old, chain.reader.position(first)]).toEqual([false, undefined]);
    await expect(call("anvil_rollback", 3)).rejects.toThrow("the chain has 2");
    await expect(call("anvil_reorg", 1, [["0x", 1]])).rejects.toThrow("one of the 1 new ones");
  });

  it.each([
    ["that can't be decoded", "0x1234"],
    ["without a valid signature", toHex(withSignature(transfer(alice!, 0), { r: 0n, s: 1n, yParity: 0 }).encoded)],
  ])("keeps its blocks if a reorg has a transaction %s", async (_, raw) => {
    await send(0);
    const head = toHex(chain.headHash);
    await expect(call("anvil_reorg", 1, [[raw, 0]])).rejects.toThrow();
    expect(toHex(chain.headHash)).toBe(head);
  });

  it("leaves transactions that can't be executed out of a reorg, as anvil does", async () => {
    await send(0);
    await call("anvil_mine", 2);
    const valid = transfer(alice!, 1);
    const invalid = [transfer(alice!, 0), transfer(alice!, 9), transfer(bob!, 0, { value: 10n ** 30n })];
    await call(
      "anvil_reorg",
      2,
      [...invalid, valid].map(({ encoded }) => [toHex(encoded), 1]),
    );
    const { header, transactions } = chain.reader.block(chain.headHash)!;
    expect([header.number, transactions.map(({ hash }) => toHex(hash))]).toEqual([3n, [toHex(valid.hash)]]);
  });

  it("sends unsigned transactions for any account", async () => {
    const stranger = fromHex(`0x${"78".repeat(20)}`);
    await call("anvil_setBalance", toHex(stranger), "0xde0b6b3a7640000");
    const hash = fromHex(
      await call("eth_sendUnsignedTransaction", { from: toHex(stranger), to: bobHex, value: "0x5" }),
    );
    const { block } = chain.reader.position(hash)!;
    expect(toHex(chain.reader.block(block)!.transactions[0]!.sender)).toBe(toHex(stranger));
    await expect(call("eth_sendUnsignedTransaction", { to: bobHex })).rejects.toThrow("needs `from`");
    const legacy = { from: bobHex, to: bobHex, gasPrice: "0x3b9aca00", authorizationList: [{ address: bobHex }] };
    await expect(call("eth_sendUnsignedTransaction", legacy)).rejects.toThrow("both gasPrice and authorizationList");
  });

  it("sets the next block's time and base fee, and refuses a time in the past", async () => {
    await call("evm_setNextBlockTimestamp", 9_000);
    await call("hardhat_setNextBlockBaseFeePerGas", "0x64");
    await call("evm_mine");
    expect([chain.head.timestamp, chain.head.baseFeePerGas]).toEqual([9_000n, 100n]);
    await expect(call("evm_setNextBlockTimestamp", 9_000)).rejects.toThrow("is not after that of the latest block");
    await call("evm_mine");
    expect(chain.head.timestamp).toBe(9_001n);
    await expect(call("evm_increaseTime", "soon")).rejects.toThrow("invalid argument 0");
  });

  it("identifies itself as anvil, and accepts anvil_reset as viem sends it", async () => {
    expect(await call("web3_clientVersion")).toMatch(/^anvil\//);
    await call("evm_mine");
    expect(await call("anvil_reset", { forking: {} })).toBe(true);
    expect(chain.head.number).toBe(0n);
    await expect(call("anvil_reset", { forking: { jsonRpcUrl: "http://a.example" } })).rejects.toThrow("can't fork");
  });
});

describe("consecutive changes of accounts in a batch", () => {
  async function batch(...calls: [method: string, ...params: unknown[]][]) {
    const { call, groupCommit } = node.service.extension!;
    const dispatch = createDispatch((name, params) => call(name, params as unknown[]), resolveLimits(), {
      groupCommit,
    });
    const requests = calls.map(([method, ...params], id) => ({ jsonrpc: "2.0", id, method, params }));
    const answers = JSON.parse((await dispatch(Buffer.from(JSON.stringify(requests))))!);
    return answers.map(({ result, error }) => result ?? error.code);
  }

  it("see each other, and share one commit before the next other call", async () => {
    const commit = vi.spyOn(chain, "changeState");
    const answers = await batch(
      ["anvil_setBalance", bobHex, 5],
      ["anvil_setStorageAt", bobHex, "0x0", "0x7"],
      ["anvil_setNonce", "nobody", 1],
      ["hardhat_setCode", bobHex, "0x5f"],
      ["anvil_addBalance", bobHex, 1],
      ["evm_snapshot"],
      ["anvil_setBalance", bobHex, 9],
      ["evm_revert", 1],
    );
    expect(answers).toEqual([true, true, -32602, true, true, "0x1", true, true]);
    expect(commit).toHaveBeenCalledTimes(2);
    const { balance, codeHash } = chain.state.account(bob!.address)!;
    const slot = chain.state.storage(bob!.address, new Uint8Array(32))!;
    expect([balance, toHex(chain.state.code(codeHash)), toHex(slot)]).toEqual([6n, "0x5f", "0x07"]);
  });

  it("all fail if their commit does", async () => {
    const before = node.balance(bob!.address);
    vi.spyOn(chain, "changeState").mockImplementationOnce(() => {
      throw new RangeError("the disk is full");
    });
    const answers = await batch(["anvil_setBalance", bobHex, 5], ["anvil_addBalance", bobHex, 1], ["evm_snapshot"]);
    expect([answers, node.balance(bob!.address)]).toEqual([[-32000, -32000, "0x1"], before]);
  });
});
