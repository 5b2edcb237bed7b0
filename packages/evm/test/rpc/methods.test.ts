import { describe, expect, it, vi } from "vitest";
import { concat } from "../../src/bytes/bytes.ts";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { addressOfKey } from "../../src/crypto/signature.ts";
import { CallExecutor } from "../../src/rpc/call/caller.ts";
import { openContext } from "../../src/rpc/context.ts";
import { Filters } from "../../src/rpc/events/filters.ts";
import { resolveLimits } from "../../src/rpc/limits.ts";
import { callMethod } from "../../src/rpc/methods/methods.ts";
import { createDispatch } from "../../src/rpc/server/dispatch.ts";
import { timeoutOf } from "../../src/rpc/trace/config.ts";
import { signTransaction } from "../../src/transaction/codec.ts";
import { accounts, openSharedNode, openTestChain, transfer } from "../chain/support.ts";

const key = fromHex(`0x${"01".repeat(32)}`);
const sender = toHex(addressOfKey(key));
const at = (byte) => `0x${byte.repeat(20)}`;
const word = (value) => `0x${value.toString(16).padStart(64, "0")}`;

/** Adds 1 to slot 0, logs topic 7, and returns the new value. */
const counter = at("c1");
/** Reverts with its own input. */
const reverter = at("c2");
/** Calls the counter with all its gas, then fails unless more than 50,000 gas is left. */
const greedy = at("c3");
/** Runs until its gas is gone. */
const endless = at("c4");

const forks = "homestead eip150 eip155 eip158 byzantium constantinople petersburg istanbul berlin london".split(" ");
const genesis = {
  config: {
    chainId: 1337,
    ...Object.fromEntries(forks.map((name) => [`${name}Block`, 0])),
    ...{ shanghaiTime: 0, cancunTime: 0, pragueTime: 0, osakaTime: 0, terminalTotalDifficulty: 0 },
  },
  gasLimit: "0x1c9c380",
  difficulty: "0x0",
  alloc: {
    [sender]: { balance: "0xde0b6b3a7640000" },
    [counter]: { balance: "0x0", code: "0x600054600101806000556007600060006000a2506000545f5260205ff3" },
    [reverter]: { balance: "0x0", code: "0x365f5f37365ffd" },
    [greedy]: { balance: "0x0", code: `0x5f5f5f5f5f73${counter.slice(2)}5af15061c3505a11602657fe5b00` },
    [endless]: { balance: "0x0", code: "0x5b5f56" },
    // System contracts that do nothing.
    "0x00000961ef480eb55e80d19ad83579a64c007002": { balance: "0x0", code: "0x00" },
    "0x0000bbddc7ce488642fb579f8b00f3a590007251": { balance: "0x0", code: "0x00" },
  },
};

const { node, backend } = await openSharedNode(genesis);
const { chain } = node;
const transaction = signTransaction(
  {
    ...{ type: 2, chainId: 1337n, nonce: 0n, gasLimit: 100_000n, to: fromHex(counter), value: 0n },
    ...{ data: new Uint8Array(0), accessList: [], maxFeePerGas: 10n ** 10n, maxPriorityFeePerGas: 5n },
  } as never,
  key,
);
node.submit(transaction.encoded);
node.mine({ timestamp: chain.head.timestamp + 12n });

const limits = resolveLimits({ evmTimeoutMs: 0 });
const context = openContext(backend, limits);
const dispatch = createDispatch((name, params) => callMethod(context as never, undefined, name, params), limits);
async function ask(method, ...params: unknown[]) {
  const { error, result } = JSON.parse(
    (await dispatch(Buffer.from(JSON.stringify({ jsonrpc: "2.0", id: 1, method, params }))))!,
  );
  if (error) throw Object.assign(new Error(error.message), error);
  return result;
}

