/** Collects the signatures that authorize a handover: a change of the signers of the bridge's contract on Ethereum. */
import type { Bytes } from "@coracle/evm";
import type { SignerHandover } from "./attestation.ts";
import type { Signed } from "./payout-chain.ts";
import { type Signers, thresholdOf } from "./payout-report.ts";

interface Proposal extends SignerHandover {
  readonly signatures: Map<string, Bytes>;
  readonly madeAt: number;
}

/** Validators sign a new proposal every ten seconds while a handover is due. */
const MAX_AGE_MS = 120_000;
const MAX_PROPOSALS = 256;

export class SignerHandovers {
  readonly #proposals = new Map<string, Proposal>();
  /** Since when there has continuously been a proposal. */
  #dueSince = 0;

  /**
   * Adds a signature of a current or proposed signer. Anybody can propose itself as a signer, so half of
   * `MAX_PROPOSALS` is reserved for proposals that a current signer starts.
   */
  add(
    { accounts, asOf, signature }: SignerHandover & { signature: Bytes },
    signer: string,
    signers: Signers,
    now: number,
  ) {
    const name = `${asOf} ${accounts}`;
    const isSigner = signers.accounts.includes(signer);
    if (!isSigner && !accounts.includes(signer)) return;
    if (this.#proposals.size === 0) this.#dueSince = now;
    if (!this.#proposals.has(name) && this.#proposals.size < (isSigner ? MAX_PROPOSALS : MAX_PROPOSALS / 2))
      this.#proposals.set(name, { accounts, asOf, signatures: new Map(), madeAt: now });
    this.#proposals.get(name)?.signatures.set(signer, signature);
  }

  /** Drops the proposals that are expired, superseded or already in effect. */
  prune(signers: Signers, now: number): void {
    for (const [name, { accounts, asOf, madeAt }] of this.#proposals)
      if (asOf <= signers.asOf || accounts.join() === signers.accounts.join() || now - madeAt > MAX_AGE_MS)
        this.#proposals.delete(name);
  }

  /** Returns the newest proposal that has a quorum of both the current and the proposed signers. */
  ready(signers: Signers): Signed<SignerHandover> | undefined {
    const [newest] = [...this.#proposals.values()]
      .filter(({ accounts, signatures }) =>
        [signers.accounts, accounts].every(
          (group) => group.filter((account) => signatures.has(account)).length >= thresholdOf(group.length),
        ),
      )
      .sort((a, b) => Number(b.asOf - a.asOf));
    if (!newest) return undefined;
    const signatures = [...newest.signatures].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, signature]) => signature);
    return { accounts: newest.accounts, asOf: newest.asOf, signatures };
  }

  /** Whether proposals have lacked a quorum for longer than `MAX_AGE_MS`. */
  isStalled(signers: Signers, now: number): boolean {
    return this.#proposals.size > 0 && now - this.#dueSince > MAX_AGE_MS && !this.ready(signers);
  }
}
