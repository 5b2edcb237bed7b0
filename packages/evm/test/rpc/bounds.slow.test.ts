/**
 * Walks the table of methods. Each needs a row here that says what bounds its bytes and its time, and a large request
 * with which the bound is tried.
 */
import { afterAll, describe, expect, it, vi } from "vitest";
import { encodeBlock } from "../../src/block/block.ts";
import { toHex } from "../../src/bytes/hex.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";
import { openContext } from "../../src/rpc/context.ts";
import { codes, OverLimitError } from "../../src/rpc/errors.ts";
import { type RpcLimits, resolveLimits } from "../../src/rpc/limits.ts";
import { namespaces } from "../../src/rpc/methods/method.ts";
import { callMethod, methods, queryMethods } from "../../src/rpc/methods/methods.ts";
import { resultText } from "../../src/rpc/server/dispatch.ts";
import { accounts, transfer } from "../chain/support.ts";
import { ECHO, ENDLESS, heavyChain, LOGS } from "./heavy.ts";

const { chain, node, block, logs, echo, close } = await heavyChain();
afterAll(close);

const [head, sender] = [toHex(chain.headHash), toHex(accounts[2]!.address)];
const big = `0x${"ab".repeat(50_000)}`;
const stranger = toHex(transfer(accounts[0]!, 0, { chainId: 1n }).encoded);
const calls = { tracer: "callTracer" };
const endless = { from: sender, data: ENDLESS };
const typed = { types: { EIP712Domain: [] }, primaryType: "EIP712Domain", domain: {}, message: {} };
const slots = (count: number) => Array.from({ length: count }, (_, i) => `0x${i.toString(16).padStart(64, "0")}`);

type Rows = Readonly<Record<string, readonly unknown[]>>;
const all = (names: string, ...params: unknown[]): Rows =>
  Object.fromEntries(names.split(/\s+/).map((name) => [name, params]));

/** A small answer from the request, a header or one account. No block is decoded and no contract runs. */
const SMALL: Rows = {
  ...all(`eth_chainId eth_syncing eth_config eth_capabilities eth_protocolVersion eth_mining eth_hashrate net_version
    net_listening net_peerCount web3_clientVersion rpc_modules eth_blockNumber eth_baseFee eth_blobBaseFee txpool_status
    eth_accounts eth_coinbase eth_pendingTransactions eth_newBlockFilter eth_newPendingTransactionFilter
    personal_listAccounts personal_listWallets miner_getHashrate miner_start miner_stop`),
  ...all("eth_getHeaderByNumber debug_getRawHeader", "latest"),
  ...all("debug_getHeaderRlp", 26),
  ...all("eth_getHeaderByHash", head),
  ...all("eth_getBalance eth_getCode eth_getTransactionCount", sender),
  ...all("personal_lockAccount personal_unlockAccount miner_setEtherbase", sender),
  ...all("miner_setGasPrice miner_setGasLimit eth_uninstallFilter eth_unsubscribe", "0x1"),
  ...all("web3_sha3 personal_newAccount personal_initializeWallet miner_setExtra", big),
  ...all("personal_ecRecover personal_importRawKey personal_unpair", big, big),
  ...all("eth_sendRawTransaction eth_sendRawTransactionSync", stranger),
  eth_getStorageAt: [sender, "0x0"],
  // Only a development chain has keys. All others refuse before they estimate or hash anything.
  ...all("eth_sendTransaction eth_signTransaction eth_resend personal_sendTransaction", endless),
  ...all("eth_signTypedData eth_signTypedData_v4", sender, typed),
  eth_sign: [sender, big],
  personal_sign: [big, sender],
};

/** At most one block, whose size the chain's rules limit. */
const ONE_BLOCK: Rows = {
  eth_getBlockByNumber: ["latest", true],
  eth_getBlockByHash: [head, true],
  ...all("eth_getBlockTransactionCountByNumber eth_getUncleCountByBlockNumber debug_getRawBlock", "latest"),
  ...all("eth_getBlockTransactionCountByHash eth_getUncleCountByBlockHash", head),
  ...all(
    "eth_getUncleByBlockNumberAndIndex eth_getTransactionByBlockNumberAndIndex eth_getRawTransactionByBlockNumberAndIndex",
    "latest",
    "0x0",
  ),
  ...all(
    "eth_getUncleByBlockHashAndIndex eth_getTransactionByBlockHashAndIndex eth_getRawTransactionByBlockHashAndIndex",
    head,
    "0x0",
  ),
  ...all("eth_getTransactionByHash eth_getRawTransactionByHash debug_getRawTransaction", logs),
  ...all("debug_getBlockRlp", 26),
};

