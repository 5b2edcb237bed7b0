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
} from "../rpc/parameters.ts";
import { readDump } from "./load.ts";
import type { DevelopmentNode } from "./node.ts";
import { number, transactionWithBlockIndex, word } from "./parameters.ts";

type Values<P> = { [K in keyof P]: P[K] extends Parameter<infer T> ? T : never };

interface DevelopmentMethod {
  /** The full names of a method, which may have several. */
  readonly names: readonly string[];
  readonly run: (node: DevelopmentNode, parameters: readonly unknown[]) => unknown;
}

const row = <const P extends readonly Parameter<unknown>[]>(
  names: string,
  parameters: P,
  run: (node: DevelopmentNode, ...values: Values<P>) => unknown,
): DevelopmentMethod => ({
  names: names.split(" "),
  run: (node, given) => run(node, ...(readParameters(given, parameters) as Values<P>)),
});

/** Returns both names of a method, such as `hardhat_setBalance` and `anvil_setBalance`. */
const hardhatAndAnvil = (name: string) => `hardhat_${name} anvil_${name}`;

const done =
  <A extends readonly unknown[]>(action: (...values: A) => unknown) =>
  async (...values: A) => {
    await action(...values);
    return true;
  };

function compressed(dump: string): string {
  const { maxAnswerBytes } = resolveLimits();
  const packed = gzipSync(dump);
  if (2 * packed.length <= maxAnswerBytes) return toHex(packed);
  throw new RpcError(codes.responseTooLarge, `the answer has more than ${maxAnswerBytes} bytes: use --dump-state`);
}

