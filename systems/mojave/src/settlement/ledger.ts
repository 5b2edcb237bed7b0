/**
 * The ledger of the committer, the leader's task that publishes batches on Bitcoin: its UTXOs ("coins") and its mined
 * transactions, from Bitcoin's blocks alone. Each transaction spends the first output of the previous one, so there is
 * only one such "commitment chain", whoever signed it and however often. Taproot commits and reveals alternate on it. A
 * span is the run of batches that one commitment covers. A generation counts the rotations of the sequencers' key.
 */

import { areEqual, type Bytes, decodeRlp, EMPTY, encodeRlp, toInteger } from "@coracle/evm";
import type { Batch } from "../batch/batch.ts";
import {
  type BitcoinBlock,
  type BitcoinTransaction,
  containsBytes,
  type Outpoint,
  transactionsOf,
  wireTxid,
} from "../bitcoin/block.ts";
import { type BlockLocator, type ChainUpdate, decodeLocator, encodeLocator } from "../bitcoin/follow.ts";
import { MIN_COIN } from "../fees/funding.ts";
import { isSameSuccessor, type KeyHistory } from "../leader/key-history.ts";
import { commitmentIn } from "./commitment.ts";
import { advance, type CommitmentProgress, NO_PROGRESS, progressOf, withReveal } from "./progress.ts";
import { leafIn } from "./sign.ts";
import { takeoverIn } from "./takeover.ts";

export interface Coin extends Outpoint {
  readonly value: bigint;
  readonly height: number;
  readonly isCoinbase: boolean;
  /** The height of the block that spends it; 0 if it is unspent. */
  readonly spentAt: number;
  /** The generation of the key that owns it. Default: 0. */
  readonly generation?: number | undefined;
}

export interface MinedTransaction extends CommitmentProgress {
  readonly txid: string;
  readonly height: number;
  /** The value of the first output, which the next transaction spends. */
  readonly value: bigint;
  readonly script: Bytes;
  /** The hash of the script that a commit names, if the committer's key can spend it too (`sign.ts`). */
  readonly leaf?: Bytes | undefined;
  /** The total fees so far. */
  readonly fees: bigint;
  /** The number of the last takeover so far, if there is one. */
  readonly takeovers?: number;
  /** The batch of the last complete commitment so far, if the records lack it. It is not stored. */
  readonly unknownBatch?: Batch;
}

export interface CommitterLedger {
  /** Bitcoin's name for the chain, as its nodes report it. */
  readonly chain: string;
  /** The number of confirmations that a commitment needs to count as settled. */
  readonly confirmations: number;
  readonly locator: BlockLocator;
  /** The coins that were paid to the committer and are not part of the commitment chain. */
  readonly coins: readonly Coin[];
  /** The last transactions of the commitment chain, oldest first. */
  readonly minedTransactions: readonly MinedTransaction[];
}

/** How many blocks of history to keep. After a deeper reorganisation, everything is read again from the beginning. */
const KEPT_BLOCKS = 200;
/**
 * Anyone can send coins to the committer. Beyond this number, the smallest are ignored.
 * @limit mojave: UTXOs of the committer, the wallet that pays for commitments | the smallest UTXOs are ignored
 */
export const MAX_COINS = 100;

export const heightOf = ({ locator }: CommitterLedger): number => locator[0].height;

/**
 * The coins that may fund the commitment chain after this point. After a key rotation, the old wallet's coins are
 * ignored: a thief of the old key could hold up commitments by spending them.
 */
export const usableCoins = ({ coins }: CommitterLedger, after: CommitmentProgress | undefined): readonly Coin[] =>
  coins.filter(({ generation = 0 }) => generation >= (after?.generation ?? 0));

export interface LedgerContext {
  /** The scripts that pay the committer, by generation. Undefined if one is not known. */
  readonly wallets: readonly (Bytes | undefined)[];
  /** The commitment chain goes on from each takeover that it names. */
  readonly keyHistory?: KeyHistory | undefined;
  /** False for a batch that the rollup lacks, as on an old disk. */
  readonly hasBatch: (batch: Batch) => boolean;
}

/** Applies new blocks and reorganisations. After one deeper than `KEPT_BLOCKS`, the ledger starts over. */
export function follow(
  ledger: CommitterLedger,
  { undoneAbove, blocks, locator }: ChainUpdate,
  context: LedgerContext,
): CommitterLedger {
  if (undoneAbove !== undefined && undoneAbove >= 0 && undoneAbove < heightOf(ledger) - KEPT_BLOCKS)
    return { ...ledger, locator: [locator[locator.length - 1] ?? locator[0]], coins: [], minedTransactions: [] };
  const kept = undoneAbove === undefined ? ledger : withoutBlocksAbove(ledger, undoneAbove);
  const extended = blocks.reduce((soFar, block) => withBlock(soFar, block, context), kept);
  return pruned({ ...extended, locator });
}

