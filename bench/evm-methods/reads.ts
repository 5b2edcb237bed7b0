/** The methods that read blocks and states, or execute without changing anything. */
import { toHex, toQuantity } from "../../packages/evm/dist/index.js";
import { callData } from "../evm/contract.ts";
import { list, OWNER, SENDER, stranger, word } from "./chain.ts";
import { DIFFERS, type Input, like, ONCE, type Row, type Table } from "./suite.ts";

const byNumber =
  (...rest: unknown[]) =>
  ({ chain, i }: Input) => [chain.block(i).number, ...rest];
const byHash =
  (...rest: unknown[]) =>
  ({ chain, i }: Input) => [chain.block(i).hash, ...rest];
const lastTransaction =
  (...rest: unknown[]) =>
  ({ chain, i }: Input) => [chain.block(i).transactions.at(-1), ...rest];
export const transfer =
  (...rest: unknown[]) =>
  ({ chain }: Input) => [chain.transfer, ...rest];
const CALLS = { tracer: "callTracer" };
const ONE_RECEIVER = { fromBlock: "0x0", topics: [null, null, word(BigInt(stranger(1)))] };
const AS_SMALL_READ = like("eth_getBlockTransactionCountByNumber", byNumber());

const blockRows = (key: "Number" | "Hash", by: typeof byNumber): Row[] => [
  [`eth_getBlockBy${key}`, "n", by(false)],
  [`eth_getBlockBy${key} in full`, "n", by(true)],
  [`eth_getHeaderBy${key}`, "1", by(), AS_SMALL_READ],
  [`eth_getBlockTransactionCountBy${key}`, "1", by()],
  [`eth_getUncleCountByBlock${key}`, "1", by()],
  [`eth_getUncleByBlock${key}AndIndex`, "1", by("0x0")],
  [`eth_getTransactionByBlock${key}AndIndex`, "1", by("0x1")],
  [`eth_getRawTransactionByBlock${key}AndIndex`, "1", by("0x1"), DIFFERS],
];

const blocks: Table = {
  name: "blocks",
  unit: "transfers in each of 40 blocks",
  small: 2,
  usual: 20,
  fill: (chain, n) => chain.mine(40, n),
  rows: [
    ...blockRows("Number", byNumber),
    ...blockRows("Hash", byHash),
    ["eth_getBlockByNumber latest", "n", ["latest", false]],
    ["eth_getBlockReceipts", "n", byNumber(), { maxCalls: 1 }],
    ["eth_getTransactionByHash", "1", lastTransaction()],
    ["eth_getRawTransactionByHash", "1", lastTransaction(), DIFFERS],
    ["eth_getTransactionReceipt", "1", lastTransaction()],
    ["eth_getTransactionLogs", "1", lastTransaction(), like("eth_getTransactionReceipt")],
    ["eth_getLogs of a block", "n", ({ chain, i }) => [{ blockHash: chain.block(i).hash }]],
    ["eth_getLogs of one receiver", "n", [ONE_RECEIVER]],
    ["eth_getLogs of one sender", "n", [{ fromBlock: "0x0", topics: [null, word(BigInt(SENDER))] }]],
    ["eth_feeHistory", "1", ["0x28", "latest", []], DIFFERS],
    ["eth_feeHistory with rewards", "1", ["0x28", "latest", [10, 50, 90]]],
    ["debug_getRawBlock", "n", byNumber(), like("eth_getBlockByNumber", byNumber(false))],
    ["debug_getBlockRlp", "n", byNumber(), like("eth_getBlockByNumber", byNumber(false))],
    ["debug_getRawHeader", "1", byNumber(), AS_SMALL_READ],
    ["debug_getHeaderRlp", "1", byNumber(), AS_SMALL_READ],
    ["debug_getRawReceipts", "n", byNumber(), { ...like("eth_getBlockReceipts"), ...ONCE }],
    ["debug_getRawTransaction", "1", lastTransaction(), DIFFERS],
    ["debug_traceTransaction calls", "n", lastTransaction(CALLS)],
    ["debug_traceTransaction prestate", "n", lastTransaction({ tracer: "prestateTracer" })],
    ["eth_getProof", "log n", ({ chain }) => [chain.token, [word(0)], "latest"], { maxCalls: 2 }],
  ],
};

/** Smaller blocks, because anvil's time grows with the square of their size. */
const traces: Table = {
  name: "traces",
  unit: "transfers in a block",
  small: 1,
  usual: 5,
  fill: (chain, n) => chain.mine(2, n),
  rows: [
    ["debug_traceBlockByNumber calls", "n", byNumber(CALLS), { maxCalls: 1 }],
    ["debug_traceBlockByHash prestate", "n", byHash({ tracer: "prestateTracer" }), { maxCalls: 1 }],
    ["debug_intermediateRoots", "n log n", byHash(), { ...like("debug_traceBlockByHash", byHash(CALLS)), ...ONCE }],
  ],
};

const filter =
  (method: string, ...params: unknown[]) =>
  async ({ chain }: Input) => [await chain.server.call(method, ...params)];
/** A node keeps only 200 filters. */
const FEW = { differs: true, maxCalls: 1 };

