/**
 * Spends the number of a stuck withdrawal in the contract, so that the operator can safely pay it by hand. Signatures
 * can't be taken back, but the contract pays each number once. So validators sign a payout of nothing under the same
 * number: at most one of the two is ever made, and a final block tells which. This works with every deployed contract.
 *
 * The pool's owner asks for it on the chain. Validators comply only while the withdrawal is stuck, so the owner can't
 * stop one that the contract would pay.
 */
import { fromHex, keccak256 } from "@coracle/evm";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";
import { fingerprintOf } from "./attestation.ts";

/** Tokens refuse the zero address, even for an amount of 0. */
const NOBODY = fromHex("0x000000000000000000000000000000000000dead");
/** What the contract records for a cancelled withdrawal. */
export const cancellationFingerprint = (): bigint => fingerprintOf(keccak256(NOBODY), 0n);
/** Each is signed anew in every round, until its number is spent. */
const MAX_AT_ONCE = 10;

export class Cancellations {
  readonly #spent = new Set<bigint>();

  /** Returns the empty payouts to sign now. */
  due(cancelled: readonly Withdrawal[], isStuck: (withdrawal: Withdrawal) => boolean): readonly Withdrawal[] {
    return cancelled
      .filter((withdrawal) => !this.#spent.has(withdrawal.sequence) && isStuck(withdrawal))
      .slice(0, MAX_AT_ONCE)
      .map(({ sequence }) => ({ sequence, recipient: NOBODY, amount: 0n }));
  }

  markSpent(sequence: bigint): void {
    this.#spent.add(sequence);
  }
}
