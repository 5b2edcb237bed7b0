/** The development chain, a local node like anvil or Hardhat Network. */
import { randomBytes } from "node:crypto";
import { MAX_TIMER_MS } from "@coracle/base/async";
import type { UnsignedTransaction } from "../backend.ts";
import { toHex } from "../bytes/hex.ts";
import { toWord } from "../bytes/integers.ts";
import type { BlockTemplate } from "../chain/build.ts";
import type { Chain, ChainPosition } from "../chain/chain.ts";
import type { NodeService } from "../chain/gateway.ts";
import type { ChainNode } from "../chain/node.ts";
import { sign } from "../crypto/signature.ts";
import { MAX_TRANSACTION_GAS } from "../forks/rules.ts";
import { PoolError } from "../pool/errors.ts";
import type { CallArguments } from "../rpc/call/arguments.ts";
import { fieldsOf, requireSignable } from "../rpc/call/transaction.ts";
import { failed, invalidParameters } from "../rpc/errors.ts";
import { decodeTransaction, signTransaction, withSignature } from "../transaction/codec.ts";
import { fakeSignature } from "../transaction/impersonation.ts";
import type { Transaction } from "../transaction/transaction.ts";
import type { Address, Bytes, Hash } from "../types.ts";
import type { DevelopmentAccount } from "./accounts.ts";
import { BlockClock, type ClockState } from "./clock.ts";
import { dumpOf } from "./dump.ts";
import { infoOf, metadataOf } from "./info.ts";
import { changesOf, type Dump } from "./load.ts";
import { developmentMethods } from "./methods.ts";
import { Miner, type MiningMode } from "./miner.ts";
import { Snapshots } from "./snapshots.ts";
import { type AccountFields, StateEditor } from "./state-editor.ts";

export interface DevelopmentOptions {
  readonly accounts: readonly DevelopmentAccount[];
  /** Milliseconds between blocks. 0 means that each transaction is mined at once. */
  readonly miningIntervalMs?: number;
  /** Asked once in each interval. If it returns false, that interval has no block. Default: each has one. */
  readonly isBlockDue?: () => boolean;
  /** Called when mining at intervals begins to fail; it keeps trying. Without this, the error ends the process. */
  readonly onError?: (error: unknown) => void;
  /** Seconds since 1970. */
  readonly now?: () => bigint;
}

interface Snapshot {
  readonly position: ChainPosition;
  readonly clock: ClockState;
  readonly next: Partial<BlockTemplate>;
  readonly waiting: readonly Transaction[];
}

/** How many blocks one call may mine. */
const MAX_BLOCKS = 100_000n;
/** The next base fee is divided by half the gas limit. */
const MIN_GAS_LIMIT = 2n;
/** Half the range of the header's 64-bit timestamp, which leaves room for later blocks. */
const MAX_TIMESTAMP = 1n << 63n;

/** Mines instantly, signs with its own keys, and lets clients change any account. */
export class DevelopmentNode {
  readonly clock: BlockClock;
  readonly #node: ChainNode;
  readonly #chain: Chain;
  readonly #keys: ReadonlyMap<string, DevelopmentAccount>;
  readonly #miner: Miner;
  readonly #editor: StateEditor;
  readonly #snapshots = new Snapshots<Snapshot>();
  readonly #impersonated = new Set<string>();
  #isImpersonatingAll = false;
  /** Settings for the next block. Only `coinbase` and `gasLimit` stay for later blocks. */
  #nextTemplate: Partial<BlockTemplate> = {};
  #resetPosition: ChainPosition;

  constructor(node: ChainNode, options: DevelopmentOptions) {
    const { accounts, miningIntervalMs = 0, isBlockDue = () => true, onError, now = seconds } = options;
    this.#node = node;
    this.#chain = node.chain;
    this.#editor = new StateEditor(node);
    this.#keys = new Map(accounts.map((account) => [toHex(account.address), account]));
    this.clock = new BlockClock(now);
    this.#miner = new Miner(
      { mineWaiting: () => this.#mineWaiting(), mineOne: () => isBlockDue() && this.#mineOne(), onError },
      { isAutomatic: miningIntervalMs === 0, intervalMs: miningIntervalMs },
    );
    this.#resetPosition = this.#chain.position;
  }

