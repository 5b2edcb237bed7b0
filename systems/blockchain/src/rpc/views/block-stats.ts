/** The figures of `getblockstats` for one block. Amounts are in satoshis, rates per virtual byte. */
import type { Coin } from "../../chain/types.ts";
import type { Block } from "../../primitives/block.ts";
import { hasWitness, isCoinbase, type TxOutput, totalSize, txWeight } from "../../primitives/transaction.ts";
import { isUnspendable } from "../../script/programs.ts";

/** What a coin takes besides its output, in Bitcoin Core's count: outpoint, height and coinbase flag. */
const COIN_OVERHEAD_BYTES = 41;
const PERCENTILES = [10, 25, 50, 75, 90];

/** What the figures need to know of a transaction that is not a coinbase. */
interface TransactionStats {
  readonly size: number;
  readonly weight: number;
  readonly isSegwit: boolean;
  readonly inputs: number;
  readonly paid: number;
  readonly fee: number;
  readonly feeRate: number;
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, value) => total + value, 0);
const quotient = (a: number, b: number): number => (b === 0 ? 0 : Math.trunc(a / b));
/** Math.min and Math.max take too many arguments for the stack if a block is full. */
const min = (numbers: readonly number[]): number => numbers.reduce((a, b) => Math.min(a, b), numbers[0] ?? 0);
const max = (numbers: readonly number[]): number => numbers.reduce((a, b) => Math.max(a, b), 0);

function truncatedMedian(numbers: readonly number[]): number {
  const sorted = numbers.toSorted((a, b) => a - b);
  const middle = Math.floor(sorted.length / 2);
  if (sorted.length % 2 === 1) return sorted[middle] as number;
  return sorted.length === 0 ? 0 : quotient((sorted[middle - 1] as number) + (sorted[middle] as number), 2);
}

/** Fee rates that are reached when so many percent of the weight are counted, from the cheapest transaction on. */
function feeRatePercentiles(transactions: readonly TransactionStats[]): readonly number[] {
  const sorted = transactions.toSorted((a, b) => a.feeRate - b.feeRate || a.weight - b.weight);
  const total = sum(transactions.map(({ weight }) => weight));
  let [weightSoFar, next] = [0, 0];
  return PERCENTILES.map((percent) => {
    while (next < sorted.length && weightSoFar < (total * percent) / 100)
      weightSoFar += (sorted[next++] as TransactionStats).weight;
    return sorted[Math.max(0, next - 1)]?.feeRate ?? 0;
  });
}

const coinBytes = ({ script }: Pick<TxOutput, "script">): number =>
  8 + (script.length < 0xfd ? 1 : 3) + script.length + COIN_OVERHEAD_BYTES;

function measure(tx: Block["transactions"][number], spent: readonly Coin[]): TransactionStats {
  const weight = txWeight(tx);
  const paid = sum(tx.outputs.map(({ value }) => value));
  const fee = sum(spent.map(({ value }) => value)) - paid;
  const feeRate = quotient(fee * 4, weight);
  return { size: totalSize(tx), weight, isSegwit: hasWitness(tx), inputs: tx.inputs.length, paid, fee, feeRate };
}

/** `spent` has the coins that each transaction spends. */
export function blockStats(block: Block, spent: readonly (readonly Coin[])[], isGenesis: boolean) {
  const transactions = block.transactions.flatMap((tx, at) => (isCoinbase(tx) ? [] : [measure(tx, spent[at] ?? [])]));
  const listOf = (name: "size" | "weight" | "inputs" | "paid" | "fee" | "feeRate") =>
    transactions.map((tx) => tx[name]);
  const [sizes, fees, rates] = [listOf("size"), listOf("fee"), listOf("feeRate")];
  const segwit = transactions.filter(({ isSegwit }) => isSegwit);
  const outputs = block.transactions.flatMap((tx) => tx.outputs);
  // Nobody can spend the output of genesis, so it is not among the coins.
  const stored = isGenesis ? [] : outputs.filter(({ script }) => !isUnspendable(script));
  const inputs = sum(listOf("inputs"));
  const freedBytes = sum(spent.flat().map(coinBytes));
  const weight = sum(listOf("weight"));
  const fee = sum(fees);
  return {
    avgfee: quotient(fee, transactions.length),
    avgfeerate: quotient(fee * 4, weight),
    avgtxsize: quotient(sum(sizes), transactions.length),
    feerate_percentiles: feeRatePercentiles(transactions),
    ins: inputs,
    maxfee: max(fees),
    maxfeerate: max(rates),
    maxtxsize: max(sizes),
    medianfee: truncatedMedian(fees),
    mediantxsize: truncatedMedian(sizes),
    minfee: min(fees),
    minfeerate: min(rates),
    mintxsize: min(sizes),
    outs: outputs.length,
    swtotal_size: sum(segwit.map((tx) => tx.size)),
    swtotal_weight: sum(segwit.map((tx) => tx.weight)),
    swtxs: segwit.length,
    total_out: sum(listOf("paid")),
    total_size: sum(sizes),
    total_weight: weight,
    totalfee: fee,
    txs: block.transactions.length,
    utxo_increase: outputs.length - inputs,
    utxo_size_inc: sum(outputs.map(coinBytes)) - freedBytes,
    utxo_increase_actual: stored.length - inputs,
    utxo_size_inc_actual: sum(stored.map(coinBytes)) - freedBytes,
  };
}
