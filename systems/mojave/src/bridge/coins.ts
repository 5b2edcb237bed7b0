/**
 * Tracks the bridge's coins and deposits on Bitcoin by reading its blocks. A deposit pays the bridge and names an
 * account of the rollup, as 20 bytes after OP_RETURN.
 *
 * Pure: the results are returned as changes of the records.
 */
import { areEqual, type Bytes, decodeRlp, encodeRlp, fromInteger, toInteger } from "@coracle/evm";
import { type BitcoinBlock, type BitcoinTransaction, mentions, transactionsOf } from "../bitcoin/block.ts";
import { numberOf, recordNames } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";
import { advancesAfterUndoing, afterSpending } from "./advances.ts";
import { encodeCredit, nextCredit, origins } from "./credits.ts";
import { lastPayouts } from "./progress.ts";

export interface Coin {
  /** `ID:INDEX` of the output on Bitcoin. */
  readonly outpoint: string;
  readonly satoshis: bigint;
  /** The height of the block that contains it. */
  readonly height: number;
  /** The height of the block in which it was spent. */
  readonly spentAt?: number | undefined;
}

const GWEI_PER_SATOSHI = 10n;
/** OP_RETURN and a push of 20 bytes. */
const ACCOUNT_PREFIX = Buffer.from("6a14", "hex");
const ACCOUNT_SCRIPT_BYTES = 22;
/** No reorganisation has ever been this deep, so coins that were spent earlier are forgotten. */
const FINAL_AFTER = 1_000;

const PREFIX = recordNames.coin("");

const encodeCoin = ({ satoshis, height, spentAt = 0 }: Omit<Coin, "outpoint">): Bytes =>
  encodeRlp([satoshis, height, spentAt]);

function decodeCoin(name: string, value: Bytes): Coin {
  const [satoshis, height, spentAt] = (decodeRlp(value) as [Bytes, Bytes, Bytes]).map(toInteger);
  return {
    outpoint: name.slice(PREFIX.length),
    satoshis: satoshis as bigint,
    height: Number(height),
    ...(spentAt && { spentAt: Number(spentAt) }),
  };
}

const allCoins = (records: Records): readonly Coin[] =>
  Array.from(records.list(PREFIX), ([name, value]) => decodeCoin(name, value));

/** The unspent coins, largest first. */
export const coinsIn = (records: Records): readonly Coin[] =>
  allCoins(records)
    .filter(({ spentAt }) => spentAt === undefined)
    .sort((a, b) => Number(b.satoshis - a.satoshis));

/** The first number that no credit has yet. Only one task may assign numbers. */
export function freeCredit(records: Records): bigint {
  for (const [name] of records.list("credit/", { isReversed: true, limit: 1 })) return numberOf(name) + 1n;
  return nextCredit(records);
}

/** The changes that result from the next blocks of Bitcoin. `script` is the script that pays the bridge. */
export function afterBlocks(records: Records, blocks: readonly BitcoinBlock[], script: Bytes): readonly RecordChange[] {
  const reading = new Reading(records, script);
  for (const block of blocks) reading.take(block);
  return [...reading.changes];
}

class Reading {
  readonly changes = new Map<string, Bytes | undefined>();
  readonly #records: Records;
  readonly #script: Bytes;
  /** The coins in the records and those found since. */
  readonly #coins: Map<string, Coin>;
  #freeCredit: bigint;

  constructor(records: Records, script: Bytes) {
    this.#records = records;
    this.#script = script;
    this.#coins = new Map(allCoins(records).map((coin) => [coin.outpoint, coin]));
    this.#freeCredit = freeCredit(records);
  }

