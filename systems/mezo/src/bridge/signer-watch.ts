/**
 * Compares the signers of the bridge contract on Ethereum with the validator set, proposes changes of signers
 * (handovers), and decides whether a validator may leave. Any node whose account is a signer signs, but only validators
 * are sure to keep running. So a quorum of the signers must stay validators until the contract has others.
 */
import type { PayoutContract, SignerHandover } from "./attestation.ts";
import { type PayoutsReport, type Signers, thresholdOf } from "./payout-report.ts";

/** The validator set after the newest block. Accounts are in lower-case hex and rising order. */
export interface ValidatorSetView {
  /** The chain's EVM chain id. */
  readonly chainId: bigint;
  /** The block's time, in seconds since 1970. */
  readonly time: bigint;
  readonly validators: readonly string[];
  /** Those with the bridge privilege. */
  readonly privileged: readonly string[];
}

/** Validators see a change at different moments, and must sign the same time. So it is rounded to this many seconds. */
const HANDOVER_PERIOD_SECONDS = 10n;
const LOCKDOWN_ADVICE = "If it must leave anyway, the pool's owner first stops withdrawals with setBridgeLockdown.";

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
  #canChangeSigners = false;
  #active: readonly string[] = [];
  #silent: readonly string[] = [];
  /** Handovers that this node has proposed, and that the contract could still accept. */
  readonly #proposed = new Map<string, Signers>();

  /** Undefined until the sidecar has reported them. */
  get signers(): Signers | undefined {
    return this.#latest;
  }

  /** The signers, if no handover waits for finality. */
  get stable(): (Signers & { readonly isFixed: boolean }) | undefined {
    const final = this.#final;
    return final && final.asOf === this.#latest?.asOf ? { ...final, isFixed: !this.#canChangeSigners } : undefined;
  }

  update(
    payoutContract: PayoutContract,
    { signers, finalSigners, active = [], silent = [] }: Partial<PayoutsReport>,
  ): void {
    [this.#active, this.#silent] = [active, silent];
    this.#canChangeSigners = payoutContract.mezoChainId !== undefined;
    this.#latest = signers ?? this.#latest;
    this.#final = finalSigners ?? this.#final;
    for (const [name, { asOf }] of this.#proposed) if (asOf <= (this.#final?.asOf ?? 0n)) this.#proposed.delete(name);
  }

  /** Forgets which signers are active, because the sidecar no longer reports it. */
  forgetLiveness(): void {
    [this.#active, this.#silent] = [[], []];
  }

  /** Returns the handover to sign, if the contract's signers differ from the validators with the bridge privilege. */
  propose({ privileged, time }: ValidatorSetView): SignerHandover | undefined {
    const [latest, name, asOf] = [this.#latest, privileged.join(), time - (time % HANDOVER_PERIOD_SECONDS)];
    if (!this.#canChangeSigners || !latest || name === "" || name === latest.accounts.join() || asOf <= latest.asOf)
      return undefined;
    this.#proposed.set(name, signersOf(privileged, asOf));
    return { accounts: privileged, asOf };
  }

  /** Returns why the validators can't pay withdrawals, or undefined. */
  problem({ validators }: ValidatorSetView): string | undefined {
    const latest = this.#latest;
    if (!latest || countIn(latest, [...validators, ...this.#active]) >= latest.threshold) return undefined;
    return `The bridge's contract needs ${latest.threshold} signatures, and only ${countIn(latest, validators)} of its signers are validators. Withdrawals wait until former validators run a node with their keys again.`;
  }

  /** Returns why `operator` may not leave the validator set now, or undefined. */
  leaveRefusal(operator: string, validatorSet: ValidatorSetView): string | undefined {
    const latest = this.#latest;
    if (!latest)
      return `this node's Ethereum sidecar has not told who must sign withdrawals. Try again when it has. ${LOCKDOWN_ADVICE}`;
    const notActive = latest.accounts.filter((account) => !this.#active.includes(account));
    // If the signers are fixed and already too few, a refusal gains nothing.
    if (
      !this.#canChangeSigners &&
      this.problem(validatorSet) &&
      notActive.every((account) => this.#silent.includes(account))
    )
      return undefined;
    // Count only signers known to be active, even if the leaver is silent: it may be the one that comes back.
    const absent = notActive.filter((account) => account !== operator);
    const staying = validatorSet.validators.filter(
      (validator) => validator !== operator && !absent.includes(validator),
    );
    const futureSignerSets = this.#canChangeSigners
      ? [...this.#proposed.values(), signersOf(validatorSet.privileged)]
      : [];
    const setWithoutQuorum = [latest, this.#final ?? latest, ...futureSignerSets].find(
      (signers) => signers.accounts.includes(operator) && countIn(signers, staying) < signers.threshold,
    );
    if (!setWithoutQuorum) return undefined;
    return `withdrawals could not be paid any more: the bridge's contract needs ${setWithoutQuorum.threshold} signatures, and only ${countIn(setWithoutQuorum, staying)} of its signers would be validators that sign. ${this.#advice(operator, validatorSet, absent)}`;
  }

  #advice(operator: string, { validators, privileged }: ValidatorSetView, absent: readonly string[]): string {
    const absentValidators = absent.filter((account) => validators.includes(account));
    if (absentValidators.length > 0)
      return `Not heard from: ${absentValidators.join(", ")}. Their nodes and the sidecar must run. ${LOCKDOWN_ADVICE}`;
    if (!this.#canChangeSigners)
      return `This contract is of the first version, whose signers never change. ${LOCKDOWN_ADVICE}`;
    return this.#final?.accounts.join() === privileged.join()
      ? `First run mezod poa remove-bridge ${operator}, and keep its node running until that is final on Ethereum.`
      : "Try again when the contract has followed the pool's last change, and that is final on Ethereum.";
  }
}
