/**
 * Encodes a forced transaction: one that a user posts on Bitcoin so that the sequencers can't censor it. Like a
 * commitment, it is in an envelope (`bitcoin/envelope.ts`) that a transaction's first input reveals.
 *
 * The data is a signed transaction of the rollup. Its own signature says who sends it and its chain id for
 * which rollup, so it does not matter who has paid for the script.
 *
 * OP_RETURN would be simpler, but Bitcoin Core before version 30 relays only 80 bytes in one.
 */
import { type Bytes, decodeTransaction, EvmError, type Transaction } from "@coracle/evm";
import { decodeEnvelope, encodeEnvelope } from "../bitcoin/envelope.ts";

export const FORCED_PROTOCOL_ID: Bytes = Buffer.from("mojave forced");
/**
 * @limit mojave: the size of a forced transaction | `mojave-node force` refuses the transaction, and the rollup ignores
 * it
 */
const MAX_FORCED_BYTES = 16_384;
/**
 * A forced transaction needs no tip, so its gas is nearly free. This bounds what it takes from one block.
 * @limit mojave: the gas of a forced transaction | `mojave-node force` refuses the transaction, and the rollup ignores
 * it
 */
const MAX_FORCED_GAS = 5_000_000n;
/**
 * The lowest `maxFeePerGas`, in wei. Blocks stay empty while the base fee is above that of the next forced transaction.
 * Keeping it above this one burns 650 coins a day, so nobody can empty the blocks of a rollup in ordinary use.
 * @limit mojave: minimum `maxFeePerGas` of a forced transaction, in wei | `mojave-node force` refuses the transaction,
 * and the rollup ignores it
 */
const MIN_FORCED_FEE_CAP = 100_000_000n;

const MAX_SCRIPT_BYTES = 2 * MAX_FORCED_BYTES;

export const forcedScript = (raw: Bytes, key: Bytes): Bytes => encodeEnvelope(key, FORCED_PROTOCOL_ID, raw);

/** The bytes that an input reveals in such a script. Undefined if it reveals none, whatever it contains. */
export function forcedIn(witness: readonly Bytes[]): Bytes | undefined {
  const script = witness.length === 3 ? witness[1] : undefined;
  if (!script || script.length > MAX_SCRIPT_BYTES) return undefined;
  const envelope = decodeEnvelope(script, FORCED_PROTOCOL_ID);
  return envelope && Uint8Array.from(envelope.data);
}

const RULES: readonly (readonly [reason: string, holds: (transaction: Transaction, chainId: bigint) => boolean])[] = [
  ["is not signed for this rollup's chain id", (transaction, chainId) => transaction.chainId === chainId],
  ["has blobs", ({ type }) => type !== 3],
  [`has a gas limit above ${MAX_FORCED_GAS}`, ({ gasLimit }) => gasLimit <= MAX_FORCED_GAS],
  [`has a maxFeePerGas below ${MIN_FORCED_FEE_CAP} wei`, ({ maxFeePerGas }) => maxFeePerGas >= MIN_FORCED_FEE_CAP],
];

/** Why these bytes don't count as a forced transaction, whatever the rollup's state is. Undefined if they do. */
export function whyIgnored(raw: Bytes, chainId: bigint): string | undefined {
  if (raw.length > MAX_FORCED_BYTES) return `has more than ${MAX_FORCED_BYTES} bytes`;
  try {
    const transaction = decodeTransaction(raw);
    return RULES.find(([, holds]) => !holds(transaction, chainId))?.[0];
  } catch (error) {
    if (error instanceof EvmError) return `can't be read: ${error.message}`;
    throw error;
  }
}
