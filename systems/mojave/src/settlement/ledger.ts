/**
 * What the committer knows from Bitcoin's blocks alone: its coins and the line of its transactions.
 *
 * Each transaction of the line spends the first output of the previous one. So there is only one line, whoever signed
 * its transactions and however often. Commits and reveals alternate on it.
 */
import { areEqual, type Bytes, decodeRlp, EMPTY, encodeRlp, toInteger } from "@coracle/evm";
import type { Batch } from "../batch/batch.ts";
import {
  type BitcoinBlock,
  type BitcoinTransaction,
  mentionOf,
  mentions,
  type Outpoint,
  transactionsOf,
} from "../bitcoin/block.ts";
import { decodeTrail, encodeTrail, type Step, type Trail } from "../bitcoin/follow.ts";
import { commitmentIn } from "./commitment.ts";
import { advance, NO_PROGRESS, type Progress, progressOf } from "./progress.ts";
import { leafIn } from "./sign.ts";

export interface Coin extends Outpoint {
  readonly value: bigint;
  readonly height: number;
  readonly isCoinbase: boolean;
  /** The height of the block that spends it; 0 if it is unspent. */
  readonly spentAt: number;
  /** The number of rotations before the key whose wallet has it. Default: 0. */
  readonly generation?: number | undefined;
}

export interface Link extends Progress {
  readonly txid: string;
  readonly height: number;
  /** The value of the first output, which the next transaction spends. */
  readonly value: bigint;
  readonly script: Bytes;
  /** The hash of the script that a commit names, if the committer's key can spend it too (`sign.ts`). */
  readonly leaf?: Bytes | undefined;
  /** The total fees so far. */
  readonly fees: bigint;
}

export interface Ledger {
  /** Bitcoin's name for the chain, as its nodes report it. */
  readonly chain: string;
  /** The number of confirmations that a commitment needs to count as settled. */
  readonly confirmations: number;
  readonly trail: Trail;
  /** The coins that were paid to the committer and are not part of the line. */
  readonly coins: readonly Coin[];
  /** The last transactions of the line, oldest first. */
  readonly links: readonly Link[];
}

/** How many blocks of history to keep. After a deeper reorganisation, everything is read again from the beginning. */
const KEPT_BLOCKS = 200;
/** Anyone can send coins to the committer. Beyond this number, the smallest are ignored. */
const MAX_COINS = 100;
const MIN_SATOSHIS = 1000n;

export const heightOf = ({ trail }: Ledger): number => trail[0].height;

/**
 * The coins that may be added to the line after this point. Once it has left a wallet, that wallet's coins are ignored:
 * a thief of the old key could hold up commitments by spending them.
 */
export const usableCoins = ({ coins }: Ledger, after: Progress | undefined): readonly Coin[] =>
  coins.filter(({ generation = 0 }) => generation >= (after?.generation ?? 0));

export interface Own {
  /** The scripts that pay the committer, by generation. Undefined if one is not known. */
  readonly wallets: readonly (Bytes | undefined)[];
  /**
   * Returns false for a batch that the rollup no longer has because an old backup was restored. Its number is then
   * committed again.
   */
  readonly hasBatch: (batch: Batch) => boolean;
}

export function follow(ledger: Ledger, { undoneAbove, blocks, trail }: Step, own: Own): Ledger {
  if (undoneAbove !== undefined && undoneAbove >= 0 && undoneAbove < heightOf(ledger) - KEPT_BLOCKS)
    return { ...ledger, trail: [trail[trail.length - 1] ?? trail[0]], coins: [], links: [] };
  const kept = undoneAbove === undefined ? ledger : withoutBlocksAbove(ledger, undoneAbove);
  const taken = blocks.reduce((known, block) => withBlock(known, block, own), kept);
  return withoutTheOld({ ...taken, trail });
}

const withoutBlocksAbove = ({ coins, links, ...ledger }: Ledger, height: number): Ledger => ({
  ...ledger,
  coins: coins
    .filter((coin) => coin.height <= height)
    .map((coin) => (coin.spentAt > height ? { ...coin, spentAt: 0 } : coin)),
  links: links.filter((link) => link.height <= height),
});

function withBlock(ledger: Ledger, block: BitcoinBlock, own: Own): Ledger {
  const spendable = [...ledger.coins, ...ledger.links.slice(-1)];
  const isOfInterest =
    own.wallets.some((script) => script && mentions(block, script)) ||
    spendable.some(({ txid }) => mentions(block, mentionOf(txid)));
  if (!isOfInterest) return ledger;
  return transactionsOf(block).reduce(
    (known, transaction, position) => withTransaction(known, transaction, { ...block, position }, own),
    ledger,
  );
}

function withTransaction(
  ledger: Ledger,
  transaction: BitcoinTransaction,
  { height, position }: { readonly height: number; readonly position: number },
  own: Own,
): Ledger {
  const { id, inputs, outputs } = transaction;
  const spends = (coin: Coin) => !coin.spentAt && inputs.some((input) => isSame(input, coin));
  const spent = ledger.coins.filter(spends);
  const link = nextLink(ledger, transaction, spent, height, own);
  const paid = outputs.flatMap(({ value, script }, index) => {
    const generation = own.wallets.findIndex((wallet) => wallet && areEqual(script, wallet));
    const coin = { txid: id, index, value, height, isCoinbase: position === 0, spentAt: 0, generation };
    return (index > 0 || !link) && value >= MIN_SATOSHIS && generation >= 0 ? [coin] : [];
  });
  if (!link && spent.length === 0 && paid.length === 0) return ledger;
  return {
    ...ledger,
    coins: [...ledger.coins.map((coin) => (spent.includes(coin) ? { ...coin, spentAt: height } : coin)), ...paid],
    links: link ? [...ledger.links, link] : ledger.links,
  };
}

