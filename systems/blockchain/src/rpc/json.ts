/**
 * Writes results as JSON. Amounts of coins always have eight decimals, as in Bitcoin Core. JavaScript would write a
 * satoshi as 1e-8, which shell scripts can't calculate with, and some clients read 50 and 50.00000000 as other types.
 */
import { randomUUID } from "node:crypto";

/** An amount of coins. Works like any number; only `jsonText` knows the difference. */
export class CoinAmount extends Number {}

/** Amounts pass through `JSON.stringify` as strings with this prefix. It is random, so no user's text can match. */
const AMOUNT_PREFIX = `${randomUUID()}:`;
const PREFIXED_AMOUNT = new RegExp(`"${AMOUNT_PREFIX}([-\\d.]+)"`, "g");

const prefixAmounts = (_: string, value: unknown): unknown =>
  value instanceof CoinAmount ? AMOUNT_PREFIX + value.toFixed(8) : value;

/** `indent` is the number of spaces for each level. Default: all in one line. */
export const jsonText = (value: unknown, indent?: number): string =>
  JSON.stringify(value, prefixAmounts, indent).replace(PREFIXED_AMOUNT, "$1");

/** For `JSON.parse`: keeps the amounts that JavaScript would write with an exponent. */
export const reviveSmallAmounts = (_: string, value: unknown): unknown =>
  typeof value === "number" && value !== 0 && Math.abs(value) < 1e-6 && Number(value.toFixed(8)) === value
    ? new CoinAmount(value)
    : value;
