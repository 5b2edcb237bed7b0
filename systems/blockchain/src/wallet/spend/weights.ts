/** Calculates what inputs and outputs weigh before anything is signed, and so what they cost (BIP 141). */
import { compactSizeLength } from "../../primitives/bytes.ts";
import type { TxOutput } from "../../primitives/transaction.ts";
import { isUnspendable, witnessProgram } from "../../script/programs.ts";
import type { AddressType } from "../types.ts";

/** Outpoint, empty scriptSig and sequence, at four units per byte. */
export const INPUT_BASE = 41 * 4;
/** A signature of at most 71 bytes (low R and S) and a compressed public key, each with its length. */
const KEY_AND_SIGNATURE = 1 + 71 + 1 + 33;
/** The witness of a taproot key path: a count and a signature of 64 bytes. */
const TAPROOT_WITNESS = 1 + 1 + 64;
/** The script of P2WPKH, which an input of P2SH-P2WPKH pushes. */
const WRAPPED_SCRIPT = 1 + 22;

/** What an input weighs that spends an output for a single key. */
export const keyInputWeight: Readonly<Record<AddressType, number>> = {
  legacy: INPUT_BASE + KEY_AND_SIGNATURE * 4,
  "p2sh-segwit": INPUT_BASE + WRAPPED_SCRIPT * 4 + 1 + KEY_AND_SIGNATURE,
  bech32: INPUT_BASE + 1 + KEY_AND_SIGNATURE,
  bech32m: INPUT_BASE + TAPROOT_WITNESS,
};

export const outputWeight = (script: Buffer): number => (8 + compactSizeLength(script.length) + script.length) * 4;

/** The weight of a transaction without its inputs and outputs: version, lock time, counts, marker and flag. */
export const baseWeight = (inputs: number, outputs: number): number =>
  (8 + compactSizeLength(inputs) + compactSizeLength(outputs)) * 4 + 2;

export function transactionWeight(
  coins: readonly { readonly weight: number; readonly isLegacy?: boolean | undefined }[],
  scripts: readonly Buffer[],
): number {
  const legacy = coins.filter(({ isLegacy }) => isLegacy).length;
  // With a witness anywhere, each other input has an empty one. Without any, there is neither marker nor flag.
  const extra = legacy === coins.length ? -2 : legacy;
  return (
    baseWeight(coins.length, scripts.length) +
    extra +
    coins.reduce((sum, { weight }) => sum + weight, 0) +
    scripts.reduce((sum, script) => sum + outputWeight(script), 0)
  );
}

export const virtualSize = (weight: number): number => Math.ceil(weight / 4);

/** The fee in satoshis for a weight, at a rate in satoshis per virtual byte. */
export const feeOf = (weight: number, feeRate: number): number => Math.ceil(virtualSize(weight) * feeRate);

/** The heaviest transaction that nodes relay. */
export const MAX_STANDARD_WEIGHT = 400_000;

/**
 * Bitcoin Core's fee rate for dust: nodes do not relay an output that is worth less than spending it costs at 3
 * satoshis per byte.
 */
const DUST_FEE_RATE = 3;

/** The lowest value at which nodes relay this output. */
export function dustLimit({ script }: Pick<TxOutput, "script">): number {
  if (isUnspendable(script)) return 0;
  // The signature of a witness input costs only a quarter.
  const witness = witnessProgram(script) ? Math.floor(107 / 4) : 107;
  // The output (amount and script), plus the input that spends it: outpoint (32 + 4), script length, signature and key,
  // and sequence.
  return (8 + compactSizeLength(script.length) + script.length + 32 + 4 + 1 + witness + 4) * DUST_FEE_RATE;
}
