/** The JSON form of numbers. */

import { COIN } from "../../consensus/limits.ts";
import { targetOf } from "../../consensus/target.ts";
import { CoinAmount } from "../json.ts";

/** Converts satoshis to coins. */
export const coins = (satoshis: number): CoinAmount => new CoinAmount(satoshis / COIN);

export const bitsText = (bits: number): string => bits.toString(16).padStart(8, "0");

export const workText = (work: bigint): string => work.toString(16).padStart(64, "0");

/** The 256-bit target for compact bits, in hexadecimal. */
export const targetText = (bits: number): string => (targetOf(bits) ?? 0n).toString(16).padStart(64, "0");

export const versionText = (version: number): string => (version >>> 0).toString(16).padStart(8, "0");