const withoutBlocksAbove = (
  { coins, minedTransactions, ...ledger }: CommitterLedger,
  height: number,
): CommitterLedger => ({
  ...ledger,
  coins: coins
    .filter((coin) => coin.height <= height)
    .map((coin) => (coin.spentAt > height ? { ...coin, spentAt: 0 } : coin)),
  minedTransactions: minedTransactions.filter((mined) => mined.height <= height),
});

function withBlock(ledger: CommitterLedger, block: BitcoinBlock, context: LedgerContext): CommitterLedger {
  const spendable = [...ledger.coins, ...ledger.minedTransactions.slice(-1)];
  const isOfInterest =
    context.wallets.some((script) => script && containsBytes(block, script)) ||
    spendable.some(({ txid }) => containsBytes(block, wireTxid(txid)));
  if (!isOfInterest) return ledger;
  return transactionsOf(block).reduce(
    (soFar, transaction, position) => withTransaction(soFar, transaction, { ...block, position }, context),
    ledger,
  );
}

function withTransaction(
  ledger: CommitterLedger,
  transaction: BitcoinTransaction,
  { height, position }: { readonly height: number; readonly position: number },
  context: LedgerContext,
): CommitterLedger {
  const { id, inputs, outputs } = transaction;
  const spends = (coin: Coin) => !coin.spentAt && inputs.some((input) => isSameOutpoint(input, coin));
  const spent = ledger.coins.filter(spends);
  const mined =
    ownTakeover(ledger, transaction, height, context) ?? nextMined(ledger, transaction, spent, height, context);
  const receivedCoins = outputs.flatMap(({ value, script }, index) => {
    const generation = context.wallets.findIndex((wallet) => wallet && areEqual(script, wallet));
    const coin = { txid: id, index, value, height, isCoinbase: position === 0, spentAt: 0, generation };
    // Output 0 of a transaction on the commitment chain is the chain's end, not a separate coin.
    return (index > 0 || !mined) && value >= MIN_COIN && generation >= 0 ? [coin] : [];
  });
  if (!mined && spent.length === 0 && receivedCoins.length === 0) return ledger;
  return {
    ...ledger,
    coins: [
      ...ledger.coins.map((coin) => (spent.includes(coin) ? { ...coin, spentAt: height } : coin)),
      ...receivedCoins,
    ],
    minedTransactions: mined ? [...ledger.minedTransactions, mined] : ledger.minedTransactions,
  };
}

/** The transaction as the commitment chain's new end, if it is the takeover that has named one of this rollup's keys. */
function ownTakeover(
  { minedTransactions }: CommitterLedger,
  transaction: BitcoinTransaction,
  height: number,
  { keyHistory }: LedgerContext,
): MinedTransaction | undefined {
  const [last, [output]] = [minedTransactions.at(-1), transaction.outputs];
  const found = keyHistory && takeoverIn(transaction, height);
  if (!found || !last || !output || found.number <= (last.takeovers ?? 0)) return undefined;
  const generation = keyHistory.rotations.findIndex(({ takeover }) => isSameSuccessor(found, takeover)) + 1;
  if (generation === 0) return undefined;
  const end = { txid: found.txid, height, value: output.value, script: found.wallet, fees: last.fees };
  return { ...progressOf(last), ...end, upload: undefined, generation, takeovers: found.number };
}

/** The transaction as the next on the commitment chain, or undefined. The first must spend the committer's coins. */
function nextMined(
  { minedTransactions }: CommitterLedger,
  { id, inputs, outputs }: BitcoinTransaction,
  spent: readonly Coin[],
  height: number,
  { hasBatch }: LedgerContext,
): MinedTransaction | undefined {
  const [input] = inputs;
  const [output] = outputs;
  const last = minedTransactions.at(-1);
  const isNext =
    input &&
    (last ? isSameOutpoint(input, { txid: last.txid, index: 0 }) : spent.some((coin) => isSameOutpoint(input, coin)));
  if (!isNext || !output) return undefined;
  const inputSum = spent.reduce((sum, { value }) => sum + value, last?.value ?? 0n);
  const outputSum = outputs.reduce((sum, { value }) => sum + value, 0n);
  const [before, commitment] = [last ?? NO_PROGRESS, commitmentIn(input.witness)];
  const isComplete = commitment && withReveal(before.upload, commitment).isComplete;
  const unknownBatch = isComplete ? !hasBatch(commitment.batch) && commitment.batch : last?.unknownBatch;
  return {
    ...(commitment ? advance(before, commitment, hasBatch) : progressOf(before)),
    txid: id,
    height,
    value: output.value,
    // A view would keep the whole block in memory.
    script: Uint8Array.from(output.script),
    leaf: leafIn(outputs),
    fees: (last?.fees ?? 0n) + inputSum - outputSum,
    ...(last?.takeovers && { takeovers: last.takeovers }),
    ...(unknownBatch && { unknownBatch }),
  };
}

