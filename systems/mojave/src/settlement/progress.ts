/** What the reveals on the committer's line amount to. The committer and all readers of Bitcoin count them alike. */
import { areEqual, type Hash } from "@coracle/evm";
import type { Batch } from "../batch/batch.ts";
import { generationOf } from "../leader/lineage.ts";
import { type Commitment, spanOf } from "./commitment.ts";

export interface Progress {
  /** The last batch so far that belongs to this rollup's chain; 0 if there is none. */
  readonly batch: bigint;
  /** The number of posts, which are the reveals in the form for spans. Default: 0. */
  readonly posts?: number | undefined;
  /** Whether any commitment so far has had its blocks' data. */
  readonly hasData?: boolean | undefined;
  readonly upload?: Upload | undefined;
  /** How many rotations of the key the last reveal names. It paid to that key's wallet. Default: 0. */
  readonly generation?: number | undefined;
}

/** A commitment of which some parts are still missing. */
export interface Upload {
  readonly id: Hash;
  /** The number of its last batch. */
  readonly last: bigint;
  /** The number of all parts, and of those that are there. */
  readonly count: number;
  readonly done: number;
}

export const NO_PROGRESS: Progress = { batch: 0n };

export const progressOf = ({ batch, posts, hasData, upload, generation }: Progress): Progress => ({
  batch,
  posts,
  hasData,
  upload,
  generation,
});

/**
 * A commitment counts once all its parts have come, in order and with no other reveal between them. Parts that another
 * reveal has interrupted count for nothing: the sequencers have lost those blocks, or have begun again.
 */
export function withReveal(before: Upload | undefined, { batch, span }: Commitment) {
  if (!span?.part) return { isComplete: true, upload: undefined };
  const { id, index, count } = span.part;
  const isNext = index === 0 || (before?.done === index && before.count === count && areEqual(before.id, id));
  const isLast = index + 1 === count;
  const upload: Upload | undefined = isNext && !isLast ? { id, last: batch.number, count, done: index + 1 } : undefined;
  return { isComplete: isNext && isLast, upload };
}

/** `hasBatch` is false for a batch that the rollup does not have. Readers then drop what its commitment replaces. */
export function advance(before: Progress, commitment: Commitment, hasBatch: (batch: Batch) => boolean): Progress {
  const { batch, span } = commitment;
  const { isComplete, upload } = withReveal(before.upload, commitment);
  const { after } = spanOf(commitment);
  const kept = after < before.batch ? after : before.batch;
  return {
    batch: isComplete ? (hasBatch(batch) ? batch.number : kept) : before.batch,
    posts: (before.posts ?? 0) + (span ? 1 : 0),
    hasData: before.hasData || (isComplete && span?.part !== undefined),
    upload,
    generation: generationOf(commitment.lineage),
  };
}
