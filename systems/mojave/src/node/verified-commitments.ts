/**
 * Which commitments on Bitcoin a node has verified: those whose last block has the same hash in its chain. Neither the
 * memory nor the work of a round follows the number of past commitments.
 */
import { setImmediate } from "node:timers/promises";
import { areEqual, type Chain, EMPTY } from "@coracle/evm";
import type { CommitmentList } from "../rebuild/derive.ts";
import { Journal } from "../records/journal.ts";
import { spanOf } from "../settlement/commitment.ts";
import type { CommitmentReader, MinedCommitment, TransactionLocation } from "../settlement/reader.ts";

type Commitments = Pick<CommitmentReader, "length" | "locationAt" | "commitmentAt">;
type Blocks = Pick<Chain, "head" | "reader">;

const READS_PER_TURN = 256;

const isVerified = ({ reader }: Blocks, { batch }: MinedCommitment): boolean =>
  areEqual(reader.hashAt(batch.last) ?? EMPTY, batch.hash);

/**
 * Of the commitments that no later one has replaced (`withoutReplaced`) and that were mined before the height `before`:
 * the last block of the newest verified one, or 0; and that one with all after it, or all if none is verified.
 */
export async function sinceVerified(
  reader: Commitments,
  chain: Blocks,
  before = Number.POSITIVE_INFINITY,
): Promise<{ readonly height: bigint; readonly commitments: CommitmentList }> {
  const newestFirst: number[] = [];
  const at = (position: number) => reader.commitmentAt(newestFirst.at(-1 - position) ?? -1);
  let height: bigint | undefined;
  /** A later commitment has replaced the batches after this one. */
  let lastKept: bigint | undefined;
  for (let index = reader.length - 1; index >= 0 && height === undefined; index--) {
    if (index % READS_PER_TURN === READS_PER_TURN - 1) await setImmediate();
    const commitment = reader.commitmentAt(index);
    if (!commitment) continue;
    const isReplaced = lastKept !== undefined && commitment.batch.number > lastKept;
    const { after } = spanOf(commitment);
    if (lastKept === undefined || after < lastKept) lastKept = after;
    if (isReplaced || commitment.height >= before) continue;
    newestFirst.push(index);
    if (isVerified(chain, commitment)) height = commitment.batch.last;
  }
  return { height: height ?? 0n, commitments: { length: newestFirst.length, at } };
}

/** A verified commitment, replaced or not, whose last block is newer than that of all verified ones before it. */
export interface Milestone extends TransactionLocation {
  /** In the reader. */
  readonly index: number;
  readonly block: bigint;
}

interface Cursor {
  /** The number of the reader's transactions that were judged, and the hash of Bitcoin's block with the last. */
  readonly count: number;
  readonly hash: string | undefined;
  /** Of the commitments that were ahead of the chain then: the first one's index, and the lowest of their last blocks. */
  readonly ahead: { readonly index: number; readonly block: bigint } | undefined;
}

/** The milestones so far. Their blocks rise, and their heights on Bitcoin never fall. */
export class Milestones {
  readonly #reader: Commitments;
  readonly #chain: Blocks;
  readonly #journal: Journal<Milestone, Cursor>;

  /** The journal must have the settings of the reader's. */
  constructor(reader: Commitments, chain: Blocks, journal = new Journal<Milestone, Cursor>()) {
    this.#reader = reader;
    this.#chain = chain;
    this.#journal = journal;
  }

  get last(): Milestone | undefined {
    return this.#journal.last;
  }

  /** The first one that has this block of the rollup. */
  firstWith(block: bigint): Milestone | undefined {
    return this.#journal.get(this.#journal.countWhile((each) => each.block < block));
  }

  /** The last one up to this height of Bitcoin. */
  lastBy(height: number): Milestone | undefined {
    return this.#journal.get(this.#journal.countWhile((each) => each.height <= height) - 1);
  }

  /** Neither the reader nor the chain may change meanwhile. Until it resolves, the newest milestones may be missing. */
  async update(): Promise<void> {
    const [reader, journal] = [this.#reader, this.#journal];
    let { count, ahead } = this.#resume();
    const save = () => journal.save({ count, hash: reader.locationAt(count - 1)?.hash, ahead });
    const isChanged = count !== journal.position?.count || count < reader.length;
    journal.truncate(journal.countWhile(({ index }) => index < count));
    while (count < reader.length) {
      const [index, commitment] = [count, reader.commitmentAt(count++)];
      if (commitment) {
        const { txid, height, hash, batch } = commitment;
        const block = batch.last;
        if (block > this.#chain.head.number)
          ahead = { index: ahead?.index ?? index, block: ahead && ahead.block < block ? ahead.block : block };
        else if (block > (journal.last?.block ?? -1n) && isVerified(this.#chain, commitment))
          journal.push({ txid, height, hash, index, block });
      }
      if (count % READS_PER_TURN !== 0) continue;
      save();
      await setImmediate();
    }
    if (isChanged) save();
  }

  /** Goes back after a reorg, and once the chain has reached a commitment that was ahead of it. */
  #resume(): Pick<Cursor, "count" | "ahead"> {
    const journal = this.#journal;
    const { count = 0, hash, ahead } = journal.position ?? {};
    // A block's hash fixes all transactions up to it.
    const isMined = (milestone: Milestone) => this.#reader.locationAt(milestone.index)?.hash === milestone.hash;
    const isIntact = this.#reader.locationAt(count - 1)?.hash === hash;
    const kept = isIntact ? count : (journal.get(journal.countWhile(isMined) - 1)?.index ?? -1) + 1;
    if (ahead && ahead.index < kept && ahead.block > this.#chain.head.number) return { count: kept, ahead };
    return { count: Math.min(kept, ahead?.index ?? kept), ahead: undefined };
  }
}
