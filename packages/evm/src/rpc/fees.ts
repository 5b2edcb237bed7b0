/** Fee suggestions and `eth_feeHistory`. */
import type { ChainReader, Header, PoolAccess } from "../backend.ts";
import { blobBaseFee, nextBaseFee, nextExcessBlobGas } from "../block/fees.ts";
import { type IndexedBlock, indexDecoded } from "../block/indexed.ts";
import { toQuantity } from "../bytes/hex.ts";
import { GAS_PER_BLOB } from "../forks/rules.ts";
import type { Hash } from "../types.ts";
import { type BlockNumber, isPending, latest, oldestNumber, requireHeader } from "./block-id.ts";
import type { Deadline } from "./call/deadline.ts";
import { failed, pruned } from "./errors.ts";
import { indexedBlockOf } from "./find-transaction.ts";
import type { Json } from "./format/header.ts";
import { effectiveGasPrice } from "./format/transaction.ts";

/** The default tip in wei per unit of gas, if recent transactions show no usual tip. */
const DEFAULT_TIP = 1_000_000n;
const MAX_TIP = 500n * 10n ** 9n;
const SAMPLED_BLOCKS = 20n;
const SAMPLES_PER_BLOCK = 3;
const PERCENTILE = 0.6;
const MAX_PERCENTILES = 100;

/** Returns the base fee of the next block. Undefined before London. */
export function baseFeeAfter(chain: ChainReader, header: Header): bigint | undefined {
  const rules = chain.forks.rules(header.number + 1n, header.timestamp);
  return rules.isLondon ? nextBaseFee(header) : undefined;
}

export function blobBaseFeeAfter(chain: ChainReader, header: Header): bigint {
  const { blobs } = chain.forks.rulesOf(header);
  return blobs && header.excessBlobGas !== undefined
    ? blobBaseFee(nextExcessBlobGas(header, chain.forks.rulesOf(header)), blobs)
    : 0n;
}

/** Suggests a tip like geth's oracle: a percentile of recent blocks' cheapest tips, at least the pool's minimum. */
export async function suggestTip(chain: ChainReader, pool: Pick<PoolAccess, "minimumTip">): Promise<bigint> {
  return atLeast((await pool.minimumTip?.()) ?? 0n)(usualTip(chain));
}

const atLeast = (minimum: bigint) => (tip: bigint) => (tip > minimum ? tip : minimum);

/** This and the other caches here keep an entry for as long as the chain caches its header. */
const usualTips = new WeakMap<Header, bigint>();

function usualTip(chain: ChainReader): bigint {
  const head = requireHeader(chain, latest).value;
  const tip = usualTips.get(head) ?? usualTipAt(chain, head);
  usualTips.set(head, tip);
  return tip;
}

function usualTipAt(chain: ChainReader, head: Header): bigint {
  const tips: bigint[] = [];
  for (let number = head.number; number > 0n && number > head.number - SAMPLED_BLOCKS; number--) {
    const hash = chain.hashAt(number);
    if (hash) tips.push(...samplesOf(chain, hash));
  }
  if (tips.length === 0) return DEFAULT_TIP;
  const tip = tips.sort(ascending)[Math.floor((tips.length - 1) * PERCENTILE)]!;
  return tip < MAX_TIP ? tip : MAX_TIP;
}

/** Caches each block's cheapest tips, because wallets ask before each payment. */
const samples = new WeakMap<Header, readonly bigint[]>();

function samplesOf(chain: ChainReader, hash: Hash): readonly bigint[] {
  const header = chain.header(hash);
  const known = header && samples.get(header);
  if (known) return known;
  const block = indexedBlockOf(chain, hash);
  const found = block ? tipsOf(block).slice(0, SAMPLES_PER_BLOCK) : [];
  if (header && block) samples.set(header, found);
  return found;
}

