/** The `evm_*`, `hardhat_*` and `anvil_*` JSON-RPC methods of the development chain. */
import { gzipSync } from "node:zlib";
import type { Extension } from "../backend.ts";
import { toHex, toQuantity } from "../bytes/hex.ts";
import { callArguments } from "../rpc/call/arguments.ts";
import { codes, failed, RpcError } from "../rpc/errors.ts";
import { resolveLimits } from "../rpc/limits.ts";
import {
  address,
  anything,
  boolean,
  bytes,
  hash,
  list,
  optional,
  type Parameter,
  readParameters,
  type ValuesOf,
} from "../rpc/parameters.ts";
import { readDump } from "./load.ts";
import type { DevelopmentNode } from "./node.ts";
import { number, transactionWithBlockIndex, unsignedOfBits, word } from "./parameters.ts";
import type { StateEditor } from "./state-editor.ts";

const uint64 = unsignedOfBits(64n);
const uint256 = unsignedOfBits(256n);
const MAX_BALANCE = (1n << 256n) - 1n;

interface DevelopmentMethod {
  /** The full names of a method, which may have several. */
  readonly names: readonly string[];
  readonly run: (node: DevelopmentNode, parameters: readonly unknown[]) => unknown;
}

const method = <const P extends readonly Parameter<unknown>[]>(
  names: string,
  parameters: P,
  run: (node: DevelopmentNode, ...values: ValuesOf<P>) => unknown,
): DevelopmentMethod => ({
  names: names.split(" "),
  run: (node, given) => run(node, ...readParameters(given, parameters)),
});

/** Returns both names of a method, such as `hardhat_setBalance` and `anvil_setBalance`. */
const hardhatAndAnvil = (name: string) => `hardhat_${name} anvil_${name}`;

/** A method that answers `true` when it is done. */
const action: typeof method = (names, parameters, run) =>
  method(names, parameters, async (node, ...values) => {
    await run(node, ...values);
    return true;
  });

/** Returns the dump as gzip in hex, as anvil does. Hex takes two characters per byte. */
function compressed(dump: string): string {
  const { maxAnswerBytes } = resolveLimits();
  const packed = gzipSync(dump);
  if (2 * packed.length <= maxAnswerBytes) return toHex(packed);
  throw new RpcError(codes.responseTooLarge, `the answer has more than ${maxAnswerBytes} bytes: use --dump-state`);
}

const stateEdits: readonly DevelopmentMethod[] = [
  action(hardhatAndAnvil("setBalance"), [address, uint256], (node, account, balance) =>
    node.setAccount(account, { balance }),
  ),
  action("anvil_addBalance", [address, uint256], (node, account, amount) => {
    const sum = node.balance(account) + amount;
    node.setAccount(account, { balance: sum < MAX_BALANCE ? sum : MAX_BALANCE });
  }),
  action(hardhatAndAnvil("setNonce"), [address, uint64], (node, account, nonce) => node.setAccount(account, { nonce })),
  action(hardhatAndAnvil("setCode"), [address, bytes], (node, account, code) => node.setAccount(account, { code })),
  action(hardhatAndAnvil("setStorageAt"), [address, word, word], (node, account, key, value) =>
    node.setStorage(account, key, value),
  ),
];