  take(block: BitcoinBlock): void {
    const { height } = block;
    const final = [...this.#coins.values()].filter(({ spentAt = height }) => spentAt < height - FINAL_AFTER);
    for (const { outpoint } of final) this.#write(outpoint, undefined);
    // A transaction that spends the bridge's coins need not contain the bridge's script, if it leaves no change. So
    // also look for the ids of the coins.
    const ids = [...this.#coins.values()].map(({ outpoint }) => Buffer.from(outpoint.slice(0, 64), "hex").reverse());
    if (!mentions(block, this.#script) && !ids.some((id) => mentions(block, id))) return;
    // Skip the coinbase. Its coins can't be spent for 100 blocks, so it is never a deposit.
    for (const transaction of transactionsOf(block).slice(1)) this.#read(transaction, height);
  }

  #read(transaction: BitcoinTransaction, height: number): void {
    const { id, inputs, outputs } = transaction;
    const spent = inputs.flatMap(({ txid, index }) => {
      const coin = this.#coins.get(`${txid}:${index}`);
      if (coin) this.#write(coin.outpoint, { ...coin, spentAt: height });
      return coin ? [coin] : [];
    });
    if (spent.length > 0) {
      const satoshis = spent.length === inputs.length ? sumOf(spent) : undefined;
      const spending = { transaction, satoshis, height, own: this.#script };
      for (const [name, value] of afterSpending(this.#records, spending)) this.changes.set(name, value);
    }
    const received = outputs.flatMap(({ value, script }, index) =>
      areEqual(script, this.#script) ? [{ outpoint: `${id}:${index}`, satoshis: value, height }] : [],
    );
    for (const coin of received) this.#write(coin.outpoint, coin);
    const to = received.length > 0 ? accountIn(outputs) : undefined;
    // After a deep reorganisation, the same deposit may appear again.
    if (!to || this.#records.get(recordNames.deposit(id))) return;
    const credit = { origin: origins.bitcoin, to, gwei: sumOf(received) * GWEI_PER_SATOSHI, source: id };
    this.changes.set(recordNames.credit(this.#freeCredit), encodeCredit(credit));
    this.changes.set(recordNames.deposit(id), fromInteger(this.#freeCredit));
    this.#freeCredit++;
  }

  #write(outpoint: string, coin: Coin | undefined): void {
    if (coin) this.#coins.set(outpoint, coin);
    else this.#coins.delete(outpoint);
    this.changes.set(recordNames.coin(outpoint), coin && encodeCoin(coin));
  }
}

/**
 * The changes after Bitcoin has undone the blocks above this height, although they had counted as confirmed. Existing
 * credits stay, and are not given again.
 */
export const afterUndoing = (records: Records, height: number): readonly RecordChange[] => [
  ...advancesAfterUndoing(records, height),
  ...payoutsAfterUndoing(records, height),
  ...allCoins(records).flatMap((coin): readonly RecordChange[] => {
    const name = recordNames.coin(coin.outpoint);
    if (coin.height > height) return [[name, undefined]];
    return (coin.spentAt ?? 0) > height ? [[name, encodeCoin({ ...coin, spentAt: undefined })]] : [];
  }),
];

/** Marks the payouts that spend an undone coin. They would look complete, since none of their coins may be left. */
function payoutsAfterUndoing(records: Records, height: number): readonly RecordChange[] {
  const undone = new Set(allCoins(records).flatMap((coin) => (coin.height > height ? [coin.outpoint] : [])));
  return lastPayouts(records)
    .filter(({ spends }) => spends.some((outpoint) => undone.has(outpoint)))
    .map(({ name }) => [recordNames.undone(name), Uint8Array.of(1)]);
}

const sumOf = (coins: readonly Pick<Coin, "satoshis">[]): bigint =>
  coins.reduce((sum, { satoshis }) => sum + satoshis, 0n);

/** The account that a payment names. Undefined if it names none or several. */
function accountIn(outputs: BitcoinTransaction["outputs"]): Bytes | undefined {
  const scripts = outputs.map(({ script }) => script);
  const [account, ...others] = scripts.filter(
    (script) => script.length === ACCOUNT_SCRIPT_BYTES && areEqual(script.subarray(0, 2), ACCOUNT_PREFIX),
  );
  return others.length === 0 ? account?.slice(2) : undefined;
}