describe("calls", () => {
  it("see the state of a block, and change nothing", async () => {
    expect(await ask("eth_call", { to: counter }, "latest")).toBe(word(2));
    expect(await ask("eth_call", { to: counter }, "earliest")).toBe(word(1));
    expect(await ask("eth_getStorageAt", counter, "0x0")).toBe(word(1));
  });

  it("accept state and block overrides", async () => {
    const slots = { [word(0)]: word(41) };
    expect(await ask("eth_call", { to: counter }, "latest", { [counter]: { stateDiff: slots } })).toBe(word(42));
    // The code (NUMBER) of a contract that only exists during this call.
    const code = "0x435f5260205ff3";
    const overrides = [{ [at("aa")]: { code } }, { number: "0x64" }];
    expect(await ask("eth_call", { to: at("aa") }, "latest", ...overrides)).toBe(word(100));
    await expect(ask("eth_call", { to: counter }, "latest", {}, { beaconRoot: word(1) })).rejects.toThrow(
      'block override "beaconRoot" is not supported',
    );
  });

  it.each(["eth_call", "eth_estimateGas", "eth_createAccessList"])(
    "refuse state with stateDiff in %s",
    async (name) => {
      const overrides = { [counter]: { state: {}, stateDiff: { [word(0)]: word(41) } } };
      await expect(ask(name, { to: counter, data: "0x01" }, "latest", overrides)).rejects.toThrow(
        "has both 'state' and",
      );
    },
  );

  it("report why they reverted", async () => {
    const reason = concat(
      fromHex("0x08c379a0"),
      fromHex(word(32)),
      fromHex(word(2)),
      Buffer.from("no".padEnd(32, "\0")),
    );
    await expect(ask("eth_call", { to: reverter, data: toHex(reason) })).rejects.toMatchObject({
      code: 3,
      message: "execution reverted: no",
      data: toHex(reason),
    });
    await expect(ask("eth_call", { to: reverter, data: "0x1234" })).rejects.toMatchObject({
      message: "execution reverted",
      data: "0x1234",
    });
    await expect(ask("eth_call", { to: endless })).rejects.toMatchObject({ code: -32000, message: "out of gas" });
    await expect(ask("eth_call", { to: counter }, "0x99")).rejects.toThrow("header not found");
    await expect(ask("eth_call", { from: at("ab"), to: counter, value: "0x1" })).rejects.toThrow("insufficient funds");
  });

  it("succeed with the estimated gas, and fail with 2% less", async () => {
    expect(await ask("eth_estimateGas", { from: sender, to: at("ee"), value: "0x1" })).toBe("0x5208");
    const gas = Number(await ask("eth_estimateGas", { from: sender, to: greedy }));
    const run = (part) =>
      ask("eth_call", { from: sender, to: greedy, gas: `0x${Math.floor(gas * part).toString(16)}` });
    expect(await run(1)).toBe("0x");
    await expect(run(0.98)).rejects.toThrow("invalid opcode");
    await expect(ask("eth_estimateGas", { to: endless })).rejects.toThrow("gas required exceeds allowance");
    await expect(ask("eth_estimateGas", { to: reverter })).rejects.toMatchObject({ code: 3 });
  });

  it("end at their deadline", async () => {
    const short = resolveLimits({ evmTimeoutMs: 1, gasCap: 0n });
    const caller = new CallExecutor(backend as never, short);
    const answer = async () => callMethod({ ...context, caller } as never, undefined, "eth_call", [{ to: endless }]);
    await expect(answer()).rejects.toThrow("execution aborted (timeout = 0.001s)");
    // The machine can still be used for the next call.
    expect(caller.call({ header: chain.head, state: chain.state }, { to: fromHex(counter) }).status).toBe(1);
  });

  it("list the storage that they access in eth_createAccessList", async () => {
    const { accessList } = await ask("eth_createAccessList", { from: sender, to: greedy });
    expect(accessList).toEqual([{ address: counter, storageKeys: [word(0)] }]);
  });
});

