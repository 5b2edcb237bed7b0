/** An Ethereum node without networking: a chain together with its transaction pool. */
import type { ChainEvent } from "../backend.ts";
import { type Block, decodeBlockWith } from "../block/block.ts";
import { blobBaseFee, nextBaseFee, nextExcessBlobGas } from "../block/fees.ts";
import type { Header } from "../block/header.ts";
import { areEqual } from "../bytes/bytes.ts";
import { EvmError } from "../errors.ts";
import { maxTransactionBlobs } from "../forks/rules.ts";
import { PoolError } from "../pool/errors.ts";
import type { PoolLimits } from "../pool/limits.ts";
import { Pool } from "../pool/pool.ts";
import type { PoolHead } from "../pool/validate.ts";
import { versionedHashOf } from "../precompiles/point-evaluation.ts";
import { requireProvenBlobs } from "../transaction/blobs.ts";
import { checkTransaction } from "../transaction/check.ts";
import { decodeTransaction } from "../transaction/codec.ts";
import type { Transaction } from "../transaction/transaction.ts";
import type { Address, Bytes, Hash } from "../types.ts";
import type { BlockTemplate } from "./build.ts";
import type { Candidate, Chain, ChainPosition, HeadEvent } from "./chain.ts";
import type { NodeService } from "./gateway.ts";
import { TimeThrottle } from "./time-throttle.ts";

export interface NodeOptions {
  readonly limits?: Partial<PoolLimits>;
  /** Returns the time in milliseconds since 1970. */
  readonly now?: () => number;
  /**
   * The maximum share of this thread's time for building pending blocks and listing the pool on behalf of JSON-RPC.
   * Default 0.1, so that blocks are not delayed.
   */
  readonly callerShare?: number;
}

/** How often to look for transactions that have waited too long. This walks the whole pool. */
const EXPIRY_EVERY_MS = 60_000;
/** How long a pending block is reused if the chain and the pool have not changed. */
const PENDING_FOR_MS = 1_000;
/** How long building a pending block may take. After that it has fewer transactions than the next block will have. */
const PENDING_BUILD_MS = 100;

export class ChainNode {
  readonly chain: Chain;
  readonly pool: Pool<Transaction>;
  readonly #now: () => number;
  readonly #limits: Partial<PoolLimits>;
  readonly #listeners = new Set<(event: ChainEvent) => void>();
  #poolHead: PoolHead;
  #nextExpiry = 0;
  #isDiscarding = false;
  readonly #throttle: TimeThrottle;
  readonly #hasBuildDeadline: boolean;
  #pendingCache: { readonly candidate: Candidate; readonly until: number; readonly count: number } | undefined;
  #pendingBuildInFlight: Promise<Candidate> | undefined;