/** A small answer from the last 20 blocks, each of which is read once for all clients. */
const RECENT_BLOCKS = all("eth_gasPrice eth_maxPriorityFeePerGas");

/** Refused by a count before any work is done. */
const COUNTED: Rows = {
  eth_getStorageValues: [{ [sender]: slots(1025) }],
  eth_newFilter: [{ topics: [slots(1001)] }],
  eth_subscribe: ["logs", { topics: [slots(1001)] }],
};

/** The answer is counted while it is gathered, and refused at `maxAnswerBytes`. */
const BYTES: Rows = {
  ...all("eth_getTransactionReceipt eth_getTransactionLogs", logs),
  ...all("eth_getBlockReceipts debug_getRawReceipts", "latest"),
  ...all("txpool_content eth_getPendingTransactions txpool_inspect"),
  txpool_contentFrom: [sender],
  eth_getLogs: [{ blockHash: head }],
  eth_getProof: [sender, slots(10)],
  eth_simulateV1: [{ blockStateCalls: [{ calls: [{ data: LOGS }] }] }],
  debug_traceCall: [{ data: ECHO, gas: "0x13880" }, "latest", calls],
  debug_traceTransaction: [echo, calls],
  debug_traceBlockByNumber: ["latest", calls],
  debug_traceBlockByHash: [head],
};

/** Like `BYTES`, for the filter whose id they are given. */
const FILTERS = all("eth_getFilterLogs eth_getFilterChanges");

/** They end at a deadline. The gas cap bounds their memory, or `BYTES` has them too. */
const TIME: Rows = {
  ...all("eth_call eth_estimateGas eth_createAccessList eth_fillTransaction", endless),
  eth_simulateV1: [{ blockStateCalls: [{}] }],
  eth_feeHistory: [20, "latest", [50]],
  eth_getLogs: [{ fromBlock: "0x0", address: sender }],
  debug_intermediateRoots: [head],
  debug_traceCall: [endless, "latest", calls],
  debug_traceTransaction: [echo, calls],
  debug_traceBlockByNumber: ["latest", calls],
  debug_traceBlockByHash: [head, calls],
};

const FIXED_BYTES = 4_096;

/** Returns a way to call methods, and counts of what they cost. */
function open(limits: Partial<RpcLimits> = {}) {
  const listeners: ((event: unknown) => void)[] = [];
  const subscribe = (listener) => {
    listeners.push(listener);
    return () => undefined;
  };
  const backend = { ...node.service, subscribe, chain: chain.reader, machine: { precompiles } };
  const client = { send: () => true, dismiss: () => undefined, onClose: () => undefined };
  const context = { ...openContext(backend, resolveLimits(limits)), client };
  const decoded = vi.spyOn(context.chain, "block");
  const indexed = vi.spyOn(context.chain, "indexedBlock");
  const executed = vi.spyOn(context.caller.machine, "begin");
  const ask = async (name: string, params: readonly unknown[]) =>
    resultText(await callMethod(context, undefined, name, params));
  const cost = async (name: string, params: readonly unknown[]) => {
    decoded.mockClear();
    indexed.mockClear();
    const answer = await ask(name, params).catch((error) => {
      // A method may refuse, but not because the row's request is malformed.
      expect(error.code).not.toBe(codes.invalidParameters);
      return error.message;
    });
    const blocks = decoded.mock.calls.length + indexed.mock.calls.length;
    return { bytes: answer.length, blocks, executions: executed.mock.calls.length };
  };
  const tellHead = () => {
    for (const listener of listeners) listener({ type: "head", disconnected: [], connected: [chain.headHash] });
  };
  return { ask, cost, tellHead };
}

describe("the table of methods", () => {
  it("has a resource limit for every method", () => {
    const bounded = { ...SMALL, ...ONE_BLOCK, ...RECENT_BLOCKS, ...COUNTED, ...BYTES, ...FILTERS, ...TIME };
    expect(Object.keys(bounded).sort()).toEqual(Object.keys(methods).sort());
  });

  it("marks every slow or large method for the query thread, except single-receipt lookups", () => {
    const staying = Object.keys({ ...BYTES, ...TIME }).filter((name) => !queryMethods.has(name));
    expect(staying).toEqual(["eth_getTransactionReceipt", "eth_getTransactionLogs"]);
  });

  it("uses exactly the configurable namespaces", () => {
    expect([...new Set(Object.keys(methods).map((name) => name.split("_")[0]))].sort()).toEqual(namespaces);
  });
});

