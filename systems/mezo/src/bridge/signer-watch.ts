/**
 * Compares the contract's signers with the validator pool. A node signs as long as the contract knows its account, but
 * only validators are sure to keep running. So enough of the signers must stay validators, until the contract has others.
 */
import type { Handover, Payer } from "./attestation.ts";
import { type PayoutsReport, type Signers, thresholdOf } from "./payout-report.ts";

/** The validator pool after the newest block. Accounts are in lower-case hex and rising order. */
export interface PoolView {
  /** The chain's EVM chain id. */
  readonly chainId: bigint;
  /** The block's time, in seconds since 1970. */
  readonly time: bigint;
  readonly validators: readonly string[];
  /** Those with the bridge privilege. */
  readonly privileged: readonly string[];
}

/** Validators see a change at different moments, and must sign the same time. So it is rounded to this many seconds. */
const PERIOD = 10n;

const signersOf = (accounts: readonly string[], asOf = 0n): Signers => ({
  accounts,
  asOf,
  threshold: thresholdOf(accounts.length),
});
const countIn = ({ accounts }: Signers, validators: readonly string[]): number =>
  accounts.filter((account) => validators.includes(account)).length;

export class SignerWatch {
  #latest: Signers | undefined;
  #final: Signers | undefined;
  #canFollow = false;
  /** The handovers that were due, and that the contract could still accept. */
  readonly #proposed = new Map<string, Signers>();

  /** Undefined until the sidecar has told them. */
  get signers(): Signers | undefined {
    return this.#latest;
  }

  note(payer: Payer, { signers, finalSigners }: Pick<PayoutsReport, "signers" | "finalSigners">): void {
    this.#canFollow = payer.mezoChainId !== undefined;
    this.#latest = signers ?? this.#latest;
    this.#final = finalSigners ?? this.#final;
    for (const [name, { asOf }] of this.#proposed) if (asOf <= (this.#final?.asOf ?? 0n)) this.#proposed.delete(name);
  }

  /** Returns the handover to sign, if the contract's signers are not those with the privilege. */
  propose({ privileged, time }: PoolView): Handover | undefined {
    const [latest, name, asOf] = [this.#latest, privileged.join(), time - (time % PERIOD)];
    if (!this.#canFollow || !latest || name === "" || name === latest.accounts.join() || asOf <= latest.asOf)
      return undefined;
    this.#proposed.set(name, signersOf(privileged, asOf));
    return { accounts: privileged, asOf };
  }

  /** Returns why the validators can't pay withdrawals, or undefined. */
  problem({ validators }: PoolView): string | undefined {
    const latest = this.#latest;
    if (!latest || countIn(latest, validators) >= latest.threshold) return undefined;
    return `The bridge's contract needs ${latest.threshold} signatures, and only ${countIn(latest, validators)} of its signers are validators. Withdrawals wait until former validators run a node with their keys again.`;
  }

  /**
   * Returns why `operator` may not leave the pool now, or undefined. `founders` stand in for the contract's signers
   * until the sidecar has told them.
   */
  leaveRefusal(operator: string, pool: PoolView, founders: readonly string[]): string | undefined {
    const staying = pool.validators.filter((validator) => validator !== operator);
    const coming = this.#canFollow ? [...this.#proposed.values(), signersOf(pool.privileged)] : [];
    const broken = [this.#latest ?? signersOf(founders), ...(this.#final ? [this.#final] : []), ...coming].find(
      (signers) =>
        countIn(signers, pool.validators) >= signers.threshold && countIn(signers, staying) < signers.threshold,
    );
    if (!broken) return undefined;
    return `withdrawals could not be paid any more: the bridge's contract needs ${broken.threshold} signatures, and only ${countIn(broken, staying)} of its signers would be validators. ${this.#advice(operator, pool)}`;
  }

  #advice(operator: string, { privileged }: PoolView): string {
    if (!this.#latest) return "This node's Ethereum sidecar has not told who they are now; try again when it has.";
    if (!this.#canFollow) return "This contract is of the first version, whose signers never change.";
    return this.#final?.accounts.join() === privileged.join()
      ? `First run mezod poa remove-bridge ${operator}, and keep its node running until that is final on Ethereum.`
      : "Try again when the contract has followed the pool's last change, and that is final on Ethereum.";
  }
}
