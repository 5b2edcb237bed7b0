/** The methods of the pool, and those that change or describe the development chain. */
import { OWNER, SENDER, stranger, word } from "./chain.ts";
import { transfer } from "./reads.ts";
import { DIFFERS, type Input, like, ONCE, type Params, type Row, type Table } from "./suite.ts";

const withGas = ({ chain }: Input) => [chain.transferWithGas];
const refilled = ({ chain, n }: Input) => chain.refill(n).then(() => []);
const FEW = { differs: true, maxCalls: 4 };

const pool: Table = {
  name: "pool",
  unit: "waiting transfers",
  small: 2,
  usual: 50,
  fill: (chain, n) => chain.send(n),
  rows: [
    ["txpool_status", "1", []],
    ["txpool_content", "n", []],
    ["txpool_inspect", "n", []],
    ["txpool_contentFrom", "n", [SENDER], like("txpool_inspect", [])],
    ["eth_pendingTransactions", "n", [], like("txpool_content")],
    ["eth_getPendingTransactions", "n", [], like("txpool_content")],
    ["eth_getTransactionCount pending", "1", [SENDER, "pending"]],
    ["eth_getBlockByNumber pending", "n", ["pending", false]],
    ["eth_getBalance pending", "n", [OWNER, "pending"]],
    ["eth_call pending", "n", transfer("pending")],
    ["eth_estimateGas", "n", transfer(), DIFFERS],
    ["anvil_snapshot", "n", [], DIFFERS],
    ["eth_sendRawTransaction", "log n", ({ chain }) => [chain.signTransfer()], { maxCalls: 8 }],
    ["eth_sendTransaction", "log n", withGas, ONCE],
    ["eth_sendTransaction without gas", "n", transfer(), ONCE],
    ["personal_sendTransaction", "log n", withGas, { ...like("eth_sendTransaction"), ...ONCE }],
    ["eth_sendUnsignedTransaction", "log n", withGas, ONCE],
    [
      "anvil_dropTransaction",
      "log n",
      async ({ chain }) => [await chain.server.call("eth_sendTransaction", chain.transferWithGas)],
      ONCE,
    ],
    ["anvil_dropAllTransactions", "n", refilled, ONCE],
    ["evm_mine", "n log n", refilled, ONCE],
  ],
};

const afterBlock =
  (...params: unknown[]) =>
  ({ chain }: Input) =>
    chain.mine(1, 0).then(() => params);

const changes: Table = {
  name: "changes",
  unit: "holders of the token, 20 in a block",
  small: 20,
  usual: 100,
  fill: (chain, n) => chain.mine(n / 20, 20),
  rows: [
    ["anvil_dumpState", "n", [], ONCE],
    ["anvil_setBalance", "log n", ({ i }) => [stranger(i), "0x1"], DIFFERS],
    ["anvil_addBalance", "log n", [stranger(0), "0x1"], DIFFERS],
    ["anvil_setNonce", "log n", ({ i }) => [stranger(i), "0x1"], DIFFERS],
    ["anvil_setCode", "log n", ({ i }) => [stranger(i), word(i)], DIFFERS],
    ["anvil_setStorageAt", "log n", ({ chain, i }) => [chain.token, word(i), word(1)], DIFFERS],
    ["anvil_dealERC20", "log n", ({ chain, i }) => [stranger(i), chain.token, "0x5"], FEW],
    ["anvil_mine 10 blocks", "log n", ["0xa"], ONCE],
    ["hardhat_mine", "log n", [], ONCE],
    [
      "anvil_revert",
      "log n",
      async (input) => afterBlock(await input.chain.server.call("evm_snapshot"))(input),
      { maxCalls: 1 },
    ],
    ["anvil_rollback", "log n", afterBlock(1), ONCE],
    ["anvil_reorg", "log n", afterBlock(1, []), ONCE],
    [
      "eth_sendRawTransactionSync",
      "log n",
      ({ chain }) => chain.server.call("evm_setAutomine", true).then(() => [chain.signTransfer()]),
      ONCE,
    ],
    ["anvil_loadState", "n", async ({ chain }) => [await chain.server.call("anvil_dumpState")], ONCE],
  ],
};

const resets: Table = {
  name: "resets",
  unit: "blocks",
  small: 1,
  usual: 10,
  rows: [["anvil_reset", "n", ({ chain, n }) => chain.server.call("anvil_mine", n).then(() => []), ONCE]],
};

const each = (methods: string, params: Params, options = DIFFERS): Row[] =>
  methods.split(" ").map((method) => [method, "1", params, options]);
const AS_CONSTANT = like("eth_chainId", []);

/** They don't look at the chain's data. They change settings, so they come last. */
const settings: Table = {
  name: "settings",
  unit: "blocks",
  small: 1,
  usual: 10,
  fill: (chain, n) => chain.mine(n, 0),
  rows: [
    ...each("eth_chainId eth_syncing eth_accounts net_version net_listening anvil_getAutomine", [], {}),
    ...each("eth_config eth_coinbase eth_blobBaseFee web3_clientVersion anvil_metadata anvil_nodeInfo", []),
    ...each("eth_baseFee", [], like("eth_gasPrice")),
    ...each("personal_listAccounts", [], like("eth_accounts")),
    ...each("net_peerCount rpc_modules", [], AS_CONSTANT),
    ...each("anvil_impersonateAccount anvil_stopImpersonatingAccount anvil_setCoinbase", [stranger(0)]),
    ...each("anvil_setAutomine anvil_autoImpersonateAccount anvil_setLoggingEnabled", [false]),
    ...each("evm_setIntervalMining anvil_setIntervalMining", [0]),
    ...each("anvil_increaseTime anvil_setBlockTimestampInterval", [1]),
    ...each("anvil_getIntervalMining anvil_removeBlockTimestampInterval", []),
    ...each("anvil_setTime anvil_setNextBlockTimestamp", ({ i }) => [2 ** 32 + i]),
    ...each("anvil_setNextBlockBaseFeePerGas anvil_setBlockGasLimit", ["0x3938700"]),
    ...each("anvil_setPrevRandao", [word(1)], AS_CONSTANT),
  ],
};

export const WRITE_TABLES = [pool, changes, resets, settings];
