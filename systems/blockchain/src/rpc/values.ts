/** Parses the values of JSON-RPC parameters. */

import { scriptOfAddress } from "../address/address.ts";
import { AddressError } from "../address/errors.ts";
import type { AddressPrefixes } from "../address/prefixes.ts";
import { COIN } from "../consensus/limits.ts";
import { RpcError } from "./errors.ts";

const MAX_COINS = 21_000_000;

/** Converts coins, with at most eight decimals, to satoshis. */
export function satoshis(coins: number): number {
  const value = Math.round(coins * COIN);
  if (coins < 0 || coins > MAX_COINS) throw new RpcError("type", "Amount out of range");
  if (Math.abs(value / COIN - coins) > 1e-12 * Math.max(1, coins)) throw new RpcError("type", "Invalid amount");
  return value;
}

export const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** The script of an address. Throws RpcError `invalidAddressOrKey` with `message`. */
export function addressScript(address: string, prefixes: AddressPrefixes, message: string): Buffer {
  try {
    return scriptOfAddress(address, prefixes);
  } catch (cause) {
    if (!(cause instanceof AddressError)) throw cause;
    throw new RpcError("invalidAddressOrKey", message, { cause });
  }
}