  constructor(chain: Chain, { limits = {}, now = Date.now, callerShare = 0.1 }: NodeOptions = {}) {
    this.chain = chain;
    this.#now = now;
    this.#limits = limits;
    this.#throttle = new TimeThrottle({ share: callerShare, now });
    this.#hasBuildDeadline = callerShare < 1;
    this.#poolHead = this.#nextPoolHead();
    this.pool = new Pool(this.#poolHead, (address) => chain.state.account(address), limits);
    chain.subscribe((event) => this.#onHead(event));
    chain.useSenders((hash) => this.pool.get(hash)?.sender);
  }

  get poolHead(): PoolHead {
    return this.#poolHead;
  }

  /** The interface for JSON-RPC. */
  get service(): NodeService {
    const { pool } = this;
    return {
      pool: {
        add: async (raw, sender) => this.submit(raw, sender),
        transaction: async (hash) => pool.get(hash),
        nonce: async (address) => pool.nextNonce(address),
        status: async () => ({ pending: pool.size.pending, queued: pool.size.all - pool.size.pending }),
        content: (address) => this.#throttle.run(() => pool.content(address)),
        pendingBlock: () => this.#pendingBlock(),
      },
      settled: () => this.chain.settled(),
      hasFailedWrite: () => this.chain.hasFailedWrite,
      subscribe: (listener) => {
        this.#listeners.add(listener);
        return () => this.#listeners.delete(listener);
      },
    };
  }

  /**
   * Decodes a signed transaction and adds it to the pool. Throws a `PoolError` with geth's text. Only callers that have
   * checked the signature and the blobs may give `sender`. `admit` throws to refuse what the chain's rules allow.
   */
  submit(raw: Bytes, sender?: Address, admit?: (transaction: Transaction) => void): Hash {
    const transaction = decodeTransaction(raw, sender);
    const { rules } = this.#poolHead;
    if (transaction.type === 0 && transaction.chainId === undefined && !this.#limits.allowUnprotected)
      throw new PoolError("NOT_PROTECTED");
    admit?.(transaction);
    if (transaction.type === 3) requireBlobs(transaction, this.#poolHead.maxBlobs);
    try {
      checkTransaction(transaction, rules);
      transaction.sender; // The getter recovers the sender, and throws if the signature is invalid.
    } catch (error) {
      if (error instanceof EvmError) throw new PoolError("INVALID_SENDER", error.message);
      throw error;
    }
    // Check the blobs last, because that takes longer than all other checks together.
    if (transaction.sidecar && !sender && !this.pool.get(transaction.hash)) requireProvenBlobs(transaction.sidecar);
    this.add(transaction, raw.length);
    return transaction.hash;
  }

  /** Like `submit`, for a transaction that was already decoded and checked. */
  add(transaction: Transaction, size: number): void {
    const { pending } = this.pool.add(transaction, size, this.#now());
    this.#pendingCache = undefined;
    if (pending.length > 0) this.#notify({ type: "pending", transactions: pending.map(({ hash }) => hash) });
  }

  /** Like `decodeBlock`, but faster for a block whose transactions are in the pool. */
  decodeBlock(encoded: Bytes): Block {
    return decodeBlockWith(encoded, (hash) => this.pool.get(hash));
  }

  /** Builds the next block as it would be now. Transactions that turn out to be invalid are removed from the pool. */
  build(template: Partial<BlockTemplate>): Candidate {
    const timestamp = BigInt(Math.floor(this.#now() / 1000));
    const parent = this.chain.head.timestamp;
    return this.chain.build({ timestamp: timestamp > parent ? timestamp : parent + 1n, ...template }, this.pool);
  }

  /** Returns the pending block. It is cached until something changes, and concurrent callers share one build. */
  async #pendingBlock(): Promise<Candidate> {
    const known = this.#pendingCache;
    if (known && this.#now() < known.until && known.count === this.pool.size.all) return known.candidate;
    this.#pendingBuildInFlight ??= this.#throttle
      .run(() => this.#makePending())
      .finally(() => {
        this.#pendingBuildInFlight = undefined;
      });
    return this.#pendingBuildInFlight;
  }

  #makePending(): Candidate {
    const end = this.#now() + PENDING_BUILD_MS;
    const candidate = this.build(this.#hasBuildDeadline ? { isTimeUp: () => this.#now() > end } : {});
    this.#pendingCache = { candidate, until: this.#now() + PENDING_FOR_MS, count: this.pool.size.all };
    return candidate;
  }

  /** Whether any transaction could be in the next block. */
  hasPending(baseFee = this.#poolHead.baseFee): boolean {
    return this.pool.best(baseFee).peek() !== undefined;
  }

  mine(template: Partial<BlockTemplate>): Candidate {
    const candidate = this.build(template);
    this.chain.add(candidate);
    return candidate;
  }

  /** Like `Chain.rewind`, but the transactions of the undone blocks don't return to the pool. */
  discardAfter(position: ChainPosition): void {
    this.#isDiscarding = true;
    try {
      this.chain.rewind(position);
    } finally {
      this.#isDiscarding = false;
    }
  }

  /** Call this after changing the state outside of a block. */
  refresh(changed: readonly Address[]): void {
    this.pool.advance(this.#poolHead, changed);
    this.#pendingCache = undefined;
  }

  #onHead({ changed, ...event }: HeadEvent): void {
    this.#pendingCache = undefined;
    this.#poolHead = this.#nextPoolHead();
    this.pool.advance(this.#poolHead, changed);
    if (!this.#isDiscarding) for (const hash of event.disconnected.toReversed()) this.#reinject(hash);
    if (this.#now() >= this.#nextExpiry) {
      this.pool.expire(this.#now());
      this.#nextExpiry = this.#now() + EXPIRY_EVERY_MS;
    }
    this.#notify(event);
  }

  /** Puts the transactions of an undone block back into the pool, except for those that are no longer valid. */
  #reinject(hash: Hash): void {
    for (const transaction of this.chain.reader.block(hash)?.transactions ?? []) {
      if (transaction.isSystem) continue;
      try {
        this.pool.add(transaction, transaction.encoded.length, this.#now());
      } catch (error) {
        if (!(error instanceof PoolError)) throw error;
      }
    }
  }

  #nextPoolHead(): PoolHead {
    return poolHeadAfter(this.chain.head, this.chain, BigInt(Math.floor(this.#now() / 1000)));
  }

  #notify(event: ChainEvent): void {
    for (const listener of this.#listeners) listener(event);
  }
}

/** Checks that the blobs are included and match the transaction's hashes. */
function requireBlobs({ sidecar, blobVersionedHashes = [] }: Transaction, max: number): void {
  if (!sidecar) throw new PoolError("BLOBS", "missing sidecar in blob transaction");
  if (sidecar.blobs.length > max)
    throw new PoolError("BLOBS", `it has ${sidecar.blobs.length} blobs; 1 to ${max} are permitted`);
  const { commitments } = sidecar;
  const isSame = blobVersionedHashes.every(
    (hash, i) => commitments[i] && areEqual(versionedHashOf(commitments[i]), hash),
  );
  if (!isSame || commitments.length !== blobVersionedHashes.length)
    throw new PoolError("BLOBS", "its hashes are not those of the blobs that came along");
}

function poolHeadAfter(head: Header, { forks }: Chain, now: bigint): PoolHead {
  const rules = forks.rules(head.number + 1n, now > head.timestamp ? now : head.timestamp + 1n);
  return {
    rules,
    gasLimit: head.gasLimit,
    baseFee: rules.isLondon ? nextBaseFee(head) : 0n,
    blobBaseFee: blobBaseFee(nextExcessBlobGas(head, rules), rules.blobs),
    maxBlobs: maxTransactionBlobs(rules, rules.blobs?.max ?? 0),
  };
}