export const isSameOutpoint = (a: Outpoint, b: Outpoint): boolean => a.txid === b.txid && a.index === b.index;

function pruned({ coins, minedTransactions, ...ledger }: CommitterLedger): CommitterLedger {
  const oldestKeptHeight = ledger.locator[0].height - KEPT_BLOCKS;
  const unspent = coins
    .filter(({ spentAt }) => !spentAt)
    .sort((a, b) => (b.generation ?? 0) - (a.generation ?? 0) || Number(b.value - a.value));
  // Keep the last of the old transactions, because it has the totals of all before it.
  const firstKept = Math.max(
    0,
    minedTransactions.findLastIndex(({ height }) => height < oldestKeptHeight),
  );
  return {
    ...ledger,
    coins: [...coins.filter(({ spentAt }) => spentAt >= Math.max(1, oldestKeptHeight)), ...unspent.slice(0, MAX_COINS)],
    minedTransactions: minedTransactions.slice(firstKept),
  };
}

const txidBytes = (id: string): Bytes => Buffer.from(id, "hex");

export const encodeLedger = ({ chain, confirmations, locator, coins, minedTransactions }: CommitterLedger): Bytes =>
  encodeRlp([
    Buffer.from(chain),
    confirmations,
    encodeLocator(locator),
    coins.map((coin) => [
      txidBytes(coin.txid),
      coin.index,
      coin.value,
      coin.height,
      Number(coin.isCoinbase),
      coin.spentAt,
      ...(coin.generation ? [coin.generation] : []),
    ]),
    minedTransactions.map(minedFields),
  ]);

/** The RLP fields of a transaction. The first version reads only the first six. */
const minedFields = ({
  txid,
  height,
  value,
  script,
  batch,
  fees,
  leaf,
  spanReveals,
  hasData,
  upload,
  generation,
  takeovers,
}: MinedTransaction) => [
  ...[txidBytes(txid), height, value, script, batch, fees, leaf ?? EMPTY, spanReveals ?? 0, hasData ? 1 : 0],
  ...(upload ? [upload.id, upload.last, upload.count, upload.done] : []),
  ...(generation || takeovers ? [generation ?? 0] : []),
  ...(takeovers ? [takeovers] : []),
];

const toNumber = (value: Bytes) => Number(toInteger(value));

/** Decodes the fields after the sixth: three fixed ones, four of an upload if any, and generation and takeovers unless 0. */
function spanFields([leaf = EMPTY, spanReveals = EMPTY, hasData = EMPTY, ...rest]: readonly Bytes[]) {
  const [id, last, count, done] = rest;
  const [generation = EMPTY, takeovers] = rest.slice(done ? 4 : 0);
  return {
    leaf: leaf.length > 0 ? leaf : undefined,
    spanReveals: toNumber(spanReveals),
    hasData: hasData.length > 0,
    upload: id && last && count && done && { id, last: toInteger(last), count: toNumber(count), done: toNumber(done) },
    generation: toNumber(generation),
    ...(takeovers && { takeovers: toNumber(takeovers) }),
  };
}

type EncodedEntry = readonly [Bytes, Bytes, Bytes, Bytes, Bytes, Bytes, ...Bytes[]];

type Fields = readonly [
  chain: Bytes,
  confirmations: Bytes,
  locator: Bytes,
  coins: readonly EncodedEntry[],
  minedTransactions: readonly EncodedEntry[],
];

export function decodeLedger(bytes: Bytes): CommitterLedger {
  const [chain, confirmations, locator, coins, minedTransactions] = decodeRlp(bytes) as unknown as Fields;
  const txidText = (value: Bytes) => Buffer.from(value).toString("hex");
  return {
    chain: Buffer.from(chain).toString(),
    confirmations: toNumber(confirmations),
    locator: decodeLocator(locator),
    coins: coins.map(([txid, index, value, height, isCoinbase, spentAt, generation = EMPTY]) => ({
      txid: txidText(txid),
      index: toNumber(index),
      value: toInteger(value),
      height: toNumber(height),
      isCoinbase: isCoinbase.length > 0,
      spentAt: toNumber(spentAt),
      generation: toNumber(generation),
    })),
    minedTransactions: minedTransactions.map(([txid, height, value, script, batch, fees, ...rest]) => ({
      ...spanFields(rest),
      txid: txidText(txid),
      height: toNumber(height),
      value: toInteger(value),
      script,
      batch: toInteger(batch),
      fees: toInteger(fees),
    })),
  };
}
