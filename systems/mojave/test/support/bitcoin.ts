/**
 * A simulated chain with Bitcoin's transactions, for tests. Only the test mines blocks, signatures are not checked, and
 * blocks can be undone.
 */
import { randomBytes } from "node:crypto";
import { areEqual, type Bytes } from "@coracle/evm";
import { RawTx } from "@scure/btc-signer";
import {
  type BitcoinBlock,
  type BitcoinTransaction,
  type Outpoint,
  outpointOf,
  readBlock,
  readTransaction,
} from "../../src/bitcoin/block.ts";
import type { Bitcoin } from "../../src/bitcoin/client.ts";
import { BitcoinError } from "../../src/bitcoin/errors.ts";

interface Sent {
  readonly raw: Bytes;
  readonly transaction: BitcoinTransaction;
  /** Whether it spends coins that do not exist on this chain. */
  readonly isGift?: boolean;
}

interface Mined extends BitcoinBlock {
  readonly sent: readonly Sent[];
}

/** Roughly: the few bytes that give the lengths in a witness count in full. */
const virtualSizeOf = ({ bytes, inputs }: BitcoinTransaction): number =>
  bytes.length - 0.75 * inputs.flatMap(({ witness }) => witness).reduce((sum, { length }) => sum + length, 0);

/** A coinbase whose coins nobody can spend. */
const coinbase = (height: number): Bytes =>
  RawTx.encode({
    version: 2,
    segwitFlag: false,
    inputs: [{ txid: new Uint8Array(32), index: 0xffffffff, finalScriptSig: Buffer.of(height), sequence: 0xffffffff }],
    outputs: [{ amount: 5_000_000_000n, script: Buffer.of(0x6a) }],
    witnesses: undefined,
    lockTime: 0,
  });

export class FakeBitcoin implements Bitcoin {
  /** While this is true, every call fails. */
  isUnavailable = false;
  /** The fee rate in satoshis per virtual byte. */
  fee = 2;
  /** Transactions that pay less for each virtual byte are refused. */
  minFee = 0;
  /** The time of the next blocks, in seconds since 1970. */
  time = 0;
  /** The number of calls so far. */
  asked = 0;
  readonly #all = new Map<string, Mined>();
  #chain: readonly Mined[] = [];
  #pool: readonly Sent[] = [];
  /** The value of every output that ever existed. */
  readonly #values = new Map<string, bigint>();

  constructor() {
    this.mine(1);
  }

  /** The ids of unconfirmed transactions. */
  get waiting(): readonly string[] {
    return this.#pool.map(({ transaction }) => transaction.id);
  }

  /** All transactions of the active chain, oldest first. */
  get transactions(): readonly BitcoinTransaction[] {
    return this.#chain.flatMap(({ sent }) => sent.map(({ transaction }) => transaction));
  }

  async tip() {
    this.#requireHere();
    const { height, hash } = this.#chain.at(-1) as Mined;
    return { chain: "regtest", height, hash };
  }

  async hashAt(height: number): Promise<string | undefined> {
    this.#requireHere();
    return this.#chain[height]?.hash;
  }

  async block({ hash }: { readonly hash: string }): Promise<BitcoinBlock> {
    this.#requireHere();
    return this.#all.get(hash) as Mined;
  }

  async isSpent(outpoint: Outpoint): Promise<boolean> {
    this.#requireHere();
    return !this.#coins(this.#pool).has(outpointOf(outpoint));
  }

  async feeRate(): Promise<number> {
    this.#requireHere();
    return this.fee;
  }

  async feeMarket() {
    return { estimate: await this.feeRate(), minRate: this.minFee, incrementalRate: 1, blockRates: [] };
  }

  /** Like a provider that refuses these two methods. */
  mempoolSpender: Bitcoin["mempoolSpender"] = async () => undefined;
  test: Bitcoin["test"] = async () => [];