/** Returns the tips of a block in ascending order, without transactions that paid (almost) none. */
const tipsOf = (block: IndexedBlock): bigint[] =>
  Array.from({ length: block.transactionCount }, (_, index) => tipAt(block, index))
    .filter((tip) => tip > 1n)
    .sort(ascending);

function tipAt(block: IndexedBlock, index: number): bigint {
  const { baseFeePerGas } = block.header;
  const tip = effectiveGasPrice(block.feeCaps(index), baseFeePerGas) - (baseFeePerGas ?? 0n);
  // System transactions pay nothing, not even the base fee.
  return tip < 0n ? 0n : tip;
}

const ascending = (a: bigint, b: bigint): number => (a < b ? -1 : a > b ? 1 : 0);

/** A block for the fee history. The pending block is not stored, so its transactions are loaded separately. */
interface HistoryBlock {
  readonly header: Header;
  readonly body: () => IndexedBlock | undefined;
}

function storedBlock(chain: ChainReader, number: bigint): HistoryBlock {
  const { hash, value: header } = requireHeader(chain, { number });
  return { header, body: () => indexedBlockOf(chain, hash) };
}

export interface FeeHistoryRequest {
  readonly count: bigint;
  readonly newest: BlockNumber;
  readonly percentiles: readonly number[];
  /** The maximum number of blocks. */
  readonly cap: number;
  /** Starts the time limit, which must not count the wait for the chain's thread. */
  readonly startDeadline: () => Deadline;
}

/** Answers `eth_feeHistory`. The list of base fees has one more entry than there are blocks, for the next block. */
export async function feeHistory(
  chain: ChainReader,
  pool: Pick<PoolAccess, "pendingBlock" | "minimumTip">,
  { count, newest, percentiles, cap, startDeadline }: FeeHistoryRequest,
): Promise<Json> {
  requirePercentiles(percentiles);
  if (count < 1n) return { oldestBlock: "0x0", gasUsedRatio: null };
  // Wallets such as MetaMask and cast take their tip from the rewards, so none is shown that the pool would refuse.
  const raiseToMinimum = atLeast(percentiles.length > 0 && pool.minimumTip ? await pool.minimumTip() : 0n);
  const head = requireHeader(chain, latest).value.number;
  if ("number" in newest && newest.number > head)
    throw failed(`request beyond head block: requested ${newest.number}, head ${head}`);
  const pending = isPending(newest) ? await pool.pendingBlock() : undefined;
  const last = pending?.block.header.number ?? requireHeader(chain, newest).value.number;
  const blocks = [count, BigInt(cap), last + 1n - oldestNumber(chain)].reduce((a, b) => (a < b ? a : b));
  if (last < oldestNumber(chain)) throw pruned();
  const oldest = last + 1n - blocks;
  const deadline = startDeadline();
  const key = percentiles.join();
  const rows = Array.from({ length: Number(blocks) }, (_, i) => {
    if (deadline.shouldAbort()) throw deadline.error();
    const number = oldest + BigInt(i);
    const isStored = pending === undefined || number < last;
    const found = isStored
      ? storedBlock(chain, number)
      : { header: pending.block.header, body: () => indexDecoded(pending.block, pending.receipts) };
    return cachedFees(found.header, key, () => feesOf(chain, found, percentiles));
  });
  const newestRow = rows.at(-1)!;
  return {
    oldestBlock: toQuantity(oldest),
    ...(percentiles.length > 0 && { reward: rows.map(({ rewards }) => rewards.map(raiseToMinimum).map(toQuantity)) }),
    baseFeePerGas: [...rows.map(({ baseFee }) => baseFee), newestRow.nextBaseFee].map(toQuantity),
    gasUsedRatio: rows.map(({ gasUsedRatio }) => gasUsedRatio),
    baseFeePerBlobGas: [...rows.map(({ blobFee }) => blobFee), newestRow.nextBlobFee].map(toQuantity),
    blobGasUsedRatio: rows.map(({ blobGasUsedRatio }) => blobGasUsedRatio),
  };
}

