/**
 * Decides which commitment to publish on Bitcoin next, and when. A commitment covers a "span": all batches proven by
 * then. Its data is split into "parts", one per reveal transaction.
 *
 * - While none is unconfirmed, the next is due at once. So a rollup with few transactions makes at most one per Bitcoin
 *   block. An idle rollup waits for `idleCommitMs`.
 * - While one is unconfirmed, another follows only if it has at least half a part of data.
 *
 * None of this is stored. The transactions on Bitcoin show which part of the data is next, and a new leader compresses
 * the same blocks again. If its result differs, it starts again with the first part.
 *
 * One large reveal was rejected: it would use up the mempool's limit for a chain of unconfirmed transactions, and
 * signing it would hold up the leader's blocks.
 */
import { setImmediate } from "node:timers/promises";
import { areEqual, type Block, type Bytes, EMPTY, type Hash, type Header, keccak256, toInteger } from "@coracle/evm";
import { type Batch, batchOf } from "../batch/batch.ts";
import { lastProven } from "../batch/proof.ts";
import { dataOf } from "../data/blocks.ts";
import { PayloadWriter } from "../data/payload.ts";
import { MojaveError } from "../errors.ts";
import { IDLE_AFTER_BLOCKS, isEmpty } from "../leader/idle.ts";
import { generationOf } from "../leader/key-history.ts";
import { keyHistoryIn, sealingOf } from "../leader/rotation.ts";
import type { Term } from "../leader/task.ts";
import { firstHeight } from "../records/first-height.ts";
import { numberOf, recordNames } from "../records/names.ts";
import { policyIn } from "../records/policy.ts";
import { type Commitment, commitmentScript, type PayloadPart } from "./commitment.ts";
import type { Inscription } from "./pending-chain.ts";
import type { CommitmentProgress, PartialCommitment } from "./progress.ts";
import { type Wallet, walletAt } from "./sign.ts";

/** Four such parts, with their commits, fit into the chain of unconfirmed transactions that Bitcoin Core accepts. */
export const MAX_PART_BYTES = 96_000;
/** A span takes no further batch once it has this much before compression. */
const SPAN_LIMITS = { bytes: 1 << 20, blocks: 20_000n };
const BLOCKS_AT_ONCE = 64n;

/** The batches up to `batch`, and their blocks' data if it is published. */
interface SpanData {
  readonly after: bigint;
  readonly first: bigint;
  readonly parentHash: Hash;
  readonly batch: Batch;
  readonly payload: Bytes | undefined;
}

export class CommitmentPlanner {
  readonly #term: Term;
  readonly #wallet: Wallet;
  readonly #maxPartBytes: number;
  /** The last result of `next`, keyed by all that it depends on. */
  #cached: { readonly cacheKey: string; readonly inscription: Inscription | undefined } | undefined;
  /** The span of the last inscription. */
  #lastSpan: SpanData | undefined;

  constructor(term: Term, wallet: Wallet, maxPartBytes = MAX_PART_BYTES) {
    this.#term = term;
    this.#wallet = wallet;
    this.#maxPartBytes = maxPartBytes;
  }