  async send(raw: Bytes): Promise<string | undefined> {
    this.#requireHere();
    const transaction = readTransaction(raw);
    const isKnown = ({ id }: BitcoinTransaction) => id === transaction.id;
    if (this.transactions.some(isKnown) || this.#pool.some((sent) => isKnown(sent.transaction))) return undefined;
    const spends = transaction.inputs.map(outpointOf);
    const conflicts = ({ transaction: { inputs } }: Sent) => inputs.some((input) => spends.includes(outpointOf(input)));
    // Also drop transactions that spend from a dropped rival.
    const kept = this.#possible(this.#pool.filter((sent) => !conflicts(sent)));
    const coins = this.#coins(kept);
    if (spends.some((outpoint) => !coins.has(outpoint))) return "bad-txns-inputs-missingorspent";
    const feeOf = ({ inputs, outputs }: BitcoinTransaction) =>
      inputs.reduce((sum, input) => sum + (this.#values.get(outpointOf(input)) ?? 0n), 0n) -
      outputs.reduce((sum, { value }) => sum + value, 0n);
    if (Number(feeOf(transaction)) < this.minFee * virtualSizeOf(transaction)) return "mempool min fee not met";
    const replaced = this.#pool.filter((sent) => !kept.includes(sent));
    const paid = replaced.reduce((sum, sent) => sum + feeOf(sent.transaction), 0n);
    if (replaced.length > 0 && feeOf(transaction) <= paid) return "insufficient fee";
    this.#take([...kept, { raw, transaction }]);
    return undefined;
  }

  /** Like `scantxoutset`. */
  unspentAt(scripts: readonly Bytes[]) {
    const coins = this.#coins([]);
    return this.#chain.flatMap(({ height, sent }) =>
      sent.flatMap(({ transaction: { id: txid, outputs } }) =>
        outputs
          .map(({ value: satoshis, script }, index) => ({ txid, index, height, satoshis, script }))
          .filter((coin) => coins.has(outpointOf(coin)) && scripts.some((each) => areEqual(each, coin.script))),
      ),
    );
  }

  until(): Bitcoin {
    return this;
  }

  /** Makes a payment from somebody who has coins. It waits for a block. Returns its id. */
  pay(outputs: readonly { readonly satoshis: bigint; readonly script: Bytes }[]): string {
    const raw = RawTx.encode({
      version: 2,
      segwitFlag: false,
      inputs: [{ txid: randomBytes(32), index: 0, finalScriptSig: new Uint8Array(), sequence: 0xffffffff }],
      outputs: outputs.map(({ satoshis, script }) => ({ amount: satoshis, script })),
      witnesses: undefined,
      lockTime: 0,
    });
    const transaction = readTransaction(raw);
    this.#take([...this.#pool, { raw, transaction, isGift: true }]);
    return transaction.id;
  }

  /** Mines blocks with the waiting transactions, at most `maxTransactions` of them in each. */
  mine(count = 1, maxTransactions = Number.POSITIVE_INFINITY): void {
    for (let index = 0; index < count; index++) {
      const sent = this.#pool.slice(0, maxTransactions);
      this.#pool = this.#pool.slice(sent.length);
      const header = Buffer.alloc(80);
      const previous = this.#chain.at(-1);
      if (previous) Buffer.from(previous.hash, "hex").reverse().copy(header, 4);
      randomBytes(32).copy(header, 36);
      header.writeUInt32LE(this.time, 68);
      const transactions = [coinbase(this.#chain.length), ...sent.map(({ raw }) => raw)];
      const bytes = Buffer.concat([header, Buffer.of(transactions.length), ...transactions]);
      const mined = { ...readBlock(bytes, this.#chain.length), sent };
      this.#all.set(mined.hash, mined);
      this.#chain = [...this.#chain, mined];
    }
  }

  /**
   * Undoes the last blocks and replaces them with one more than that. Their transactions wait again, except those named
   * in `lost`. At most `maxTransactions` of them get into the last new block.
   */
  reorganise(depth: number, lost: readonly string[] = [], maxTransactions = Number.POSITIVE_INFINITY): void {
    const undone = this.#chain.slice(-depth).flatMap(({ sent }) => sent);
    this.#chain = this.#chain.slice(0, -depth);
    const waiting = [...undone, ...this.#pool].filter(({ transaction }) => !lost.includes(transaction.id));
    this.#pool = [];
    this.mine(depth);
    this.#pool = this.#possible(waiting);
    this.mine(1, maxTransactions);
  }

  /**
   * Forgets the waiting transactions, like a node that restarts without a saved mempool. Their senders must send them
   * again.
   */
  forget(): void {
    this.#pool = this.#pool.filter(({ isGift }) => isGift);
  }

  #take(pool: readonly Sent[]): void {
    this.#pool = pool;
    for (const { transaction } of pool)
      for (const [index, { value }] of transaction.outputs.entries())
        this.#values.set(outpointOf({ txid: transaction.id, index }), value);
  }

  /** Removes transactions that spend outputs which don't exist or are already spent. */
  #possible(waiting: readonly Sent[]): readonly Sent[] {
    const coins = new Set(this.#coins([]).keys());
    return waiting.filter(({ transaction: { id, inputs, outputs }, isGift }) => {
      const outpoints = inputs.map(outpointOf);
      if (!isGift && outpoints.some((outpoint) => !coins.has(outpoint))) return false;
      for (const outpoint of outpoints) coins.delete(outpoint);
      for (const index of outputs.keys()) coins.add(outpointOf({ txid: id, index }));
      return true;
    });
  }

  /** All unspent outputs, including those of waiting transactions. */
  #coins(waiting: readonly Sent[]): ReadonlyMap<string, bigint> {
    const coins = new Map<string, bigint>();
    for (const { id, inputs, outputs } of [...this.transactions, ...waiting.map(({ transaction }) => transaction)]) {
      for (const input of inputs) coins.delete(outpointOf(input));
      for (const [index, { value }] of outputs.entries()) coins.set(`${id}:${index}`, value);
    }
    return coins;
  }

  #requireHere(): void {
    this.asked++;
    if (this.isUnavailable) throw new BitcoinError("away", "No Bitcoin node answers.");
  }
}