  /** The interface for JSON-RPC. If mining is automatic, sending a transaction resolves once it is mined. */
  get service(): NodeService {
    const { pool, ...service } = this.#node.service;
    return {
      ...service,
      pool: {
        ...pool,
        add: async (raw, sender) => {
          const hash = await pool.add(raw, sender);
          await this.#miner.onTransaction();
          return hash;
        },
        pendingBlock: async () =>
          this.#node.build({ ...this.#nextTemplate, timestamp: this.clock.peek(this.#chain.head.timestamp) }),
      },
      signer: {
        accounts: async () => [...this.#keys.values()].map(({ address }) => address),
        send: (transaction) => this.#send(transaction),
        sign: async (address, digest) => this.#sign(address, digest),
      },
      extension: developmentMethods(this, this.#editor),
    };
  }

  start(): void {
    this.#miner.start();
  }

  stop(): void {
    this.#miner.stop();
  }

  // Mining

  get miningMode(): MiningMode {
    return this.#miner.mode;
  }

  setMiningMode(change: Partial<MiningMode>): void {
    if ((change.intervalMs ?? 0) > MAX_TIMER_MS)
      throw invalidParameters(`the interval must be at most ${MAX_TIMER_MS} ms`);
    this.#miner.set(change);
  }

  /**
   * Mines `count` blocks that are `seconds` apart. The first one contains the waiting transactions. With `waitsFirst`,
   * as in anvil, that time also passes before the first one.
   */
  async mine(count = 1n, seconds = 1n, { waitsFirst = false } = {}): Promise<void> {
    if (count > MAX_BLOCKS) throw failed(`can't mine ${count} blocks at once: at most ${MAX_BLOCKS}`);
    if (this.#chain.head.timestamp + count * seconds > MAX_TIMESTAMP) throw failed("the interval is too long");
    if (waitsFirst && count * seconds > 0n) this.clock.wait(seconds, this.#chain.head.timestamp);
    for (let index = 0n; index < count; index++) {
      const { timestamp } = this.#chain.head;
      if (index > 0n) this.clock.setNext(timestamp + (seconds || 1n), timestamp);
      this.#mineOne();
      // Yield to other work during long runs.
      if (index % 64n === 63n) await new Promise((resolve) => setImmediate(resolve));
    }
  }

  /** Returns the number of transactions in the new block. */
  #mineOne(): number {
    const timestamp = this.clock.take(this.#chain.head.timestamp);
    if (timestamp >> 64n > 0n) throw failed(`the time ${timestamp} has more than 64 bits: set an earlier one`);
    const { block } = this.#node.mine({ ...this.#nextTemplate, timestamp });
    const { coinbase, gasLimit } = this.#nextTemplate;
    this.#nextTemplate = { ...(coinbase && { coinbase }), ...(gasLimit && { gasLimit }) };
    return block.transactions.length;
  }

  /** Mines all transactions that can be in a block now, in several blocks if necessary. */
  #mineWaiting(): void {
    while (this.#node.hasPending(this.#nextTemplate.baseFee)) if (this.#mineOne() === 0) return;
  }

  /** Counts from the head's time if quick blocks have run ahead of the clock. Returns the lead over the real time. */
  increaseTime(seconds: bigint): bigint {
    this.clock.catchUp(this.#chain.head.timestamp);
    return this.clock.increase(seconds);
  }

  setNextTime(time: bigint): void {
    this.clock.setNext(time, this.#chain.head.timestamp);
  }

  setNext(template: Partial<BlockTemplate>): void {
    if ((template.gasLimit ?? MIN_GAS_LIMIT) < MIN_GAS_LIMIT)
      throw invalidParameters(`the gas limit must be at least ${MIN_GAS_LIMIT}`);
    this.#nextTemplate = { ...this.#nextTemplate, ...template };
  }

  // Accounts

  balance(address: Address): bigint {
    return this.#editor.account(address).balance;
  }

  setAccount(address: Address, fields: AccountFields): void {
    this.#editor.setAccount(address, fields);
  }

  setStorage(address: Address, key: Hash, value: Hash): void {
    this.#editor.setStorage(address, key, value);
  }

  // Keys

  impersonate(address: Address): void {
    this.#impersonated.add(toHex(address));
  }

  stopImpersonating(address: Address): void {
    this.#impersonated.delete(toHex(address));
  }

  setAutoImpersonation(isOn: boolean): void {
    this.#isImpersonatingAll = isOn;
  }

  async #send({ sender, isNonceFree, ...given }: UnsignedTransaction): Promise<Hash> {
    const account = this.#keys.get(toHex(sender));
    const isAllowed = this.#isImpersonatingAll || this.#impersonated.has(toHex(sender));
    if (!account && !isAllowed) throw failed(`unknown account ${toHex(sender)}: this node has no key for it`);
    const fields = isNonceFree ? { ...given, nonce: this.#node.pool.nextNonce(sender) } : given;
    return this.#add(
      account ? signTransaction(fields, account.privateKey) : withSignature(fields, fakeSignature(sender), { sender }),
    );
  }

  /** Sends a transaction in anybody's name. Fills in missing fields; as in anvil, the gas limit with the maximum. */
  sendUnsigned({ from, ...given }: CallArguments): Promise<Hash> {
    if (!from) throw failed("an unsigned transaction needs `from`");
    requireSignable(given);
    const { baseFee, gasLimit: blockGasLimit } = this.#node.poolHead;
    const isPriced = given.gasPrice !== undefined || given.maxFeePerGas !== undefined;
    const filled = {
      nonce: given.nonce ?? this.#node.pool.nextNonce(from),
      gasLimit: given.gas ?? (blockGasLimit < MAX_TRANSACTION_GAS ? blockGasLimit : MAX_TRANSACTION_GAS),
      chainId: this.#chain.forks.chainId,
      baseFee,
    };
    const fields = fieldsOf(isPriced ? given : { ...given, maxFeePerGas: 2n * baseFee }, filled);
    return this.#add(withSignature(fields, fakeSignature(from), { sender: from }));
  }

  async #add(transaction: Transaction): Promise<Hash> {
    this.#node.add(transaction, transaction.encoded.length);
    await this.#miner.onTransaction();
    return transaction.hash;
  }

  #sign(address: Address, digest: Hash): Bytes {
    const account = this.#keys.get(toHex(address));
    if (!account) throw failed(`unknown account ${toHex(address)}: this node has no key for it`);
    const { r, s, yParity } = sign(digest, account.privateKey);
    return Uint8Array.of(...toWord(r), ...toWord(s), 27 + yParity);
  }

  // Snapshots and rewinding

  snapshot(): bigint {
    const waiting = this.#pooled;
    return this.#snapshots.take({
      position: this.#chain.position,
      clock: this.clock.state,
      next: this.#nextTemplate,
      waiting,
    });
  }

  get #pooled(): readonly Transaction[] {
    const { pending, queued } = this.#node.pool.content();
    return [...pending, ...queued];
  }

