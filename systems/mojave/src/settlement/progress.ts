/**
 * Tracks which batches the reveal transactions on Bitcoin have committed, for the committer and all readers alike. A
 * commitment covers a run of batches ("span"). Its data may be split into parts, one per reveal.
 */
import { areEqual, type Hash } from "@coracle/evm";
import type { Batch } from "../batch/batch.ts";
import { generationOf } from "../leader/key-history.ts";
import { type Commitment, spanOf } from "./commitment.ts";

export interface CommitmentProgress {
  /** The last batch so far that belongs to this rollup's chain; 0 if there is none. */
  readonly batch: bigint;
  /** The number of reveals that commit to a span of batches, and not to a single one. Default: 0. */
  readonly spanReveals?: number | undefined;
  /** Whether any commitment so far has had its blocks' data. */
  readonly hasData?: boolean | undefined;
  readonly upload?: PartialCommitment | undefined;
  /** How many rotations of the key the last reveal names. It paid to that key's wallet. Default: 0. */
  readonly generation?: number | undefined;
}

/** A commitment of which some parts are still missing. */
export interface PartialCommitment {
  readonly id: Hash;
  /** The number of its last batch. */
  readonly last: bigint;
  /** The number of all parts, and of those that are there. */
  readonly count: number;
  readonly done: number;
}

export const NO_PROGRESS: CommitmentProgress = { batch: 0n };

export const progressOf = ({
  batch,
  spanReveals,
  hasData,
  upload,
  generation,
}: CommitmentProgress): CommitmentProgress => ({
  batch,
  spanReveals,
  hasData,
  upload,
  generation,
});

/**
 * A commitment counts once all its parts have come, in order and with no other reveal between them. Interrupted parts
 * are discarded: the sequencers have lost those blocks, or have started again.
 */
export function withReveal(before: PartialCommitment | undefined, { batch, span }: Commitment) {
  if (!span?.part) return { isComplete: true, upload: undefined };
  const { id, index, count } = span.part;
  const isNext = index === 0 || (before?.done === index && before.count === count && areEqual(before.id, id));
  const isLast = index + 1 === count;
  const upload: PartialCommitment | undefined =
    isNext && !isLast ? { id, last: batch.number, count, done: index + 1 } : undefined;
  return { isComplete: isNext && isLast, upload };
}

/**
 * The progress after a reveal. A commitment to a batch that this rollup lacks (`hasBatch`) sets `batch` back to before
 * its span. Whether those batches may be committed again is for `authority.ts` to decide.
 */
export function advance(
  before: CommitmentProgress,
  commitment: Commitment,
  hasBatch: (batch: Batch) => boolean,
): CommitmentProgress {
  const { batch, span } = commitment;
  const { isComplete, upload } = withReveal(before.upload, commitment);
  const { after } = spanOf(commitment);
  const fallbackBatch = after < before.batch ? after : before.batch;
  return {
    batch: isComplete ? (hasBatch(batch) ? batch.number : fallbackBatch) : before.batch,
    spanReveals: (before.spanReveals ?? 0) + (span ? 1 : 0),
    hasData: before.hasData || (isComplete && span?.part !== undefined),
    upload,
    generation: generationOf(commitment.keyHistory),
  };
}
