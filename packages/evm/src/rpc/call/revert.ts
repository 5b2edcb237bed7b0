/** Turns a reverted call into JSON-RPC's error, with Solidity's revert reason decoded. */
import { toHex } from "../../bytes/hex.ts";
import { toInteger } from "../../bytes/integers.ts";
import type { TransactionResult } from "../../types.ts";
import { codes, failed, RpcError } from "../errors.ts";

export const REVERTED = "execution reverted";

/** The codes of Solidity's `Panic(uint256)`. The texts are geth's. */
const panics: Readonly<Record<string, string>> = {
  "0": "generic panic",
  "1": "assert(false)",
  "17": "arithmetic underflow or overflow",
  "18": "division or modulo by zero",
  "33": "enum overflow",
  "34": "invalid encoded storage byte array accessed",
  "49": "out-of-bounds array access; popping on an empty array",
  "50": "out-of-bounds access of an array or bytesN",
  "65": "out of memory",
  "81": "uninitialized function",
};

/**
 * Decodes the reason that a contract gave with Solidity's `Error(string)` or `Panic(uint256)`. Returns undefined if the
 * output is neither.
 */
export function revertReason(output: Uint8Array): string | undefined {
  const selector = toHex(output.subarray(0, 4));
  const body = output.subarray(4);
  if (selector === "0x4e487b71" && body.length >= 32) {
    const panic = toInteger(body.subarray(0, 32));
    return panics[panic.toString()] ?? `unknown panic code: 0x${panic.toString(16)}`;
  }
  if (selector !== "0x08c379a0" || body.length < 64) return undefined;
  const start = toInteger(body.subarray(0, 32));
  if (start + 32n > body.length) return undefined;
  const length = toInteger(body.subarray(Number(start), Number(start) + 32));
  const end = start + 32n + length;
  // Don't require padding, because the contracts of Ethereum's test suites have none.
  return end > body.length ? undefined : Buffer.from(body.subarray(Number(start) + 32, Number(end))).toString("utf8");
}

export function revertError(output: Uint8Array): RpcError {
  const reason = revertReason(output);
  return new RpcError(codes.reverted, reason === undefined ? REVERTED : `${REVERTED}: ${reason}`, toHex(output));
}

/** Returns the output of a successful call. Otherwise throws the error with which `eth_call` answers. */
export function outputOf({ error, output }: TransactionResult): Uint8Array {
  if (error === undefined) return output;
  throw error === REVERTED ? revertError(output) : failed(error);
}
