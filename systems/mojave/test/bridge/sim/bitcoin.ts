/** A model of Bitcoin: blocks, a mempool with replacement, fees, and a limit of size. Signatures are not checked. */
import type { Bytes } from "@coracle/evm";
import type { Random } from "@coracle/sim";
import {
  type BitcoinBlock,
  type BitcoinOutput,
  type BitcoinTransaction,
  outpointOf,
  readBlock,
  readTransaction,
} from "../../../src/bitcoin/block.ts";
import type { Bitcoin } from "../../../src/bitcoin/client.ts";
import { BitcoinError } from "../../../src/bitcoin/errors.ts";

export interface Sent extends BitcoinTransaction {
  /** Empty for a payment from a user, whose coins the model does not follow. */
  readonly spends: readonly string[];
  readonly fee: bigint;
  readonly size: number;
}

interface Block extends BitcoinBlock {
  readonly transactions: readonly Sent[];
  /** The unspent outputs after it. */
  readonly coins: ReadonlyMap<string, BitcoinOutput>;
}

/** Stands for the standard weight, so that a few coins reach it. */
export const MAX_INPUTS = 4;
const DUST = 294n;
const OP_RETURN = 0x6a;

export interface Fields {
  readonly inputs: readonly { readonly txid: Bytes; readonly index: number; readonly sequence: number }[];
  readonly outputs: readonly { readonly amount: bigint; readonly script: Bytes }[];
  readonly lockTime: number;
}

function word(value: number | bigint, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64LE(BigInt(value));
  return bytes.subarray(0, length);
}

/** Without witnesses, and for fewer than 253 of anything. */
export const encode = ({ inputs, outputs, lockTime }: Fields): Buffer =>
  Buffer.concat([
    Buffer.of(2, 0, 0, 0, inputs.length),
    ...inputs.flatMap(({ txid, index, sequence }) => [txid.toReversed(), word(index, 5), word(sequence, 4)]),
    Buffer.of(outputs.length),
    ...outputs.flatMap(({ amount, script }) => [word(amount, 8), Buffer.of(script.length), script]),
    word(lockTime, 4),
  ]);

const fromUser = (outputs: Fields["outputs"], index: number): Buffer =>
  encode({ inputs: [{ txid: new Uint8Array(32), index, sequence: 0 }], outputs, lockTime: 0 });
const COINBASE = fromUser([], 0);

/** Spends and adds the coins of a transaction. Returns false, and changes nothing, if one is missing. */
function apply(coins: Map<string, BitcoinOutput>, { id, spends, outputs }: Sent): boolean {
  if (!spends.every((outpoint) => coins.has(outpoint))) return false;
  for (const outpoint of spends) coins.delete(outpoint);
  for (const [index, output] of outputs.entries()) coins.set(`${id}:${index}`, output);
  return true;
}

