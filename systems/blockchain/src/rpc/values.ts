/** Parses the values of JSON-RPC parameters. */
import { RpcError } from "./errors.ts";

const SATOSHIS = 1e8;
const MAX_COINS = 21_000_000;

/** Converts coins, with at most eight decimals, to satoshis. */
export function satoshis(coins: number): number {
  const value = Math.round(coins * SATOSHIS);
  if (coins < 0 || coins > MAX_COINS) throw new RpcError("type", "Amount out of range");
  if (Math.abs(value / SATOSHIS - coins) > 1e-12 * Math.max(1, coins)) throw new RpcError("type", "Invalid amount");
  return value;
}

export const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value);
