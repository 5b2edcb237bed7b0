/** What differs in a rebuild after a takeover: the old sequencers may have left commitments that can't be executed. */
import { areEqual, type Chain, EMPTY } from "@coracle/evm";
import { BitcoinError } from "../bitcoin/errors.ts";
import type { CheckSettings } from "../checks/checker.ts";
import { isSignersToPay } from "../custody/liabilities.ts";
import type { VaultHistory } from "../custody/vault-lookup.ts";
import { MojaveError } from "../errors.ts";
import { keyHistoryIn } from "../leader/rotation.ts";
import { activationIn } from "../records/activation.ts";
import type { Records } from "../records/records.ts";
import { DEFAULT_CONFIRMATIONS } from "../settlement/committer.ts";
import { type CommitmentReader, type MinedCommitment, withoutReplaced } from "../settlement/reader.ts";

/** The commitments that counted when the one with this txid was mined; without one, those that count now. */
export function commitmentsUpTo(reader: CommitmentReader, txid: string | undefined): readonly MinedCommitment[] {
  const all = reader.commitments();
  if (txid === undefined) return withoutReplaced(all).commitments;
  if (!reader.pendingTakeover)
    throw new MojaveError("usage", "--last-commitment works only between a takeover and the next commitment.");
  const count = all.findIndex((each) => each.txid === txid) + 1;
  if (count === 0)
    throw new MojaveError("usage", `${txid} is not the last transaction of a commitment of this rollup.`);
  return withoutReplaced(all.slice(0, count)).commitments;
}

/**
 * Refuses the returns that signers refuse, or the new sequencers would build on a block that is never paid for. A
 * takeover shows that signers hold the coins: from the start if these never moved, and else at least since the first move.
 */
export const asSigners =
  (reader: CommitmentReader, vaults: VaultHistory): NonNullable<CheckSettings["mustPay"]> =>
  (number, script) => {
    const state = reader.pendingTakeover && vaults.state();
    return state !== undefined && isSignersToPay(state, state.scripts.length > 1, { number, script });
  };

/** Adds the way out to an error of `derive`. */
export function explainBadCommitment(cause: unknown, reader: CommitmentReader, chain: Chain): unknown {
  if (!reader.pendingTakeover || !(cause instanceof MojaveError) || cause instanceof BitcoinError) return cause;
  const good = reader
    .commitments()
    .findLast(({ batch }) => areEqual(chain.reader.hashAt(batch.last) ?? EMPTY, batch.hash));
  const advice = `If the signers refuse it too, add --last-commitment with the txid that mojave-signer status shows${good ? `, which should be ${good.txid}` : ""}.`;
  return new MojaveError(cause.code, `${cause.message} ${advice}`, { cause });
}

/** Throws `refused` unless the new key's blocks can follow the last commitment for good. */
export function requireTakeoverFinal(
  reader: CommitmentReader,
  records: Records,
  committed: bigint,
  head: bigint,
): void {
  const needed = activationIn(records)?.confirmations ?? DEFAULT_CONFIRMATIONS;
  const depth = (reader.lastBlock?.height ?? 0) - (reader.pendingTakeover?.height ?? 0) + 1;
  if (depth < needed)
    throw new MojaveError("refused", `The takeover has ${depth} of ${needed} confirmations. Wait, and run this again.`);
  if (head !== committed || keyHistoryIn(records)?.rotations.at(-1)?.firstHeight !== committed + 1n)
    throw new MojaveError(
      "refused",
      `The new sequencers must begin after block ${committed}, the last on Bitcoin. Run this again, with an earlier backup or none.`,
    );
}