export class Network {
  chain: readonly Block[] = [];
  pool: Sent[] = [];
  /** Miners leave out what pays less per virtual byte. */
  minRate = 1;
  /** What nodes estimate. */
  estimate = 2;
  /** Every transaction that anybody has seen, and might send again. */
  readonly seen = new Map<string, Sent>();
  readonly #blocks = new Map<string, Block>();
  readonly #sentAt = new Map<Sent, number>();
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
    this.mine();
  }

  get tip(): Block {
    return this.chain.at(-1) as Block;
  }

  pay(outputs: Fields["outputs"]): Sent {
    const sent = { ...readTransaction(fromUser(outputs, this.#random.bits())), spends: [], fee: 10n ** 6n, size: 200 };
    this.seen.set(sent.id, sent);
    this.pool.push(sent);
    return sent;
  }

  /** Returns the reason if the transaction is refused. */
  send(raw: Bytes): string | undefined {
    const sent = this.#parse(raw);
    if (this.#isKnown(sent)) return undefined;
    if (sent.inputs.length > MAX_INPUTS) return "tx-size";
    if (sent.outputs.some(({ value, script }) => value < DUST && script[0] !== OP_RETURN)) return "dust";
    const pool = this.#possible([...this.#withoutConflicts(sent), sent]);
    if (!pool.includes(sent)) return "bad-txns-inputs-missingorspent";
    const replaced = this.pool.filter((other) => !pool.includes(other)).reduce((sum, { fee }) => sum + fee, 0n);
    if (sent.fee < replaced + BigInt(sent.size)) return "insufficient fee";
    this.pool = pool;
    this.#sentAt.set(sent, this.chain.length);
    return undefined;
  }

  /** Somebody has a transaction, and does not send it yet. */
  keep(raw: Bytes): Sent {
    return this.#parse(raw);
  }

  /** A miner takes a transaction that somebody has kept, whatever the mempool has instead. */
  revive(sent: Sent): void {
    if (this.#isKnown(sent)) return;
    const pool = this.#possible([...this.#withoutConflicts(sent), sent]);
    if (!pool.includes(sent)) return;
    this.pool = pool;
    this.mine(0);
  }

  /** Only users send their transactions again by themselves. */
  forget(): void {
    this.pool = this.pool.filter(({ spends }) => spends.length === 0);
  }

  mine(minRate = this.minRate): void {
    const previous = this.chain.at(-1);
    const coins = new Map(previous?.coins);
    const transactions = this.pool.filter((sent) => Number(sent.fee) >= minRate * sent.size && apply(coins, sent));
    const header = Buffer.alloc(80);
    if (previous) Buffer.from(previous.hash, "hex").reverse().copy(header, 4);
    header.writeUInt32LE(600 * this.chain.length, 68);
    header.writeUInt32LE(this.#random.bits(), 76);
    const parts = [header, Buffer.of(transactions.length + 1), COINBASE, ...transactions.map(({ bytes }) => bytes)];
    const block = { ...readBlock(Buffer.concat(parts), this.chain.length), transactions, coins };
    this.#blocks.set(block.hash, block);
    this.chain = [...this.chain, block];
    this.pool = this.pool.filter((sent) => !transactions.includes(sent));
  }

  /** Replaces the last blocks by one more. Their transactions return soon, late, or never. */
  fork(depth: number): void {
    const undone = this.chain.slice(-depth).flatMap(({ transactions }) => transactions);
    this.chain = this.chain.slice(0, -depth);
    this.pool = this.#possible([...undone.filter(() => this.#random.chance(0.6)), ...this.pool]);
    for (let block = 0; block <= depth; block++) this.mine(this.#random.chance(0.6) ? Infinity : this.minRate);
  }

  /** `chain` is what the node has, if it lags. */
  answers(chain: () => readonly Block[] | undefined): Omit<Bitcoin, "until"> {
    const known = () => chain() ?? this.chain;
    return {
      tip: async () => ({ chain: "regtest", height: known().length - 1, hash: (known().at(-1) as Block).hash }),
      hashAt: async (height) => known()[height]?.hash,
      block: async ({ hash }) => this.#blocks.get(hash) ?? Promise.reject(new BitcoinError("error", "Block not found")),
      isSpent: async (outpoint) =>
        !known().at(-1)?.coins.has(outpointOf(outpoint)) ||
        (!chain() && this.pool.some(({ spends }) => spends.includes(outpointOf(outpoint)))),
      send: async (raw) => this.send(raw),
      test: async () => [],
      feeRate: async () => this.estimate,
      feeMarket: async () => ({ estimate: this.estimate, minRate: 1, incrementalRate: 1, blockRates: [] }),
      mempoolSpender: async (outpoint) => {
        const sent = this.pool.find(({ spends }) => spends.includes(outpointOf(outpoint)));
        if (!sent) return undefined;
        const others = this.#possible(this.pool.filter((other) => other !== sent));
        const descendantFees = this.pool.reduce((sum, each) => (others.includes(each) ? sum : sum + each.fee), 0n);
        const missedBlocks = this.chain.length - (this.#sentAt.get(sent) ?? 0);
        return { raw: sent.bytes, fee: sent.fee, size: sent.size, descendantFees, missedBlocks };
      },
    };
  }

  #parse(raw: Bytes): Sent {
    const transaction = readTransaction(raw);
    const { id, inputs, outputs } = transaction;
    const had = inputs.reduce((sum, { txid, index }) => sum + (this.seen.get(txid)?.outputs[index]?.value ?? 0n), 0n);
    const fee = outputs.reduce((rest, { value }) => rest - value, had);
    const size = Math.ceil(raw.length + (2 + 66 * inputs.length) / 4);
    const sent = this.seen.get(id) ?? { ...transaction, spends: inputs.map(outpointOf), fee, size };
    this.seen.set(id, sent);
    return sent;
  }

  #isKnown(sent: Sent): boolean {
    return this.pool.includes(sent) || this.chain.some(({ transactions }) => transactions.includes(sent));
  }

  #withoutConflicts(sent: Sent): readonly Sent[] {
    return this.pool.filter(({ spends }) => !spends.some((outpoint) => sent.spends.includes(outpoint)));
  }

  #possible(waiting: readonly Sent[]): Sent[] {
    const coins = new Map(this.tip.coins);
    return waiting.filter((sent) => apply(coins, sent));
  }
}