/**
 * The transaction as part of the line. Undefined if it does not belong to it. The first one must spend the committer's
 * coins.
 */
function nextLink(
  { links }: Ledger,
  { id, inputs, outputs }: BitcoinTransaction,
  spent: readonly Coin[],
  height: number,
  { hasBatch }: Own,
): Link | undefined {
  const [input] = inputs;
  const [output] = outputs;
  const last = links.at(-1);
  const isNext =
    input && (last ? isSame(input, { txid: last.txid, index: 0 }) : spent.some((coin) => isSame(input, coin)));
  if (!isNext || !output) return undefined;
  const had = spent.reduce((sum, { value }) => sum + value, last?.value ?? 0n);
  const left = outputs.reduce((sum, { value }) => sum + value, 0n);
  const [before, commitment] = [last ?? NO_PROGRESS, commitmentIn(input.witness)];
  return {
    ...(commitment ? advance(before, commitment, hasBatch) : progressOf(before)),
    txid: id,
    height,
    value: output.value,
    // A view would keep the whole block in memory.
    script: Uint8Array.from(output.script),
    leaf: leafIn(outputs),
    fees: (last?.fees ?? 0n) + had - left,
  };
}

export const isSame = (one: Outpoint, other: Outpoint): boolean => one.txid === other.txid && one.index === other.index;

function withoutTheOld({ coins, links, ...ledger }: Ledger): Ledger {
  const since = ledger.trail[0].height - KEPT_BLOCKS;
  const unspent = coins
    .filter(({ spentAt }) => !spentAt)
    .sort((one, other) => (other.generation ?? 0) - (one.generation ?? 0) || Number(other.value - one.value));
  // Keep the last of the old transactions, because it has the totals of all before it.
  const firstKept = Math.max(
    0,
    links.findLastIndex(({ height }) => height < since),
  );
  return {
    ...ledger,
    coins: [...coins.filter(({ spentAt }) => spentAt >= Math.max(1, since)), ...unspent.slice(0, MAX_COINS)],
    links: links.slice(firstKept),
  };
}

const fromId = (id: string): Bytes => Buffer.from(id, "hex");

export const encodeLedger = ({ chain, confirmations, trail, coins, links }: Ledger): Bytes =>
  encodeRlp([
    Buffer.from(chain),
    confirmations,
    encodeTrail(trail),
    coins.map((coin) => [
      fromId(coin.txid),
      coin.index,
      coin.value,
      coin.height,
      Number(coin.isCoinbase),
      coin.spentAt,
      ...(coin.generation ? [coin.generation] : []),
    ]),
    links.map(linkFields),
  ]);

/** The first version reads only the first six. */
const linkFields = ({ txid, height, value, script, batch, fees, leaf, posts, hasData, upload, generation }: Link) => [
  ...[fromId(txid), height, value, script, batch, fees, leaf ?? EMPTY, posts ?? 0, hasData ? 1 : 0],
  ...(upload ? [upload.id, upload.last, upload.count, upload.done] : []),
  ...(generation ? [generation] : []),
];

const number = (value: Bytes) => Number(toInteger(value));

/** After the first three come four fields of an upload, if there is one, and the generation, unless it is 0. */
function spanFields([leaf = EMPTY, posts = EMPTY, hasData = EMPTY, ...rest]: readonly Bytes[]) {
  const [id, last, count, done] = rest;
  return {
    leaf: leaf.length > 0 ? leaf : undefined,
    posts: number(posts),
    hasData: hasData.length > 0,
    upload: id && last && count && done && { id, last: toInteger(last), count: number(count), done: number(done) },
    generation: number(rest[done ? 4 : 0] ?? EMPTY),
  };
}

type Row = readonly [Bytes, Bytes, Bytes, Bytes, Bytes, Bytes, ...Bytes[]];

type Fields = readonly [chain: Bytes, confirmations: Bytes, trail: Bytes, coins: readonly Row[], links: readonly Row[]];

export function decodeLedger(bytes: Bytes): Ledger {
  const [chain, confirmations, trail, coins, links] = decodeRlp(bytes) as unknown as Fields;
  const id = (value: Bytes) => Buffer.from(value).toString("hex");
  return {
    chain: Buffer.from(chain).toString(),
    confirmations: number(confirmations),
    trail: decodeTrail(trail),
    coins: coins.map(([txid, index, value, height, isCoinbase, spentAt, generation = EMPTY]) => ({
      txid: id(txid),
      index: number(index),
      value: toInteger(value),
      height: number(height),
      isCoinbase: isCoinbase.length > 0,
      spentAt: number(spentAt),
      generation: number(generation),
    })),
    links: links.map(([txid, height, value, script, batch, fees, ...rest]) => ({
      ...spanFields(rest),
      txid: id(txid),
      height: number(height),
      value: toInteger(value),
      script,
      batch: toInteger(batch),
      fees: toInteger(fees),
    })),
  };
}