describe("traces", () => {
  it("and simulations charge for the access list and authorizations of a call with a gas price", async () => {
    const lists = { accessList: [{ address: counter }], authorizationList: [{ address: counter }] };
    const call = { from: sender, to: at("ee"), gas: "0x20000", gasPrice: "0x3b9aca00", ...lists };
    const gas = 21_000 + 2_400 + 25_000;
    expect(await ask("debug_traceCall", call, "latest")).toMatchObject({ gas });
    const [block] = await ask("eth_simulateV1", { blockStateCalls: [{ calls: [call] }] });
    expect(Number(block.calls[0].gasUsed)).toBe(gas);
  });

  const hash = toHex(transaction.hash);

  it("report every instruction, with the storage values that it accessed", async () => {
    const { gas, failed, structLogs } = await ask("debug_traceTransaction", hash);
    const receipt = await ask("eth_getTransactionReceipt", hash);
    expect([`0x${gas.toString(16)}`, failed]).toEqual([receipt.gasUsed, false]);
    expect(structLogs[0]).toEqual({ pc: 0, op: "PUSH1", gas: 79_000, gasCost: 3, depth: 1, stack: [] });
    expect(structLogs.find(({ op }) => op === "SLOAD").storage).toEqual({ [word(0)]: word(0) });
    expect(structLogs.find(({ op }) => op === "SSTORE").storage).toEqual({ [word(0)]: word(1) });
  });

  it("of a call begin before the block's transaction at txIndex", async () => {
    const other = await openTestChain({ genesis });
    const transactions = [0, 1].map((nonce) =>
      transfer(accounts[0], nonce, { chainId: 1337n, to: fromHex(counter), gasLimit: 100_000n }),
    );
    other.add(other.build({ timestamp: 12n, transactions }, node.pool));
    const traceAt = (txIndex) =>
      callMethod({ ...context, chain: other.reader }, undefined, "debug_traceCall", [
        { to: counter },
        "0x1",
        { txIndex },
      ]);
    const traces = await Promise.all(["0x0", "0x1", undefined].map(traceAt));
    expect(traces.map(({ text }) => JSON.parse(text).returnValue)).toEqual([1, 2, 3].map(word));
    await expect(traceAt("0x2")).rejects.toThrow("transaction index 2 out of range");
  });

  it.each([
    ["the block's gas limit", "45", {}, word(30_000_000)],
    ["an overridden gas limit", "45", { gasLimit: "0x64" }, word(100)],
    ["the newest block's hash from the next block", "600140", { number: "0x2" }, toHex(chain.headHash)],
  ])("let a call read %s", async (_, push, blockOverrides, returnValue) => {
    const stateOverrides = { [counter]: { code: `0x${push}5f5260205ff3` } };
    const trace = await ask("debug_traceCall", { to: counter }, "latest", { stateOverrides, blockOverrides });
    expect(trace.returnValue).toBe(returnValue);
  });

  it("count the selector of a CALLCODE in 4byteTracer, but not the input of a precompile", async () => {
    // A CALLCODE of 0xdead with 4 bytes, and a STATICCALL of the identity precompile with 5.
    const data = "0x5f5f60045f5f61dead5af25f5f60055f60045afa";
    expect(await ask("debug_traceCall", { data }, "latest", { tracer: "4byteTracer" })).toEqual({ "0x00000000-0": 1 });
  });

  it.each([
    ["SLOAD", "out of gas", "0x5f54"],
    ["ADD", "stack underflow", "0x5f01"],
    ["REVERT", undefined, "0x5f5ffd"],
  ])("give a failed %s the error %s", async (op, error, code) => {
    const config = { stateOverrides: { [counter]: { code } } };
    const { structLogs } = await ask("debug_traceCall", { to: counter, gas: "0x5300" }, "latest", config);
    expect([structLogs.at(-1).op, structLogs.at(-1).error]).toEqual([op, error]);
  });

  it("take a timeout with several units, as Go prints it", () => {
    expect(["1m0s", "1h1.5s", "5ms"].map((timeout) => timeoutOf({ timeout }))).toEqual([60_000, 3_601_500, 5]);
    for (const timeout of ["", "1m5", "x1s"]) expect(() => timeoutOf({ timeout })).toThrow("invalid duration");
  });

  it("report the tree of calls, with logs, and why one failed", async () => {
    const tracer = { tracer: "callTracer", tracerConfig: { withLog: true } };
    const trace = await ask("debug_traceCall", { from: sender, to: greedy }, "latest", tracer);
    expect(trace).toMatchObject({ type: "CALL", from: sender, to: greedy, value: "0x0" });
    expect(trace.calls).toMatchObject([
      { to: counter, output: word(2), logs: [{ address: counter, position: "0x0" }] },
    ]);
    const failed = await ask("debug_traceCall", { to: reverter, data: "0x12" }, "latest", tracer);
    expect(failed).toMatchObject({ error: "execution reverted", output: "0x12" });
  });

  it.each([false, true])("leave a new contract with storage out of the prestate (diffMode: %s)", async (diffMode) => {
    const config = { tracer: "prestateTracer", tracerConfig: { diffMode } };
    const accountsOf = async (data: string) => {
      const trace = await ask("debug_traceCall", { from: sender, data }, "latest", config);
      return Object.keys(trace.pre ?? trace);
    };
    const [store, stop] = ["0x6001600055", "0x00"];
    expect(await accountsOf(store)).toEqual(await accountsOf(stop));
  });

  it("report the state before a transaction, and its changes in diff mode", async () => {
    const before = await ask("debug_traceTransaction", hash, { tracer: "prestateTracer" });
    expect(before[counter].storage).toEqual({ [word(0)]: word(0) });
    expect(before[sender]).toEqual({ balance: "0xde0b6b3a7640000" });
    const { pre, post } = await ask("debug_traceTransaction", hash, {
      ...{ tracer: "prestateTracer", tracerConfig: { diffMode: true } },
    });
    expect(post[counter]).toEqual({ storage: { [word(0)]: word(1) } });
    expect([pre[counter].storage, post[sender].nonce]).toEqual([undefined, 1]);
    await expect(ask("debug_traceTransaction", hash, { tracer: "other" })).rejects.toThrow("tracer not found");
  });
});

