/** Maps the wallet's errors to Bitcoin Core's JSON-RPC error codes. */

import type { RpcCode } from "../rpc-codes.ts";
import { WalletError, type WalletErrorCode } from "../wallet-error.ts";
import { type RpcContext, type RpcMethod, rpc } from "./context.ts";
import { RpcError } from "./errors.ts";
import type { Call, ParameterTable, ValuesOf } from "./method.ts";
import type { MethodName } from "./method-classes.ts";

const CATEGORY = "Wallet";

const CODES: Readonly<Record<WalletErrorCode, RpcCode>> = {
  "bad-address": "invalidAddressOrKey",
  "bad-amount": "type",
  "bad-argument": "invalidParameter",
  "bad-mnemonic": "invalidAddressOrKey",
  "bad-passphrase": "walletPassphraseIncorrect",
  "bad-psbt": "deserialization",
  "bad-file": "walletError",
  "bad-fee": "invalidParameter",
  "fee-changed": "walletError",
  exists: "walletError",
  insufficient: "walletInsufficientFunds",
  unfundable: "walletError",
  "no-addresses": "walletKeypoolRanOut",
  "not-importable": "walletError",
  "not-bumpable": "walletError",
  "not-abandonable": "invalidAddressOrKey",
  locked: "walletUnlockNeeded",
  "no-private-keys": "walletError",
  "not-encrypted": "walletWrongEncryptionState",
  "already-encrypted": "walletWrongEncryptionState",
  "not-found": "invalidAddressOrKey",
  rejected: "verifyRejected",
  scanning: "walletError",
  pruned: "misc",
  aborted: "misc",
  closed: "misc",
};

/**
 * Defines a method that converts wallet errors to Bitcoin Core's codes. `codes` lists the exceptions for this method.
 */
export function methodWithWalletErrors<const P extends ParameterTable>(
  name: MethodName,
  help: string,
  parameters: P,
  run: (context: RpcContext, values: ValuesOf<P>, call: Call) => unknown,
  codes: Partial<Record<WalletErrorCode, RpcCode>> = {},
): RpcMethod {
  return rpc(name, CATEGORY, help, parameters, async (context, values, call) => {
    try {
      return await run(context, values, call);
    } catch (error) {
      throw rpcErrorOf(error, codes);
    }
  });
}

/** Gives an error of the wallet Bitcoin Core's code, and returns others as they are. */
export const rpcErrorOf = (error: unknown, codes: Partial<Record<WalletErrorCode, RpcCode>> = {}): unknown =>
  error instanceof WalletError
    ? new RpcError(codes[error.code] ?? CODES[error.code], error.message, { cause: error })
    : error;
