/** A development chain sends transactions for accounts whose keys it lacks. */
import { toHex } from "../bytes/hex.ts";
import type { Address } from "../types.ts";
import type { Transaction } from "./transaction.ts";

/** Contains the sender, so that the same transaction from two accounts has two hashes. */
export const fakeSignature = (sender: Address) => ({ r: BigInt(toHex(sender)) || 1n, s: 1n, yParity: 0 });

export const impersonates = ({ signature }: Transaction, sender: Address): boolean =>
  signature.s === 1n && signature.r === fakeSignature(sender).r;