describe("methods", () => {
  it("refuse a log filter whose range is reversed", async () => {
    await expect(ask("eth_newFilter", { fromBlock: "0x3", toBlock: "0x2" })).rejects.toMatchObject({
      code: -32602,
      message: "invalid block range params",
    });
  });

  it("that are unknown or in a disabled namespace return an error", async () => {
    await expect(ask("eth_other")).rejects.toMatchObject({
      code: -32601,
      message: "the method eth_other does not exist/is not available",
    });
    expect(() => callMethod(context as never, new Set(["net"]), "eth_chainId", [])).toThrow("not available");
    await expect(ask("eth_subscribe", "newHeads")).rejects.toThrow("notifications not supported");
  });

  it("fill in a transaction's missing fields, for a caller that signs it", async () => {
    const { raw, tx } = await ask("eth_fillTransaction", { from: sender, to: counter });
    expect(tx).toMatchObject({ from: sender, nonce: "0x1", type: "0x2", chainId: "0x539", r: "0x0" });
    expect(Number(tx.gas)).toBeGreaterThan(21_000);
    expect(raw.startsWith("0x02")).toBe(true);
    const logs = await ask("eth_getTransactionLogs", toHex(transaction.hash));
    expect(logs).toMatchObject([{ address: counter, removed: false }]);
  });

  it("refuse a transaction above the fee cap or without replay protection, and accept a normal one", async () => {
    const fields = { type: 0, nonce: 1n, gasLimit: 21_000n, to: fromHex(at("ee")), value: 0n, data: new Uint8Array(0) };
    const sign = (chainId, price) =>
      toHex(
        signTransaction({ ...fields, chainId, maxFeePerGas: price, maxPriorityFeePerGas: price } as never, key).encoded,
      );
    await expect(ask("eth_sendRawTransaction", sign(1337n, 10n ** 15n))).rejects.toThrow("exceeds the configured cap");
    await expect(ask("eth_sendRawTransaction", sign(undefined, 10n ** 10n))).rejects.toThrow("replay-protected");
    const sent = await ask("eth_sendRawTransaction", sign(1337n, 10n ** 10n));
    expect(await ask("eth_getTransactionByHash", sent)).toMatchObject({ hash: sent, blockHash: null, nonce: "0x1" });
    expect(await ask("eth_getTransactionCount", sender, "pending")).toBe("0x2");
  });
});

describe("a filter for full pending transactions", () => {
  const waiting = signTransaction(
    {
      ...{ type: 0, chainId: 1337n, nonce: 1n, gasLimit: 100_000n, to: fromHex(counter), value: 0n },
      ...{
        data: new Uint8Array(1000),
        gasPrice: 10n ** 10n,
        maxFeePerGas: 10n ** 10n,
        maxPriorityFeePerGas: 10n ** 10n,
      },
    } as never,
    key,
  );

  /** Makes a filter, announces the hashes, and returns a function that polls it. */
  async function filterAfter(hashes, maxAnswerBytes = limits.maxAnswerBytes) {
    const subscribe = vi.fn();
    const pool = { transaction: async (hash) => (toHex(hash) === toHex(waiting.hash) ? waiting : undefined) };
    const filters = new Filters({
      chain: context.chain,
      pool,
      subscribe,
      limits: { ...limits, maxAnswerBytes },
      now: () => 0,
    });
    const call = async (name, ...params) => callMethod({ ...context, filters } as never, undefined, name, params);
    const id = await call("eth_newPendingTransactionFilter", true);
    subscribe.mock.calls[0][0]({ type: "pending", transactions: hashes });
    return () => call("eth_getFilterChanges", id);
  }

  it("returns waiting and mined transactions once, also to concurrent polls, and skips dropped ones", async () => {
    const poll = await filterAfter([transaction.hash, new Uint8Array(32), waiting.hash]);
    expect((await Promise.all([poll(), poll()])).flat()).toMatchObject(
      [transaction, waiting].map(({ hash }) => ({ hash: toHex(hash), from: sender, blockHash: null })),
    );
    expect(await poll()).toEqual([]);
  });

  it("leaves what does not fit into an answer for the next poll", async () => {
    const poll = await filterAfter([transaction.hash, waiting.hash], 3000);
    expect([await poll(), await poll(), await poll()]).toMatchObject([[{ nonce: "0x0" }], [{ nonce: "0x1" }], []]);
  });
});

it("a subscription to full pending transactions sends one that was mined before its event is read", async () => {
  const subscriptions = { add: (_, source) => source };
  const source = callMethod({ ...context, client: {}, subscriptions } as never, undefined, "eth_subscribe", [
    "newPendingTransactions",
    true,
  ]);
  expect(await source.read({ type: "pending", transactions: [transaction.hash] })).toMatchObject([{ from: sender }]);
});