  /** Undefined while nothing is due. `isWaiting` says whether earlier inscriptions are in no block yet. */
  async next(end: CommitmentProgress, isWaiting: boolean): Promise<Inscription | undefined> {
    const { records } = this.#term;
    const policy = policyIn(records);
    // A rollup that uses no feature of spans keeps the first version's format.
    if (policy.idleCommitMs === 0 && policy.dataFrom === 0 && !end.spanReveals) return this.single(end);
    const endHeight = records.get(recordNames.batchWanted);
    const inputs = [end.batch, end.upload?.id, end.upload?.done, isWaiting, lastProven(records), endHeight];
    const generations = [end.generation ?? 0, generationOf(keyHistoryIn(records))];
    const cacheKey = [...inputs, ...generations, ...Object.values(policy)].join(" ");
    if (this.#cached?.cacheKey !== cacheKey) this.#cached = { cacheKey, inscription: await this.#plan(end, isWaiting) };
    return this.#cached.inscription;
  }

  /** The commitment to the next batch alone, as the first version makes it. Undefined while there is no proof. */
  single(end: CommitmentProgress): Inscription | undefined {
    const [{ records }, before] = [this.#term, end.batch];
    const batch = records.get(recordNames.proof(before + 1n)) && batchOf(records, before + 1n);
    return batch && this.#inscriptionOf(end, batch);
  }

  async #plan(end: CommitmentProgress, isWaiting: boolean): Promise<Inscription | undefined> {
    const nextPart = end.upload && (await this.#nextPart(end, end.upload));
    if (nextPart) return nextPart;
    const span = await this.#gatherSpan(end.batch);
    if (!span) return undefined;
    // The last reveal pays for fee bumps of all its ancestors, which a small one can't.
    const isDue = isWaiting ? (span.payload?.length ?? 0) >= this.#maxPartBytes / 2 : await this.#isDue(span);
    return isDue ? this.#partOf(end, span, 0) : undefined;
  }

  /** The next part. Undefined unless this rollup has exactly the data of the earlier ones. */
  async #nextPart(
    end: CommitmentProgress,
    { id, last, count, done }: PartialCommitment,
  ): Promise<Inscription | undefined> {
    const [after, lastSpan] = [end.batch, this.#lastSpan];
    const span =
      lastSpan?.after === after && lastSpan.batch.number === last ? lastSpan : await this.#gatherSpan(after, last);
    if (span?.batch.number !== last || !span.payload || !areEqual(keccak256(span.payload), id)) return undefined;
    return this.#partCountOf(span.payload) === count ? this.#partOf(end, span, done) : undefined;
  }

  /** The span after this batch, up to `last` at most. Undefined if no further batch has a proof. */
  async #gatherSpan(after: bigint, last?: bigint): Promise<SpanData | undefined> {
    const { records, chain } = this.#term;
    let batch = this.#provenAfter(after, last);
    if (!batch) return undefined;
    const before = after === 0n ? { last: 0n, hash: chain.genesisHash } : batchOf(records, after);
    if (!before) throw new MojaveError("missing", `Bitcoin has batch ${after}, which the records lack.`);
    const first = before.last + 1n;
    const writer = this.#publishesData(first, batch) ? new PayloadWriter() : undefined;
    for (let from = first; ;) {
      if (writer) await this.#write(writer, from, batch.last);
      from = batch.last + 1n;
      const isFull = (writer?.sizeBytes ?? 0) >= SPAN_LIMITS.bytes || from - first >= SPAN_LIMITS.blocks;
      const nextBatch: Batch | undefined = isFull ? undefined : this.#provenAfter(batch.number, last);
      if (!nextBatch || this.#publishesData(from, nextBatch) !== (writer !== undefined)) break;
      batch = nextBatch;
    }
    return { after, first, parentHash: before.hash, batch, payload: await writer?.finish() };
  }

  /** A rollup that was rebuilt from Bitcoin has only the last batch of each span. */
  #provenAfter(number: bigint, last: bigint | undefined): Batch | undefined {
    const { records } = this.#term;
    const [found] = records.list("proof/", { after: recordNames.proof(number), limit: 1 });
    const next = found && numberOf(found[0]);
    return next !== undefined && next <= (last ?? next) ? batchOf(records, next) : undefined;
  }

  /** Blocks are pruned only once they are settled. But a test chain of Bitcoin may begin anew after that. */
  #publishesData(first: bigint, { last }: Batch): boolean {
    const { dataFrom } = policyIn(this.#term.records);
    return dataFrom > 0 && last >= dataFrom && first >= firstHeight(this.#term.chain);
  }

  async #write(writer: PayloadWriter, first: bigint, last: bigint): Promise<void> {
    const { chain, records, signal } = this.#term;
    for (let height = first; height <= last; height++) {
      const hash = chain.reader.hashAt(height);
      const block: Block | undefined = hash && chain.reader.block(hash);
      if (!block) throw new MojaveError("missing", `Block ${height} is not on this sequencer's disk.`);
      writer.add(dataOf(block, records));
      if (block.transactions.length > 0 || height % BLOCKS_AT_ONCE === 0n) await setImmediate(undefined, { signal });
    }
  }

  /** Due if the span is full, an operator ended its batch, `idleCommitMs` has passed, or the rollup was not idle. */
  async #isDue({ first, batch }: SpanData): Promise<boolean> {
    const { records, signal } = this.#term;
    const endHeight = toInteger(records.get(recordNames.batchWanted) ?? EMPTY);
    const isCutShort = batch.number < lastProven(records);
    const [before, newest] = [this.#headerAt(first - 1n), this.#headerAt(batch.last)];
    if (isCutShort || (first <= endHeight && endHeight <= batch.last) || !before || !newest) return true;
    if (Number(newest.timestamp - before.timestamp) * 1000 >= policyIn(records).idleCommitMs) return true;
    for (let height = batch.last; height >= first - BigInt(IDLE_AFTER_BLOCKS); height--) {
      const header = height > 0n ? this.#headerAt(height) : undefined;
      if (!header || !isEmpty(header)) return true;
      if (height % BLOCKS_AT_ONCE === 0n) await setImmediate(undefined, { signal });
    }
    return false;
  }

  #headerAt(height: bigint): Header | undefined {
    const { reader } = this.#term.chain;
    const hash = reader.hashAt(height);
    return hash && reader.header(hash);
  }

  #partCountOf({ length }: Bytes): number {
    return Math.ceil(length / this.#maxPartBytes);
  }

  /** The parts have the same size, so that none is small. */
  #partOf(end: CommitmentProgress, gathered: SpanData, index: number): Inscription {
    const { batch, payload, ...span } = gathered;
    this.#lastSpan = gathered;
    if (!payload) return this.#inscriptionOf(end, batch, span);
    const count = this.#partCountOf(payload);
    const size = Math.ceil(payload.length / count);
    const part: PayloadPart = {
      id: keccak256(payload),
      index,
      count,
      data: payload.subarray(index * size, (index + 1) * size),
    };
    return this.#inscriptionOf(end, batch, { ...span, part });
  }

  /** The newest key seals it, but the wallet that has the commitment chain's end publishes it. */
  #inscriptionOf(end: CommitmentProgress, batch: Batch, span?: Commitment["span"]): Inscription {
    const { records, chain } = this.#term;
    const { key, keyHistory } = sealingOf(this.#term);
    const { publicKey } = walletAt(this.#wallet, end.generation);
    const proof = records.get(recordNames.proof(batch.number)) as Bytes;
    const commitment = {
      chainId: chain.reader.chainId,
      batch,
      proof,
      ...(span && { span }),
      ...(keyHistory && { keyHistory }),
    };
    return { commitment, script: commitmentScript(commitment, publicKey, key), isSpan: span !== undefined };
  }
}
