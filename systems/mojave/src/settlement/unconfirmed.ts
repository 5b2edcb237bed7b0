/** Finds the commitments in Bitcoin's mempool that another copy of the rollup has sent, or sequencers whose disks are lost. */
import type { ChainReader } from "@coracle/evm";
import { type Batch, hasBatch } from "../batch/batch.ts";
import { type Outpoint, outpointOf, readTransaction } from "../bitcoin/block.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import type { Records } from "../records/records.ts";
import { type ForeignCommitment, foreignTo } from "./authority.ts";
import { commitmentIn } from "./commitment.ts";
import type { CommitterLedger } from "./ledger.ts";

export interface UnconfirmedSources {
  readonly bitcoin: Pick<Bitcoin, "isSpent" | "mempoolSpender">;
  readonly records: Records;
  readonly chain: Pick<ChainReader, "hashAt">;
  readonly ledger: CommitterLedger;
  /** The end of the commitment chain with the sequencers' own unconfirmed transactions. */
  readonly ownEnd: Outpoint | undefined;
  /** Whether the sequencers have signed anything that follows the last mined transaction. */
  readonly hasSigned: boolean;
}

/** More than a chain of unconfirmed transactions can have. */
const MAX_DEPTH = 64;
/** The first commitment spends the committer's largest coins. */
const FIRST_COINS = 4;

/** Costs one call unless the mempool differs from the records. */
export async function foreignInMempool(sources: UnconfirmedSources): Promise<readonly ForeignCommitment[]> {
  const { bitcoin, records, chain, ledger, ownEnd, hasSigned } = sources;
  if (ownEnd && !(await bitcoin.isSpent(ownEnd))) return [];
  const last = ledger.minedTransactions.at(-1);
  const coins = ledger.coins.filter(({ spentAt }) => !spentAt).slice(0, FIRST_COINS);
  for (const start of last ? [{ txid: last.txid, index: 0 }] : coins) {
    const batches = await batchesAfter(bitcoin, start);
    if (batches)
      return batches.flatMap((batch) => (hasBatch(records, batch) ? [] : (foreignTo(chain, batch, false) ?? [])));
    if (last && !hasSigned) return [{ id: outpointOf(start), isMined: false }];
  }
  return [];
}

/** The batches in the unconfirmed transactions that follow this output. Undefined if the node shows no such transaction. */
async function batchesAfter(bitcoin: UnconfirmedSources["bitcoin"], start: Outpoint): Promise<Batch[] | undefined> {
  const batches: Batch[] = [];
  for (let depth = 0, outpoint = start; depth < MAX_DEPTH; depth++) {
    const spender = await bitcoin.mempoolSpender(outpoint);
    if (!spender) return depth === 0 ? undefined : batches;
    const { id, inputs } = readTransaction(spender.raw);
    const commitment = commitmentIn(inputs[0]?.witness ?? []);
    if (commitment) batches.push(commitment.batch);
    outpoint = { txid: id, index: 0 };
  }
  return batches;
}
