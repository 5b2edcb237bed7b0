import { blobBaseFee } from "../../src/block/fees.ts";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { toWord } from "../../src/bytes/integers.ts";
import { keccak256 } from "../../src/crypto/keccak.ts";
import { EvmError } from "../../src/errors.ts";
import { InvalidTransaction } from "../../src/execute/errors.ts";
import type { Machine } from "../../src/execute/machine.ts";
import type { ChainRules } from "../../src/forks/rules.ts";
import { encodeRlp } from "../../src/rlp/encode.ts";
import { checkTransaction } from "../../src/transaction/check.ts";
import { decodeTransaction, signTransaction } from "../../src/transaction/codec.ts";
import type { BlockContext, Log, StateReader } from "../../src/types.ts";
import { scheduleOf } from "../forks/networks.ts";
import { type AccountText, MemoryState } from "./memory-state.ts";

interface Post {
  readonly hash: string;
  readonly logs: string;
  /** The signed transaction. Older suites only have its parts. */
  readonly txbytes?: string;
  readonly indexes: Readonly<Record<"data" | "gas" | "value", number>>;
  readonly expectException?: string;
}

/** One entry of a file of `GeneralStateTests`. */
export interface StateCase {
  readonly env: Readonly<Record<string, string>>;
  readonly pre: Readonly<Record<string, AccountText>>;
  readonly post: Readonly<Record<string, readonly Post[]>>;
  readonly transaction: Readonly<Record<"nonce" | "gasPrice" | "to" | "secretKey", string>> &
    Readonly<Record<"data" | "gasLimit" | "value", readonly string[]>>;
}

function blockOf(env: StateCase["env"], { isMerge, isLondon, blobs }: ChainRules): BlockContext {
  return {
    chainId: 1n,
    number: BigInt(env["currentNumber"]!),
    timestamp: BigInt(env["currentTimestamp"]!),
    coinbase: fromHex(env["currentCoinbase"]!),
    gasLimit: BigInt(env["currentGasLimit"]!),
    difficulty: isMerge ? 0n : BigInt(env["currentDifficulty"]!),
    prevRandao: toWord(BigInt(env["currentRandom"] ?? 0)),
    baseFee: isLondon ? BigInt(env["currentBaseFee"] ?? 0) : 0n,
    blobBaseFee: blobBaseFee(BigInt(env["currentExcessBlobGas"] ?? 0), blobs),
    blockHash: (number) => keccak256(Buffer.from(`${number}`)),
  };
}

const logsHash = (logs: readonly Log[]) =>
  toHex(keccak256(encodeRlp(logs.map(({ address, topics, data }) => [address, topics, data]))));

/**
 * Runs a case. The result has the same fields as the case's `post`, and `reason` says why the transaction was refused.
 */
export function runStateCase(
  machine: Machine,
  test: StateCase,
  post: Post,
  fork = "Cancun",
  state: Pick<MemoryState, "apply" | "root" | "touch"> & StateReader = new MemoryState(test.pre),
) {
  const { currentNumber, currentTimestamp } = test.env;
  const rules = scheduleOf(fork)!.rules(BigInt(currentNumber!), BigInt(currentTimestamp!));
  machine.begin(blockOf(test.env, rules), rules, state);
  const result = tryTransact(machine, post.txbytes ?? signed(test, post), rules);
  state.apply(machine.changes());
  // The suites' blocks have a reward of 0. Before Spurious Dragon, even that created an account for its receiver.
  if (!rules.isSpuriousDragon) state.touch(test.env["currentCoinbase"]!.toLowerCase());
  const logs = logsHash("logs" in result ? result.logs : []);
  return { hash: toHex(state.root()), logs, result, state };
}

function signed({ transaction }: StateCase, { indexes }: Post): string {
  const { nonce, gasPrice, to, secretKey, data, gasLimit, value } = transaction;
  const price = BigInt(gasPrice);
  const fields = {
    type: 0,
    chainId: undefined,
    nonce: BigInt(nonce),
    maxFeePerGas: price,
    maxPriorityFeePerGas: price,
    gasLimit: BigInt(gasLimit[indexes.gas]!),
    to: to === "" ? undefined : fromHex(to),
    value: BigInt(value[indexes.value]!),
    data: fromHex(data[indexes.data]!),
  } as const;
  return toHex(signTransaction(fields, fromHex(secretKey)).encoded);
}

function tryTransact(machine: Machine, encoded: string, rules: ChainRules) {
  try {
    const transaction = decodeTransaction(fromHex(encoded));
    checkTransaction(transaction, rules);
    return machine.transact(transaction);
  } catch (error) {
    if (!(error instanceof InvalidTransaction || error instanceof EvmError)) throw error;
    return { reason: error.message };
  }
}