const history: Table = {
  name: "history",
  unit: "blocks",
  small: 4,
  usual: 30,
  fill: (chain, n) => chain.mine(n, 1),
  write: (chain) => chain.mine(1, 0),
  rows: [
    ["eth_blockNumber", "1", []],
    ["eth_capabilities", "log n", [], like("anvil_nodeInfo")],
    ["eth_gasPrice", "1", [], DIFFERS],
    ["eth_maxPriorityFeePerGas", "1", [], DIFFERS],
    ["eth_getBalance", "log n", [OWNER, "latest"]],
    ["eth_getBalance at an old block", "log n", [SENDER, "0x2"], DIFFERS],
    ["eth_getTransactionCount", "log n", [SENDER, "latest"]],
    ["eth_getCode", "log n", ({ chain }) => [chain.token, "latest"]],
    ["eth_getStorageAt", "log n", ({ chain, i }) => [chain.token, word(i), "latest"]],
    ["eth_getProof at an old block", "log n", ({ chain }) => [chain.token, [word(0)], "0x2"]],
    ["eth_call", "log n", transfer("latest")],
    ["eth_call at an old block", "log n", transfer("0x2")],
    ["eth_estimateGas", "log n", transfer(), DIFFERS],
    ["eth_createAccessList", "log n", transfer("latest")],
    ["eth_fillTransaction", "log n", transfer(), DIFFERS],
    [
      "eth_signTransaction",
      "log n",
      ({ chain }) => [{ ...chain.transferWithGas, nonce: "0x0", gasPrice: "0xffffffff" }],
      DIFFERS,
    ],
    ["eth_getLogs all", "n", [{ fromBlock: "0x0" }]],
    ["eth_getLogs of one receiver", "n", [ONE_RECEIVER]],
  ],
};

const filters: Table = {
  name: "filters",
  unit: "new logs",
  small: 2,
  usual: 20,
  fill: (chain, n) => chain.mine(1, n),
  rows: [
    ["eth_newFilter", "1", [{}], FEW],
    ["eth_newBlockFilter", "1", [], FEW],
    ["eth_newPendingTransactionFilter", "1", [], FEW],
    ["eth_uninstallFilter", "1", filter("eth_newBlockFilter")],
    ["eth_getFilterLogs", "n", filter("eth_newFilter", { fromBlock: "0x0" }), { maxCalls: 1 }],
    [
      "eth_getFilterChanges",
      "n",
      async (input) => {
        const params = await filter("eth_newFilter", {})(input);
        await input.chain.mine(1, input.n);
        return params;
      },
      { maxCalls: 1 },
    ],
  ],
};

const loop =
  (name: string, ...rest: unknown[]) =>
  ({ chain, n }: Input) => [
    { ...chain.transfer, data: toHex(callData(`${name}(uint256)`, BigInt(n))) },
    "latest",
    ...rest,
  ];
const bytes = ({ n }: Input): string => toHex(Buffer.alloc(256 * n, 1));
const proof = ({ chain, n }: Input) => [chain.token, list(n, word), "latest"];
const typedData = ({ n }: Input) => [
  OWNER,
  {
    types: {
      EIP712Domain: [{ name: "name", type: "string" }],
      Order: [{ name: "items", type: "Item[]" }],
      Item: [{ name: "to", type: "address" }],
    },
    primaryType: "Order",
    domain: { name: "bench" },
    message: { items: list(n, (i) => ({ to: stranger(i) })) },
  },
];

const requests: Table = {
  name: "requests",
  unit: "rounds, items, or times 256 bytes",
  small: 1,
  usual: 20,
  rows: [
    ["eth_call that computes", "n", loop("arithmetic")],
    ["eth_call that stores", "n", loop("storing")],
    ["eth_call with long data", "n", (input) => [{ to: stranger(0), data: bytes(input) }, "latest"]],
    [
      "eth_call with overrides",
      "n",
      ({ chain, n }) => [
        chain.transfer,
        "latest",
        Object.fromEntries(list(n, (i) => [stranger(i), { balance: toQuantity(i) }])),
      ],
    ],
    ["eth_estimateGas", "n", loop("storing"), DIFFERS],
    ["eth_createAccessList", "n", loop("storing")],
    [
      "eth_simulateV1 calls",
      "n",
      ({ chain, n }) => [{ blockStateCalls: [{ calls: list(n, () => chain.transferWithGas) }] }, "latest"],
    ],
    [
      "eth_simulateV1 blocks",
      "n",
      ({ chain, n }) => [
        { blockStateCalls: list(Math.ceil(n / 4), () => ({ calls: [chain.transferWithGas] })) },
        "latest",
      ],
    ],
    ["debug_traceCall opcodes", "n", loop("hashes", {})],
    ["debug_traceCall calls", "n", loop("storing", CALLS)],
    ["debug_traceCall prestate", "n", loop("storing", { tracer: "prestateTracer" })],
    ["eth_getProof", "n", proof],
    ["eth_getStorageValues", "n", ({ chain, n }) => [{ [chain.token]: list(n, word) }, "latest"]],
    ["web3_sha3", "n", (input) => [bytes(input)]],
    ["eth_sign", "n", (input) => [OWNER, bytes(input)]],
    ["personal_sign", "n", (input) => [bytes(input), OWNER]],
    [
      "personal_ecRecover",
      "n",
      async (input) => [bytes(input), await input.chain.server.call("eth_sign", OWNER, bytes(input))],
      like("eth_sign", (input) => [OWNER, bytes(input)]),
    ],
    ["eth_signTypedData_v4", "n", typedData],
    ["eth_signTypedData", "n", typedData, like("eth_signTypedData_v4")],
  ],
};

export const READ_TABLES = [requests, blocks, traces, history, filters];