/** The methods that scripts and tests for Hardhat and Foundry use. */
const rows: readonly DevelopmentMethod[] = [
  row("evm_snapshot anvil_snapshot", [], (node) => toQuantity(node.snapshot())),
  row("evm_revert anvil_revert", [number], (node, id) => node.revert(id)),

  row(
    "anvil_rollback",
    [optional(number)],
    done((node, depth = 1n) => node.rollBack(depth)),
  ),
  row(
    "anvil_reorg",
    [number, optional(list(transactionWithBlockIndex))],
    done((node, depth, transactions = []) => node.reorganize(depth, transactions)),
  ),

  row(hardhatAndAnvil("dumpState"), [optional(boolean)], (node, hasHistory) => {
    if (hasHistory) throw failed("historical states can't be dumped: call dumpState without parameters");
    return compressed(node.dump());
  }),
  row(
    hardhatAndAnvil("loadState"),
    [bytes],
    done((node, dump) => node.load(readDump(dump))),
  ),

  row("evm_mine", [optional(anything)], async (node, given) => {
    const { timestamp, blocks } = (typeof given === "object" && given !== null ? given : { timestamp: given }) as {
      timestamp?: unknown;
      blocks?: unknown;
    };
    if (timestamp !== undefined && timestamp !== null) node.setNextTime(number.read(timestamp));
    await node.mine(blocks === undefined ? 1n : number.read(blocks));
    return "0x0";
  }),
  row(
    "hardhat_mine",
    [optional(number), optional(number)],
    done((node, blocks = 1n, seconds = 1n) => node.mine(blocks, seconds)),
  ),
  row(
    "anvil_mine",
    [optional(number), optional(number)],
    done((node, blocks = 1n, seconds = 0n) => node.mine(blocks, seconds, { waitsFirst: true })),
  ),
  row(
    "evm_setAutomine anvil_setAutomine",
    [boolean],
    done((node, isAutomatic) => node.setMiningMode({ isAutomatic })),
  ),
  row(hardhatAndAnvil("getAutomine"), [], (node) => node.miningMode.isAutomatic),
  // Hardhat's method takes milliseconds and keeps automatic mining on. Anvil's takes seconds and replaces it.
  row(
    "evm_setIntervalMining",
    [number],
    done((node, ms) => node.setMiningMode({ intervalMs: Number(ms) })),
  ),
  row(
    "anvil_setIntervalMining",
    [number],
    done((node, seconds) => node.setMiningMode({ isAutomatic: false, intervalMs: Number(seconds) * 1000 })),
  ),
  row("anvil_getIntervalMining", [], (node) => node.miningMode.intervalMs / 1000 || null),

  row("evm_increaseTime anvil_increaseTime", [number], (node, seconds) => Number(node.clock.increase(seconds))),
  row(
    "evm_setNextBlockTimestamp anvil_setNextBlockTimestamp",
    [number],
    done((node, time) => node.setNextTime(time)),
  ),
  row("evm_setTime anvil_setTime", [number], (node, time) => {
    node.clock.set(time);
    return 0;
  }),
  row(
    "anvil_setBlockTimestampInterval",
    [number],
    done((node, seconds) => node.clock.setInterval(seconds)),
  ),
  row(
    "anvil_removeBlockTimestampInterval",
    [],
    done((node) => node.clock.setInterval(undefined)),
  ),

  row(
    hardhatAndAnvil("setBalance"),
    [address, number],
    done((node, account, balance) => node.setAccount(account, { balance })),
  ),
  row(
    "anvil_addBalance",
    [address, number],
    done((node, account, amount) => node.setAccount(account, { balance: node.balance(account) + amount })),
  ),
  row(
    hardhatAndAnvil("setNonce"),
    [address, number],
    done((node, account, nonce) => node.setAccount(account, { nonce })),
  ),
  row(
    hardhatAndAnvil("setCode"),
    [address, bytes],
    done((node, account, code) => node.setAccount(account, { code })),
  ),
  row(
    hardhatAndAnvil("setStorageAt"),
    [address, word, word],
    done((node, account, key, value) => node.setStorage(account, key, value)),
  ),

  row(
    hardhatAndAnvil("impersonateAccount"),
    [address],
    done((node, account) => node.impersonate(account)),
  ),
  row(
    hardhatAndAnvil("stopImpersonatingAccount"),
    [address],
    done((node, account) => node.stopImpersonating(account)),
  ),
  row(
    "anvil_autoImpersonateAccount",
    [boolean],
    done((node, isOn) => node.setAutoImpersonation(isOn)),
  ),

  row(
    hardhatAndAnvil("setCoinbase"),
    [address],
    done((node, coinbase) => node.setNext({ coinbase })),
  ),
  row(
    hardhatAndAnvil("setNextBlockBaseFeePerGas"),
    [number],
    done((node, baseFee) => node.setNext({ baseFee })),
  ),
  row(
    hardhatAndAnvil("setPrevRandao"),
    [word],
    done((node, prevRandao) => node.setNext({ prevRandao })),
  ),
  row(
    "evm_setBlockGasLimit anvil_setBlockGasLimit",
    [number],
    done((node, gasLimit) => node.setNext({ gasLimit })),
  ),

  row("eth_sendUnsignedTransaction", [callArguments], async (node, transaction) =>
    toHex(await node.sendUnsigned(transaction)),
  ),
  row(hardhatAndAnvil("dropTransaction"), [hash], (node, transaction) => node.drop(transaction)),
  row(
    "anvil_dropAllTransactions",
    [],
    done((node) => node.dropAll()),
  ),
  row(hardhatAndAnvil("setLoggingEnabled"), [boolean], () => true),
  row("web3_clientVersion", [], (node) => node.metadata().clientVersion),
  row(hardhatAndAnvil("metadata"), [], (node) => node.metadata()),
  row("anvil_nodeInfo", [], (node) => node.info()),
  row(
    hardhatAndAnvil("reset"),
    [optional(anything)],
    done((node, fork) => {
      // viem sends {"forking":{}} without an address if no fork is wanted.
      const { forking } = (fork ?? {}) as { forking?: { jsonRpcUrl?: unknown } };
      if (forking?.jsonRpcUrl) throw failed("this chain can't fork another one: call reset without parameters");
      return node.reset();
    }),
  ),
];

const byName = new Map(rows.flatMap((entry) => entry.names.map((name) => [name, entry] as const)));

export const developmentMethods = (node: DevelopmentNode): Extension => ({
  methods: [...byName.keys()],
  call: async (name, parameters) => byName.get(name)?.run(node, parameters),
});
