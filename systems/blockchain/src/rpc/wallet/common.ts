/** Shared by the wallet's methods: choosing the wallet, converting its errors to Bitcoin Core's codes, and amounts. */
import { addressOfScript, scriptOfAddress } from "../../address/address.ts";
import { AddressError } from "../../address/errors.ts";
import { hashText } from "../../primitives/hash.ts";
import type { RpcCode } from "../../rpc-codes.ts";
import type { Steps } from "../../time-slices.ts";
import type { Wallet } from "../../wallet/api.ts";
import { readWallet } from "../../wallet/reading.ts";
import type { WalletErrorCode } from "../../wallet-error.ts";
import type { RpcContext, RpcMethod } from "../context.ts";
import { RpcError } from "../errors.ts";
import type { Call, ParameterTable, ValuesOf } from "../method.ts";
import { optional, param } from "../method.ts";
import type { MethodName } from "../method-classes.ts";
import { isObject, satoshis } from "../values.ts";
import { methodWithWalletErrors } from "../wallet-errors.ts";

export const ignored = optional(param.json("has no meaning here"));

/** Defines a method that works on the wallet chosen by the call. */
export const walletMethod = <const P extends ParameterTable>(
  name: MethodName,
  help: string,
  parameters: P,
  run: (wallet: Wallet, values: ValuesOf<P>, context: RpcContext, call: Call) => unknown,
  codes?: Partial<Record<WalletErrorCode, RpcCode>>,
): RpcMethod =>
  methodWithWalletErrors(
    name,
    help,
    parameters,
    (context, values, call) => run(walletOf(context, call), values, context, call),
    codes,
  );

/** Defines a method that reads long lists of the wallet, yielding to the event loop in between. */
export const slicedWalletMethod = <const P extends ParameterTable>(
  name: MethodName,
  help: string,
  parameters: P,
  read: (wallet: Wallet, values: ValuesOf<P>, context: RpcContext) => Steps<unknown>,
): RpcMethod =>
  walletMethod(name, help, parameters, (wallet, values, context, { signal }) =>
    readWallet(wallet, signal, () => read(wallet, values, context)),
  );

/** The wallet named in the path, or else the only one that is loaded. */
export function walletOf({ wallets }: RpcContext, call: Pick<Call, "wallet">): Wallet {
  if (call.wallet !== undefined) {
    const named = wallets.get(call.wallet);
    if (!named) throw new RpcError("walletNotFound", "Requested wallet does not exist or is not loaded");
    return named;
  }
  const [only, ...others] = wallets.loaded();
  if (!only)
    throw new RpcError(
      "walletNotFound",
      "No wallet is loaded. Load a wallet using loadwallet or create a new one with createwallet. (Note: A default wallet is no longer automatically created)",
    );
  if (others.length > 0)
    throw new RpcError(
      "walletNotSpecified",
      "Wallet file not specified (must request wallet RPC through /wallet/<filename> uri-path).",
    );
  return only;
}

/** The last block that the wallet has processed. */
export function lastBlock(wallet: Wallet, { chain }: RpcContext) {
  const { height } = wallet.info();
  const hash = chain.at(height)?.hash;
  return { lastprocessedblock: { ...(hash && { hash: hashText(hash) }), height } };
}

/** The script of an address. Throws RpcError `invalidAddressOrKey`. */
export function scriptOfText(
  address: string,
  network: RpcContext["chain"]["network"],
  errorPrefix = "Invalid address",
): Buffer {
  try {
    return scriptOfAddress(address, network);
  } catch (cause) {
    if (!(cause instanceof AddressError)) throw cause;
    throw new RpcError("invalidAddressOrKey", `${errorPrefix}: ${cause.message}`, { cause });
  }
}

/** An address as the wallet writes it, since bech32 may also be in capitals. Throws as `scriptOfText` does. */
export const canonicalAddress = (
  address: string,
  network: RpcContext["chain"]["network"],
  errorPrefix?: string,
): string => addressOfScript(scriptOfText(address, network, errorPrefix), network) ?? address;

/** Reads payments: `{address: coins}` or a list of such objects. Does not support data outputs. */
export function paymentsOf(outputs: unknown): { readonly address: string; readonly amount: number }[] {
  const all = Array.isArray(outputs) ? outputs : [outputs];
  const pairs = all.flatMap((one) => {
    if (!isObject(one)) throw new RpcError("type", "outputs must be an object or an array of objects");
    return Object.entries(one);
  });
  const known = new Set<string>();
  const [duplicate] = pairs.find(([address], at) => known.add(address).size === at) ?? [];
  if (duplicate !== undefined)
    throw new RpcError("invalidParameter", `Invalid parameter, duplicated address: ${duplicate}`);
  return pairs.map(([address, amount]) => ({ address, amount: satoshis(param.amount("").read(amount, "Amount")) }));
}