it.each(Object.entries(SMALL))("%s reads no block, executes nothing, and has a small answer", async (name, params) => {
  const { bytes, ...work } = await open().cost(name, params);
  expect(work).toEqual({ blocks: 0, executions: 0 });
  expect(bytes).toBeLessThan(FIXED_BYTES);
});

it.each(Object.entries(ONE_BLOCK))("%s reads one block", async (name, params) => {
  const { bytes, ...work } = await open().cost(name, params);
  expect(work).toEqual({ blocks: 1, executions: 0 });
  expect(bytes).toBeLessThan(FIXED_BYTES + 2 * encodeBlock(block).length);
});

it.each(Object.entries(RECENT_BLOCKS))("%s reads recent blocks once", async (name, params) => {
  const { cost } = open();
  expect([(await cost(name, params)).blocks, (await cost(name, params)).blocks]).toEqual([20, 0]);
});

it.each(Object.entries(COUNTED))("%s refuses too many items in its parameters", async (name, params) => {
  await expect(open().ask(name, params)).rejects.toThrow(/too many|exceed max/);
});

it.each(Object.entries(BYTES))("%s refuses to answer beyond maxAnswerBytes", async (name, params) => {
  const { length } = await open().ask(name, params);
  const refusal = await open({ maxAnswerBytes: Math.floor(length * 0.9) })
    .ask(name, params)
    .catch((error) => error);
  expect(refusal).toBeInstanceOf(OverLimitError);
  expect(refusal.code).toBe(codes.responseTooLarge);
});

it.each(Object.keys(FILTERS))("%s refuses to return logs beyond maxAnswerBytes", async (name) => {
  const { ask, tellHead } = open({ maxAnswerBytes: 100_000 });
  const id = JSON.parse(await ask("eth_newFilter", [{}]));
  tellHead();
  await expect(ask(name, [id])).rejects.toThrow("more than 100000 bytes");
});

it.each(Object.entries(TIME))("%s ends at its deadline", async (name, params) => {
  const refusal = await open({ evmTimeoutMs: 1e-6, traceTimeoutMs: 1e-6 })
    .ask(name, params)
    .catch((error) => error);
  expect(refusal).toBeInstanceOf(OverLimitError);
  expect(refusal.message).toMatch(/timeout|timed out/);
});

it("every tracer stops when its output exceeds maxAnswerBytes", async () => {
  const code = { [sender]: { code: `0x00${"ab".repeat(20_000)}` } };
  const selectors = "0x5b5a5f525f5f6004601c61dead5afa505f56";
  const traces = [
    [{ data: ENDLESS }, {}],
    [{ data: LOGS }, { ...calls, tracerConfig: { withLog: true } }],
    [{ to: sender }, { tracer: "prestateTracer", stateOverrides: code }],
    [{ data: selectors }, { tracer: "4byteTracer" }],
  ];
  const { ask } = open({ maxAnswerBytes: 10_000 });
  for (const [call, config] of traces)
    await expect(ask("debug_traceCall", [call, "latest", config])).rejects.toThrow("more than 10000 bytes");
  const top = { ...calls, tracerConfig: { onlyTopCall: true } };
  expect(await ask("debug_traceCall", [{ data: ECHO, gas: "0x13880" }, "latest", top])).toContain("out of gas");
});

it("the total number of topics is limited across all filters, and across all subscriptions", async () => {
  const { ask } = open({ subscriptionCap: 1_000 });
  const topics = Array(4).fill(slots(1_000));
  const filterOf = (i: number) => ({ topics: [topics[0].with(0, topics[0][i]), ...topics.slice(1)] });
  for (let i = 0; i < 25; i++) await ask("eth_newFilter", [filterOf(i)]);
  await expect(ask("eth_newFilter", [filterOf(25)])).rejects.toMatchObject({ code: codes.busy });
  const ids: string[] = [];
  for (let i = 0; i < 25; i++) ids.push(JSON.parse(await ask("eth_subscribe", ["logs", filterOf(i)])));
  await expect(ask("eth_subscribe", ["logs", filterOf(25)])).rejects.toMatchObject({ code: codes.busy });
  await ask("eth_unsubscribe", [ids[0]]);
  expect(await ask("eth_subscribe", ["logs", filterOf(25)])).toMatch(/^"0x/);
}, 60_000);