type BlockFees = ReturnType<typeof feesOf>;

/** By block and percentiles, as in geth: a wallet always asks for the same ones, and they need the whole block. */
const knownFees = new WeakMap<Header, Map<string, BlockFees>>();
const MAX_PERCENTILE_LISTS = 4;

function cachedFees(header: Header, percentiles: string, compute: () => BlockFees): BlockFees {
  const known = knownFees.get(header) ?? new Map<string, BlockFees>();
  const fees = known.get(percentiles) ?? compute();
  knownFees.set(header, known.set(percentiles, fees));
  if (known.size > MAX_PERCENTILE_LISTS) known.delete(known.keys().next().value!);
  return fees;
}

function feesOf(chain: ChainReader, { header, body }: HistoryBlock, percentiles: readonly number[]) {
  const { blobs } = chain.forks.rulesOf(header);
  const maxBlobGas = (blobs?.max ?? 0) * Number(GAS_PER_BLOB);
  return {
    baseFee: header.baseFeePerGas ?? 0n,
    nextBaseFee: baseFeeAfter(chain, header) ?? 0n,
    blobFee: header.excessBlobGas === undefined ? 0n : blobBaseFee(header.excessBlobGas, blobs),
    nextBlobFee: blobBaseFeeAfter(chain, header),
    gasUsedRatio: Number(header.gasUsed) / Number(header.gasLimit),
    blobGasUsedRatio: maxBlobGas === 0 ? 0 : Number(header.blobGasUsed ?? 0n) / maxBlobGas,
    rewards: percentiles.length === 0 ? [] : rewardsOf(body(), percentiles),
  };
}

/** Returns the tips at these percentiles of the gas that the block used. */
function rewardsOf(block: IndexedBlock | undefined, percentiles: readonly number[]): bigint[] {
  if (!block || (block.transactionCount > 0 && !block.receipt(0)))
    throw failed("receipts of this block are not available");
  const paid = gasByTip(block);
  if (paid.length === 0) return percentiles.map(() => 0n);
  let at = 0;
  let gas = paid[0]!.gas;
  return percentiles.map((percent) => {
    const threshold = BigInt(Math.floor((Number(block.header.gasUsed) * percent) / 100));
    while (gas < threshold && at < paid.length - 1) gas += paid[++at]!.gas;
    return paid[at]!.tip;
  });
}

/** In ascending order of tips. Blocks are mostly ordered by tip, so neighbours with the same one share an entry. */
function gasByTip(block: IndexedBlock): readonly { tip: bigint; gas: bigint }[] {
  const runs: { tip: bigint; gasBefore: bigint }[] = [];
  for (let index = 0; index < block.transactionCount; index++) {
    const tip = tipAt(block, index);
    if (tip !== runs.at(-1)?.tip) runs.push({ tip, gasBefore: block.gasBefore(index) });
  }
  const total = block.gasBefore(block.transactionCount);
  return runs
    .map(({ tip, gasBefore }, i) => ({ tip, gas: (runs[i + 1]?.gasBefore ?? total) - gasBefore }))
    .sort((a, b) => ascending(a.tip, b.tip));
}

function requirePercentiles(percentiles: readonly number[]): void {
  if (percentiles.length > MAX_PERCENTILES)
    throw failed(`invalid reward percentile: over the query limit ${MAX_PERCENTILES}`);
  for (const [i, percent] of percentiles.entries()) {
    if (!(percent >= 0 && percent <= 100)) throw failed(`invalid reward percentile: ${percent.toFixed(6)}`);
    const before = percentiles[i - 1];
    if (before !== undefined && percent <= before)
      throw failed(`invalid reward percentile: #${i - 1}:${before.toFixed(6)} >= #${i}:${percent.toFixed(6)}`);
  }
}
