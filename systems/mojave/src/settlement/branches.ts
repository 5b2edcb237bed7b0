/**
 * Counts what this disk and the foreign commitments have since they parted. One of the two must be given up, and Bitcoin
 * can't tell which copy is production, so an operator decides by these counts. No block is executed for them.
 */
import { setImmediate } from "node:timers/promises";
import { areEqual, type ChainReader, decodeTransaction, EMPTY, encodeRlp, keccak256 } from "@coracle/evm";
import { batchOf } from "../batch/batch.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { isPruned } from "../bitcoin/errors.ts";
import { dataOf } from "../data/blocks.ts";
import { type BlockData, decodePayload } from "../data/payload.ts";
import { codeOf } from "../errors.ts";
import type { Records } from "../records/records.ts";
import { WITHDRAWALS_ADDRESS } from "../rules/addresses.ts";
import type { BranchContents, Branches, ForeignCommitment } from "./authority.ts";
import type { Commitment } from "./commitment.ts";
import type { CommitterLedger } from "./ledger.ts";
import { readReveal } from "./reveal.ts";

export interface BranchSources {
  readonly bitcoin: Pick<Bitcoin, "hashAt" | "block">;
  readonly chain: Pick<ChainReader, "hashAt" | "block">;
  /** Of the newest block here. */
  readonly height: bigint;
  readonly records: Records;
  readonly ledger: CommitterLedger;
  readonly foreign: readonly ForeignCommitment[];
  readonly signal: AbortSignal;
}

/** Each costs a block from the Bitcoin node. What a longer branch has stays unknown. */
const MAX_MINED_TRANSACTIONS = 128;
const NOTHING: BranchContents = { transactions: 0, withdrawals: 0, credits: 0 };

/** Undefined if this disk has pruned the blocks. Rejects with BitcoinError if a later attempt may succeed. */
export async function compareBranches(sources: BranchSources): Promise<Branches | undefined> {
  const { records, ledger, height, signal } = sources;
  const found = await foreignBranch(sources).catch((error: unknown) => {
    if (!isPruned(error) && codeOf(error) !== "invalid") throw error;
  });
  const commonHeight =
    found?.commonHeight ?? batchOf(records, ledger.minedTransactions.at(-1)?.batch ?? 0n)?.last ?? 0n;
  let own = NOTHING;
  for (let number = commonHeight + 1n; number <= height; number++) {
    const block = ownBlock(sources, number);
    if (!block) return undefined;
    own = withBlock(own, block);
    await setImmediate(undefined, { signal });
  }
  return { commonHeight, own, foreign: found?.contents };
}

async function foreignBranch(sources: BranchSources) {
  const data = await foreignData(sources);
  if (!data) return undefined;
  let [commonHeight, hasParted, contents] = [data.first - 1n, false, NOTHING];
  for (const payload of data.payloads)
    for (const block of await decodePayload(payload)) {
      hasParted ||= !isSameBlock(block, ownBlock(sources, commonHeight + 1n));
      if (hasParted) contents = withBlock(contents, block);
      else commonHeight++;
      await setImmediate(undefined, { signal: sources.signal });
    }
  return { commonHeight, contents };
}

/** The data of all blocks from one whose parent is here to the newest foreign one. Undefined if any is missing. */
async function foreignData(sources: BranchSources) {
  if (sources.foreign.some(({ height }) => height === undefined)) return undefined;
  const payloads: Uint8Array[] = [];
  const parts: Uint8Array[] = [];
  let wantedHash: Uint8Array | undefined;
  for await (const { batch, span } of revealsFromNewest(sources)) {
    if (!span?.part || !areEqual(batch.hash, wantedHash ?? batch.hash)) return undefined;
    parts.unshift(span.part.data);
    if (span.part.index > 0) continue;
    const payload = Buffer.concat(parts.splice(0));
    if (!areEqual(keccak256(payload), span.part.id)) return undefined;
    payloads.unshift(payload);
    wantedHash = span.parentHash;
    if (areEqual(sources.chain.hashAt(span.first - 1n) ?? EMPTY, wantedHash)) return { first: span.first, payloads };
  }
  return undefined;
}

async function* revealsFromNewest({ bitcoin, ledger, foreign }: BranchSources): AsyncGenerator<Commitment> {
  yield* foreign.flatMap(({ reveal }) => reveal ?? []).reverse();
  for (const mined of ledger.minedTransactions.slice(-MAX_MINED_TRANSACTIONS).reverse()) {
    const commitment = await readReveal(bitcoin, mined);
    if (commitment) yield commitment;
  }
}

function ownBlock({ chain, records }: BranchSources, number: bigint): BlockData | undefined {
  const hash = chain.hashAt(number);
  const block = hash && chain.block(hash);
  return block && dataOf(block, records);
}

/** On the same parent, these fields determine a block. */
const fieldsOf = ({ timestamp, extraData, transactions, mints }: BlockData) =>
  encodeRlp([timestamp, extraData, transactions, mints.map(({ origin, to, gwei }) => [origin, to, gwei])]);

const isSameBlock = (a: BlockData, b: BlockData | undefined): boolean =>
  b !== undefined && areEqual(fieldsOf(a), fieldsOf(b));

const isWithdrawal = (encoded: Uint8Array): boolean =>
  areEqual(decodeTransaction(encoded).to ?? EMPTY, WITHDRAWALS_ADDRESS);

const withBlock = (sum: BranchContents, { transactions, mints }: BlockData): BranchContents => ({
  transactions: sum.transactions + transactions.length,
  withdrawals: sum.withdrawals + transactions.filter(isWithdrawal).length,
  credits: sum.credits + mints.filter(({ gwei }) => gwei > 0n).length,
});
