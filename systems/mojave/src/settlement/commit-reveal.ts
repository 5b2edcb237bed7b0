/**
 * The two Bitcoin transactions of a Taproot commit and reveal. They are stored before they are broadcast, so that the
 * next leader sends the same ones.
 */
import { type Bytes, decodeRlp, EMPTY, encodeRlp, type Rlp, toInteger } from "@coracle/evm";
import { readTransaction } from "../bitcoin/block.ts";
import type { SignedTransaction } from "./sign.ts";

export interface CommitRevealPair {
  /**
   * Undefined if the commit was found on Bitcoin. The reveal may spend a different version of the commit than the one
   * that was recorded.
   */
  readonly commit: SignedTransaction | undefined;
  readonly reveal: SignedTransaction;
}

const fieldsOf = ({ raw, fee, size }: SignedTransaction): readonly [Bytes, bigint, number] => [raw, fee, size];

export const encodePair = ({ commit, reveal }: CommitRevealPair): Bytes =>
  encodeRlp([commit ? fieldsOf(commit) : [], fieldsOf(reveal)]);

export function decodePair(bytes: Bytes): CommitRevealPair {
  const [commit, reveal] = decodeRlp(bytes) as readonly Rlp[] as readonly [readonly Bytes[], readonly Bytes[]];
  return { commit: commit.length > 0 ? signedOf(commit) : undefined, reveal: signedOf(reveal) };
}

function signedOf([raw = EMPTY, fee = EMPTY, size = EMPTY]: readonly Bytes[]): SignedTransaction {
  const { id, inputs, outputs } = readTransaction(raw);
  const outpoints = inputs.map(({ txid, index }) => ({ txid, index }));
  const value = outputs[0]?.value ?? 0n;
  return { raw, id, inputs: outpoints, value, fee: toInteger(fee), size: Number(toInteger(size)) };
}

/** The script that the reveal publishes. */
export const scriptIn = ({ reveal }: CommitRevealPair): Bytes =>
  readTransaction(reveal.raw).inputs[0]?.witness.at(-2) ?? EMPTY;