const methods: readonly DevelopmentMethod[] = [
  method("evm_snapshot anvil_snapshot", [], (node) => toQuantity(node.snapshot())),
  method("evm_revert anvil_revert", [number], (node, id) => node.revert(id)),

  action("anvil_rollback", [optional(number)], (node, depth = 1n) => node.rollBack(depth)),
  action("anvil_reorg", [number, optional(list(transactionWithBlockIndex))], (node, depth, transactions = []) =>
    node.reorganize(depth, transactions),
  ),

  method(hardhatAndAnvil("dumpState"), [optional(boolean)], (node, hasHistory) => {
    if (hasHistory) throw failed("historical states can't be dumped: call dumpState without parameters");
    return compressed(node.dump());
  }),
  action(hardhatAndAnvil("loadState"), [bytes], (node, dump) => node.load(readDump(dump))),

  method("evm_mine", [optional(anything)], async (node, given) => {
    const { timestamp, blocks } = (typeof given === "object" && given !== null ? given : { timestamp: given }) as {
      timestamp?: unknown;
      blocks?: unknown;
    };
    const [time, count] = readParameters([timestamp, blocks], [optional(uint64), optional(number)]);
    if (time !== undefined) node.setNextTime(time);
    await node.mine(count);
    return "0x0";
  }),
  action("hardhat_mine", [optional(number), optional(number)], (node, blocks = 1n, seconds = 1n) =>
    node.mine(blocks, seconds),
  ),
  action("anvil_mine", [optional(number), optional(number)], (node, blocks = 1n, seconds = 0n) =>
    node.mine(blocks, seconds, { waitsFirst: true }),
  ),
  action("evm_setAutomine anvil_setAutomine", [boolean], (node, isAutomatic) => node.setMiningMode({ isAutomatic })),
  method(hardhatAndAnvil("getAutomine"), [], (node) => node.miningMode.isAutomatic),
  // Hardhat's method takes milliseconds and keeps automatic mining on. Anvil's takes seconds and replaces it.
  action("evm_setIntervalMining", [number], (node, ms) => node.setMiningMode({ intervalMs: Number(ms) })),
  action("anvil_setIntervalMining", [number], (node, seconds) =>
    node.setMiningMode({ isAutomatic: false, intervalMs: Number(seconds) * 1000 }),
  ),
  method("anvil_getIntervalMining", [], (node) => node.miningMode.intervalMs / 1000 || null),

  method("evm_increaseTime anvil_increaseTime", [uint64], (node, seconds) => Number(node.increaseTime(seconds))),
  action("evm_setNextBlockTimestamp anvil_setNextBlockTimestamp", [uint64], (node, time) => node.setNextTime(time)),
  method("evm_setTime anvil_setTime", [uint64], (node, time) => {
    node.clock.set(time);
    return 0;
  }),
  action("anvil_setBlockTimestampInterval", [uint64], (node, seconds) => node.clock.setInterval(seconds)),
  action("anvil_removeBlockTimestampInterval", [], (node) => node.clock.setInterval(undefined)),

  ...stateEdits,

  action(hardhatAndAnvil("impersonateAccount"), [address], (node, account) => node.impersonate(account)),
  action(hardhatAndAnvil("stopImpersonatingAccount"), [address], (node, account) => node.stopImpersonating(account)),
  action("anvil_autoImpersonateAccount", [boolean], (node, isOn) => node.setAutoImpersonation(isOn)),

  action(hardhatAndAnvil("setCoinbase"), [address], (node, coinbase) => node.setNext({ coinbase })),
  action(hardhatAndAnvil("setNextBlockBaseFeePerGas"), [uint256], (node, baseFee) => node.setNext({ baseFee })),
  action(hardhatAndAnvil("setPrevRandao"), [word], (node, prevRandao) => node.setNext({ prevRandao })),
  action("evm_setBlockGasLimit anvil_setBlockGasLimit", [uint64], (node, gasLimit) => node.setNext({ gasLimit })),

  method("eth_sendUnsignedTransaction", [callArguments], async (node, transaction) =>
    toHex(await node.sendUnsigned(transaction)),
  ),
  method(hardhatAndAnvil("dropTransaction"), [hash], (node, transaction) => node.drop(transaction)),
  action("anvil_dropAllTransactions", [], (node) => node.dropAll()),
  method(hardhatAndAnvil("setLoggingEnabled"), [boolean], () => true),
  method("web3_clientVersion", [], (node) => node.metadata().clientVersion),
  method(hardhatAndAnvil("metadata"), [], (node) => node.metadata()),
  method("anvil_nodeInfo", [], (node) => node.info()),
  action(hardhatAndAnvil("reset"), [optional(anything)], (node, fork) => {
    // viem sends {"forking":{}} without an address if no fork is wanted.
    const { forking } = (fork ?? {}) as { forking?: { jsonRpcUrl?: unknown } };
    if (forking?.jsonRpcUrl) throw failed("this chain can't fork another one: call reset without parameters");
    return node.reset();
  }),
];

/** For each method, all of its names. */
export const developmentMethodNames = methods.map(({ names }) => names);

const byName = new Map(methods.flatMap((entry) => entry.names.map((name) => [name, entry] as const)));

export const developmentMethods = (node: DevelopmentNode, editor: StateEditor): Extension => ({
  methods: [...byName.keys()],
  call: async (name, parameters) => byName.get(name)?.run(node, parameters),
  groupCommit: { methods: stateEdits.flatMap(({ names }) => names), run: (calls) => editor.inOneCommit(calls) },
});
