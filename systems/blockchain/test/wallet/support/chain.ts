/**
 * A minimal chain and mempool for tests of wallets: no proof of work, no script checks, and reorganisations on demand.
 */

import { type Block, blockHash } from "../../../src/primitives/block.ts";
import { hashKey } from "../../../src/primitives/hash.ts";
import { isCoinbase, outPointKey, type Transaction, txid } from "../../../src/primitives/transaction.ts";
import type {
  ChainEvent,
  ConfirmedTransaction,
  PoolEvent,
  WalletChain,
  WalletPool,
} from "../../../src/wallet/ports.ts";
import { WalletError } from "../../../src/wallet-error.ts";
import { coinbaseWith } from "../../consensus/blocks.ts";

export class TestChain implements WalletChain {
  readonly blocks: Block[] = [];
  readonly #listeners = new Set<(event: ChainEvent) => void>();
  #nonce = 0;
  #indexed: { readonly tip: Block; readonly history: ReadonlyMap<string, ConfirmedTransaction[]> } | undefined;

  constructor() {
    this.blocks.push(this.#block([coinbase(Buffer.from([0x6a]), 0)]));
  }

  tip() {
    const { header } = this.blocks.at(-1)!;
    return { height: this.blocks.length - 1, hash: blockHash(header), time: header.time };
  }

  subscribe(listener: (event: ChainEvent) => void) {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  async transaction(id: Buffer) {
    return this.blocks.flatMap(({ transactions }) => transactions).find((one) => txid(one).equals(id));
  }

  async *historyOf(script: Buffer, fromHeight: number): AsyncGenerator<ConfirmedTransaction> {
    for (const confirmed of this.#index().get(script.toString("latin1")) ?? [])
      if (confirmed.height >= fromHeight) yield confirmed;
  }

  isUsed(script: Buffer): boolean {
    return this.#index().has(script.toString("latin1"));
  }

  async requireHistory(): Promise<void> {}

  heightSince(seconds: number): number {
    const height = this.blocks.findIndex(({ header }) => header.time >= seconds);
    return height < 0 ? this.blocks.length : height;
  }

  /** The transactions of each script. Built again when the tip changes. */
  #index(): ReadonlyMap<string, ConfirmedTransaction[]> {
    const tip = this.blocks.at(-1)!;
    if (this.#indexed?.tip !== tip) this.#indexed = { tip, history: indexOf(this.blocks) };
    return this.#indexed.history;
  }

  /** Adds a block whose reward goes to this script. */
  mine(to: Buffer, transactions: readonly Transaction[] = [], pool?: TestPool): Block {
    const block = this.#block([coinbase(to, ++this.#nonce), ...parentsFirst(transactions)]);
    this.blocks.push(block);
    const poolFirst = this.#nonce % 3 === 0;
    if (poolFirst) pool?.confirm(block);
    this.#emit("connected", block, this.blocks.length - 1);
    if (!poolFirst) pool?.confirm(block);
    return block;
  }

  /** Removes the tip. Its transactions return to the pool. */
  unwind(pool?: TestPool): Block {
    const block = this.blocks.pop()!;
    // Wallets may not rely on whether the chain or the pool tells them first, so both orders occur.
    const poolFirst = this.#nonce % 2 === 0;
    if (poolFirst) pool?.restore(block, this);
    this.#emit("disconnected", block, this.blocks.length);
    if (!poolFirst) pool?.restore(block, this);
    return block;
  }

  contains(id: Buffer): boolean {
    return this.blocks.some(({ transactions }) => transactions.some((one) => txid(one).equals(id)));
  }

  #emit(kind: ChainEvent["kind"], block: Block, height: number): void {
    for (const listener of this.#listeners) listener({ kind, block, height, hash: blockHash(block.header) });
  }

  #block(transactions: readonly Transaction[]): Block {
    const previous = this.blocks.length > 0 ? blockHash(this.blocks.at(-1)!.header) : Buffer.alloc(32);
    const time = 1_700_000_000 + this.blocks.length * 600;
    const header = { version: 4, previous, merkleRoot: txid(transactions[0]!), time, bits: 0, nonce: ++this.#nonce };
    return { header, transactions };
  }
}

/** After a reorganisation the pool has children before their parents, as no valid block does. */
function parentsFirst(transactions: readonly Transaction[]): readonly Transaction[] {
  const byId = new Map(transactions.map((one) => [hashKey(txid(one)), one]));
  const sorted = new Set<Transaction>();
  const add = (one: Transaction | undefined): void => {
    if (!one || sorted.has(one)) return;
    for (const { prevout } of one.inputs) add(byId.get(hashKey(prevout.hash)));
    sorted.add(one);
  };
  for (const one of transactions) add(one);
  return [...sorted];
}

function indexOf(blocks: readonly Block[]): ReadonlyMap<string, ConfirmedTransaction[]> {
  const history = new Map<string, ConfirmedTransaction[]>();
  const scriptOf = new Map<string, string>();
  for (const [height, { header, transactions }] of blocks.entries())
    for (const [index, transaction] of transactions.entries()) {
      const confirmed = { transaction, height, index, blockHash: blockHash(header), blockTime: header.time };
      const scripts = new Set(transaction.inputs.flatMap(({ prevout }) => scriptOf.get(outPointKey(prevout)) ?? []));
      for (const [vout, output] of transaction.outputs.entries()) {
        scripts.add(output.script.toString("latin1"));
        scriptOf.set(outPointKey({ hash: txid(transaction), index: vout }), output.script.toString("latin1"));
      }
      for (const script of scripts) history.set(script, [...(history.get(script) ?? []), confirmed]);
    }
  return history;
}

export class TestPool implements WalletPool {
  readonly held = new Map<string, Transaction>();
  readonly #listeners = new Set<(event: PoolEvent) => void>();
  readonly #chain: TestChain | undefined;
  /** If set, submissions are rejected with this reason. */
  refuse: string | undefined;

  /** If a chain is given, the pool rejects transactions whose inputs are neither on the chain nor in the pool. */
  constructor(chain?: TestChain) {
    this.#chain = chain;
  }

  transactions() {
    return this.held.values();
  }

  subscribe(listener: (event: PoolEvent) => void) {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /** Accepts the transaction, and removes those that conflict with it. */
  async submit(transaction: Transaction): Promise<void> {
    if (this.refuse !== undefined) throw new WalletError("rejected", this.refuse);
    if (this.#chain && !this.#hasInputs(transaction, this.#chain))
      throw new WalletError("rejected", "bad-txns-inputs-missingorspent");
    this.#evictConflicts(transaction, "replaced");
    this.add(transaction);
  }

  add(transaction: Transaction): void {
    const key = hashKey(txid(transaction));
    if (this.held.has(key)) return;
    this.held.set(key, transaction);
    this.#emit({ kind: "added", transaction });
  }

  drop(transaction: Transaction, reason: string): void {
    const key = hashKey(txid(transaction));
    if (!this.held.delete(key)) return;
    this.#emit({ kind: "removed", transaction, reason });
    for (const child of [...this.held.values()])
      if (child.inputs.some(({ prevout }) => hashKey(prevout.hash) === key)) this.drop(child, reason);
  }

  confirm(block: Block): void {
    for (const transaction of block.transactions) {
      const key = hashKey(txid(transaction));
      if (this.held.delete(key)) this.#emit({ kind: "removed", transaction, reason: "block" });
      this.#evictConflicts(transaction, "conflict");
    }
  }

  restore(block: Block, chain: TestChain): void {
    for (const transaction of block.transactions)
      if (!isCoinbase(transaction) && this.#hasInputs(transaction, chain)) this.add(transaction);
    for (const transaction of [...this.held.values()])
      if (!this.#hasInputs(transaction, chain)) this.drop(transaction, "reorganisation");
  }

  feeRate() {
    return 10;
  }

  minimumFeeRate() {
    return 1;
  }

  bumpFee() {
    return () => 0;
  }

  chainLimitShare() {
    return 0;
  }

  #hasInputs(transaction: Transaction, chain: TestChain): boolean {
    return transaction.inputs.every(
      ({ prevout }) => this.held.has(hashKey(prevout.hash)) || chain.contains(prevout.hash),
    );
  }

  #evictConflicts(transaction: Transaction, reason: string): void {
    const spent = new Set(transaction.inputs.map(({ prevout }) => outPointKey(prevout)));
    for (const conflict of [...this.held.values()])
      if (conflict !== transaction && conflict.inputs.some(({ prevout }) => spent.has(outPointKey(prevout))))
        this.drop(conflict, reason);
  }

  #emit(event: PoolEvent): void {
    for (const listener of this.#listeners) listener(event);
  }
}

/** A coinbase with a reward of 50 coins. `nonce` makes each one different. */
export function coinbase(script: Buffer, nonce: number, value = 50e8): Transaction {
  const marker = Buffer.alloc(8);
  marker.writeUInt32LE(nonce);
  return coinbaseWith(marker, [{ value, script }]);
}

/** A payment from a stranger, with made-up inputs. `nonce` makes each one different. */
export function foreignPayment(outputs: Transaction["outputs"], nonce: number, sequence = 0xfffffffd): Transaction {
  const hash = Buffer.alloc(32, 7);
  hash.writeUInt32LE(nonce);
  return {
    version: 2,
    inputs: [{ prevout: { hash, index: 0 }, script: Buffer.alloc(0), sequence, witness: [Buffer.alloc(64)] }],
    outputs,
    lockTime: 0,
  };
}