  /** Returns false if there is no such snapshot, or if the chain has since gone back to before it. */
  revert(id: bigint): boolean {
    const snapshot = this.#snapshots.revert(id);
    if (!snapshot || !this.#chain.canRewind(snapshot.position)) return false;
    this.#rewindTo(snapshot.position, snapshot.waiting);
    this.clock.restore(snapshot.clock);
    this.#nextTemplate = snapshot.next;
    return true;
  }

  /** Returns the chain to the state in which it was when this program started. */
  reset(): void {
    this.#rewindTo(this.#resetPosition, []);
    this.clock.restore({ offset: 0n, next: undefined, interval: undefined });
    this.clock.catchUp(this.#chain.head.timestamp);
    this.#nextTemplate = {};
  }

  /** Undoes the last blocks and their transactions. Transactions in the pool stay there if they are still valid. */
  rollBack(depth: bigint): void {
    const waiting = this.#pooled;
    this.#undo(depth);
    this.#reinject(waiting);
  }

  /**
   * Replaces the last `depth` blocks. The new ones have only these transactions, each in the block at its `index`. As in
   * anvil, those that can't be executed are left out.
   */
  reorganize(depth: bigint, transactions: readonly (readonly [raw: Bytes, index: bigint])[]): void {
    if (transactions.some(([, index]) => index >= depth))
      throw invalidParameters(`a transaction's block must be one of the ${depth} new ones, the first of which is 0`);
    // Undone blocks can't be brought back, so a wrong encoding or signature must throw first.
    for (const [raw] of transactions) decodeTransaction(raw).sender;
    const waiting = this.#pooled;
    this.#undo(depth);
    try {
      for (let block = 0n; block < depth; block++) {
        for (const [raw, index] of transactions) if (index === block) ignoringRefusal(() => this.#node.submit(raw));
        // Without a new random value, empty blocks with the same time would be identical to the old ones.
        this.setNext({ prevRandao: randomBytes(32) });
        this.#mineOne();
      }
    } finally {
      this.dropAll();
      this.#reinject(waiting);
    }
  }

  #undo(depth: bigint): void {
    const { number } = this.#chain.head;
    const position = depth > number ? undefined : this.#chain.positionAt(number - depth);
    if (!position) throw invalidParameters(`can't go back ${depth} blocks: the chain has ${number}`);
    this.#rewindTo(position, []);
    // With a chain from an earlier run, the rewind can go back past `#resetPosition`.
    if (!this.#chain.canRewind(this.#resetPosition)) this.#resetPosition = position;
  }

  #reinject(transactions: readonly Transaction[]): void {
    for (const transaction of transactions)
      ignoringRefusal(() => this.#node.add(transaction, transaction.encoded.length));
  }

  #rewindTo(position: ChainPosition, waiting: readonly Transaction[]): void {
    this.#node.discardAfter(position);
    this.dropAll();
    for (const transaction of waiting) this.#node.add(transaction, transaction.encoded.length);
  }

  // Dumps

  /** Returns anvil's JSON. The chain must have `keepsPreimages`. */
  dump(): string {
    return dumpOf(this.#chain);
  }

  /** Replaces the blocks with the dump's, and adds its accounts. Pooled transactions stay if they are still valid. */
  load(dump: Dump): void {
    const waiting = this.#pooled;
    this.#chain.load(dump.blocks, changesOf(dump, this.#chain.state));
    this.dropAll();
    this.#reinject(waiting);
    this.clock.catchUp(this.#chain.head.timestamp);
  }

  /** Like `load`, and makes the result the state to which `reset` returns. */
  beginWith(dump: Dump): void {
    this.load(dump);
    this.#resetPosition = this.#chain.position;
  }

  // The pool

  drop(hash: Hash): boolean | Hash {
    const transaction = this.#node.pool.get(hash);
    if (transaction) this.#node.pool.remove(transaction);
    return transaction !== undefined;
  }

  dropAll(): void {
    const { pending, queued } = this.#node.pool.content();
    for (const transaction of [...queued, ...pending.toReversed()]) this.#node.pool.remove(transaction);
  }

  // Node information

  metadata() {
    return metadataOf(this.#node);
  }

  info() {
    return infoOf(this.#node);
  }
}

function ignoringRefusal(addToPool: () => void): void {
  try {
    addToPool();
  } catch (error) {
    if (!(error instanceof PoolError)) throw error;
  }
}

const seconds = (): bigint => BigInt(Math.floor(Date.now() / 1000));
