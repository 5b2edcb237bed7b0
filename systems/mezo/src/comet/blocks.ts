/**
 * Reads final blocks by height for CometBFT's RPC. Each has two parts: the decided block (header and votes), which is
 * requested from the consensus thread, and the executed one (transactions and receipts), from the EVM's stores.
 */
import { LastKnown } from "@coracle/base/threads";
import type { ChainReader, Transaction } from "@coracle/evm";
import { MezoError } from "../errors.ts";
import type { ExecutedBlock } from "./format/transaction.ts";
import type { Consensus, DecidedSummary, NodeStatus } from "./source.ts";

const CACHED_BLOCKS = 500;
/** A limit on requests to the consensus thread, so that RPC clients never get more of its time than a peer. */
const MAX_CONCURRENT_REQUESTS = 4;
/** The status is cached for this time. */
const STATUS_MS = 100;

export class Blocks {
  readonly #consensus: Consensus;
  readonly #chain: ChainReader;
  readonly #decided = new Map<number, DecidedSummary>();
  readonly #lastKnown = new LastKnown(() => this.#readStatus());
  #status: { readonly answer: Promise<NodeStatus>; readonly until: number } | undefined;
  #inFlight = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(consensus: Consensus, chain: ChainReader) {
    this.#consensus = consensus;
    this.#chain = chain;
  }

  /** While consensus is busy executing a block, returns the cached status, if that is at the chain's height. */
  status(): Promise<NodeStatus> {
    const now = performance.now();
    if (this.#status && now <= this.#status.until) return this.#status.answer;
    const isCurrent = this.#lastKnown.value?.height === this.executedHeight;
    const answer = isCurrent ? this.#lastKnown.read().then(this.#newest) : this.#readStatus();
    this.#status = { answer, until: now + STATUS_MS };
    return answer;
  }

  /** Call this before a block is announced, so that clients who ask for that block are not told that it is too new. */
  async refreshStatus(): Promise<NodeStatus> {
    const status = await this.#readStatus();
    this.#lastKnown.value = status;
    this.#status = undefined;
    return status;
  }

  /** Also fetches the newest and the oldest block, so that the route `status` needs nothing more of consensus. */
  async #readStatus(): Promise<NodeStatus> {
    const status = await this.query(({ status }) => status());
    await this.decided(status.height);
    // The oldest may be pruned at this moment. That must not stop the indexing of new blocks.
    await this.decided(status.firstHeight).catch(() => undefined);
    return this.#newest(status);
  }

  /** Answers can overtake each other, and the height must never fall. */
  readonly #newest = (status: NodeStatus): NodeStatus => {
    const known = this.#lastKnown.value;
    return known && known.height > status.height ? known : status;
  };

  /** Sends a request to consensus, queueing it while `MAX_CONCURRENT_REQUESTS` are in flight. */
  async query<T>(request: (consensus: Consensus) => Promise<T>): Promise<T> {
    if (this.#inFlight >= MAX_CONCURRENT_REQUESTS) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    else this.#inFlight++;
    try {
      return await request(this.#consensus);
    } finally {
      const next = this.#waiting.shift();
      if (next) next();
      else this.#inFlight--;
    }
  }

  async decided(height: number): Promise<DecidedSummary | undefined> {
    const known = this.#decided.get(height);
    if (known) return known;
    const block = await this.query((consensus) => consensus.block(height));
    if (!block) return undefined;
    this.#decided.set(height, block);
    if (this.#decided.size > CACHED_BLOCKS) this.#decided.delete(this.#decided.keys().next().value as number);
    return block;
  }

  get executedHeight(): number {
    return Number(this.#chain.header(this.#chain.heads().latest)?.number ?? 0n);
  }

  /** Whether the chain still has the block's transactions. */
  isKept(height: number): boolean {
    const { oldest } = this.#chain.heads();
    return height >= ((oldest && this.#chain.header(oldest)?.number) ?? 0n);
  }

  /** Throws MezoError `missing` if this node does not have the block. */
  executed(height: number): ExecutedBlock {
    const hash = this.#chain.hashAt(BigInt(height));
    const [block, receipts] = hash ? [this.#chain.block(hash), this.#chain.receipts(hash)] : [];
    if (hash && block && receipts) return { hash, block, receipts };
    throw this.#missing(height);
  }

  /** Like `executed`, without decoding the receipts. */
  transactions(height: number): readonly Transaction[] {
    const hash = this.#chain.hashAt(BigInt(height));
    const block = hash && this.#chain.block(hash);
    if (block) return block.transactions;
    throw this.#missing(height);
  }

  #missing(height: number): MezoError {
    return new MezoError("missing", `block ${height} is not available${this.isKept(height) ? "" : ": it was pruned"}`);
  }
}
