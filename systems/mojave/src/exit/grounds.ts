/**
 * Decides whether a signer signs a takeover (`settlement/takeover.ts`). Pure. Two things must hold: its operator has
 * chosen the account, and the sequencers have failed for a day. Without the first, any stranger could take a stalled
 * rollup and stall it again. Without the second, a leftover setting could depose sequencers that work.
 *
 * Blocks under a rule that this release lacks are no progress either, or scheduling a made-up rule would close the exit.
 * An unpaid withdrawal is a failure too. Sequencers can keep claims from working while they make progress: by an invalid
 * commitment after each valid one, or by outbidding each claim with a payout of their own.
 */
import { type Address, areEqual, toChecksumAddress } from "@coracle/evm";
import type { Quorum } from "../bridge/ledger/vaults.ts";
import { type RollupProgress, SILENCE_BLOCKS } from "../node/progress.ts";
import type { TakeoverTerms } from "../settlement/takeover.ts";

export { SILENCE_BLOCKS };

/** A signature must not outlive its grounds for long: the sequencers may come back. */
export const MAX_VALIDITY_BLOCKS = 144;

export interface TakeoverView {
  readonly chainId: bigint;
  readonly progress: RollupProgress;
  /** See `oldestUnpaidBlock`. */
  readonly unpaidBlock: bigint | undefined;
  /** Of the vault that holds the coins now. */
  readonly quorum: Pick<Quorum, "threshold" | "keys">;
  /** The account that the signer's operator has chosen. */
  readonly successor: Address | undefined;
  readonly confirmations: number;
}

/** How many more blocks the sequencers have. New sequencers get the full time, whatever they have inherited. */
export function blocksUntilTakeover(progress: RollupProgress, unpaidBlock: bigint | undefined): number {
  const { bitcoinHeight, lastValid, forcedHeight, takeover } = progress;
  const unpaidHeight = unpaidBlock === undefined ? undefined : progress.committedAt(unpaidBlock);
  const since = Math.min(lastValid.height, forcedHeight ?? Infinity, unpaidHeight ?? Infinity);
  return Math.max(0, Math.max(since, takeover?.height ?? 0) + SILENCE_BLOCKS - bitcoinHeight);
}

/** Undefined if the signer signs. */
export function whyNoTakeover(view: TakeoverView, terms: TakeoverTerms): string | undefined {
  const { chainId, progress, quorum, successor, confirmations } = view;
  if (terms.chainId !== chainId || !areEqual(terms.first, progress.first)) return "it follows another rollup";
  if (terms.threshold !== quorum.threshold || terms.keys.join() !== quorum.keys.join())
    return "the coins are in another vault";
  if (terms.number !== (progress.takeover?.number ?? 0) + 1) return "it has seen another number of takeovers";
  if (progress.accounts.some((account) => areEqual(account, terms.account)))
    return "the rollup has that key already, or has had it";
  if (!successor || !areEqual(successor, terms.account))
    return `its operator has not set SEQUENCER_SUCCESSOR=${toChecksumAddress(terms.account)}`;
  const left = blocksUntilTakeover(progress, view.unpaidBlock);
  if (left > 0)
    return `the sequencers have ${left} more blocks of Bitcoin to commit, to pay, or to include what was forced`;
  const isTooLong = terms.expiry > progress.bitcoinHeight + confirmations + MAX_VALIDITY_BLOCKS;
  return isTooLong ? `it has read Bitcoin only up to block ${progress.bitcoinHeight}` : undefined;
}
