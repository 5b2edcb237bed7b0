/** How far the sequencers have come, as a node that follows Bitcoin alone sees it. Signers act on this when they fail. */
import { type Address, areEqual, type Chain, EMPTY } from "@coracle/evm";
import type { KeyHistory } from "../leader/key-history.ts";
import type { CommitmentReader, MinedCommitment, TransactionLocation } from "../settlement/reader.ts";
import type { MinedTakeover } from "../settlement/takeover.ts";

export interface RollupProgress {
  /** The last confirmed block of Bitcoin that was read. */
  readonly bitcoinHeight: number;
  /** The rollup's first account, and all that it has had. */
  readonly first: Address;
  readonly accounts: readonly Address[];
  /** The commitment that has brought the newest verified block. Invalid and repeated ones are no progress. */
  readonly lastValid: TransactionLocation & { readonly block: bigint };
  /** As of that commitment. */
  readonly keyHistory: KeyHistory | undefined;
  /** Bitcoin's height of the oldest forced transaction that is overdue. */
  readonly forcedHeight: number | undefined;
  readonly takeover: MinedTakeover | undefined;
  /** Bitcoin's height of the first valid commitment with this block. */
  committedAt(block: bigint): number | undefined;
  /** The newest block with a valid commitment up to this height of Bitcoin. */
  committedBy(bitcoinHeight: number): bigint | undefined;
}

/** Undefined until a commitment is verified. */
export function rollupProgress(
  reader: CommitmentReader,
  chain: Chain,
  forcedHeight: number | undefined,
): RollupProgress | undefined {
  const commitments = reader.commitments();
  const isValid = ({ batch }: MinedCommitment) => areEqual(chain.reader.hashAt(batch.last) ?? EMPTY, batch.hash);
  // The sort is stable, so of those that end with the same block, the oldest comes first.
  const newestFirst = commitments.toSorted((a, b) => Number(b.batch.last - a.batch.last));
  const valid = newestFirst.find(isValid);
  if (!valid) return undefined;
  const { txid, height, hash, batch, sequencer: first, keyHistory } = valid;
  const takeover = reader.lastTakeover;
  const later = [...(keyHistory?.rotations ?? []), ...(takeover ? [takeover] : [])];
  return {
    bitcoinHeight: reader.lastBlock?.height ?? 0,
    accounts: [first, ...later.map(({ account }) => account)],
    lastValid: { txid, height, hash, block: batch.last },
    first,
    keyHistory,
    forcedHeight,
    takeover,
    committedAt: (block) => commitments.find((each) => each.batch.last >= block && isValid(each))?.height,
    committedBy: (limit) => newestFirst.find((each) => each.height <= limit && isValid(each))?.batch.last,
  };
}
