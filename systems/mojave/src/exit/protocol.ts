/** The calls that anybody may make to a signer, without its token. Each answers with a value or a `Refusal`. */
import type { SignAnswer } from "../custody/protocol.ts";

export interface Refusal {
  readonly refusal: string;
}

/** The rollup as a signer sees it. Honest signers that have read the same blocks give the same answer. */
export interface ExitInfo {
  readonly chainId: string;
  /** The rollup's first account. */
  readonly first: string;
  /** The number of the last takeover; 0 if there is none. */
  readonly takeovers: number;
  /** The vault that holds the coins now, in the form of `CUSTODY`. */
  readonly vault: string;
}

export interface ExitPlan {
  readonly kind: "payout" | "merge";
  readonly numbers: readonly number[];
  readonly feeRate: number;
  /** The transaction without signatures, and what is signed for each of its inputs. In hex. */
  readonly unsigned: string;
  readonly hashes: readonly string[];
}

export const AT_HIGHEST_RATE = "highest";

/** The arguments come from strangers, so the signer checks their types. */
export interface ExitService {
  info(): Promise<ExitInfo | Refusal>;
  /**
   * The next transaction for the withdrawals that are due, at the rate that the signer's node asks. With `AT_HIGHEST_RATE`,
   * at the highest that it signs and a withdrawal can afford. Signers up to release 0.3.0 ignore the argument.
   */
  planPayout(pricing?: unknown): Promise<ExitPlan | Refusal>;
  signPayout(feeRate: unknown, txid: unknown): Promise<SignAnswer>;
  /** The encoded terms and the new key's signature, in hex. */
  signTakeover(terms: unknown, consent: unknown): Promise<SignAnswer>;
}

export const EXIT_METHODS = {
  info: "moj_getExitInfo",
  planPayout: "moj_planPayout",
  signPayout: "moj_signPayout",
  signTakeover: "moj_signTakeover",
} as const satisfies Record<keyof ExitService, string>;
