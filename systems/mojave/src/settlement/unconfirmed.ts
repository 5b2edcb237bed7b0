/** Finds the commitments in Bitcoin's mempool that another copy of the rollup has sent, or sequencers whose disks are lost. */
import type { ChainReader } from "@coracle/evm";
import { hasBatch } from "../batch/batch.ts";
import { type Outpoint, outpointOf, readTransaction } from "../bitcoin/block.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import type { Records } from "../records/records.ts";
import { type ForeignCommitment, foreignTo } from "./authority.ts";
import { type Commitment, commitmentIn } from "./commitment.ts";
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
    const reveals = await revealsAfter(bitcoin, start);
    if (reveals)
      return reveals.flatMap((reveal) => {
        const foreign = !hasBatch(records, reveal.batch) && foreignTo(chain, reveal.batch, false);
        return foreign ? { ...foreign, reveal } : [];
      });
    if (last && !hasSigned) return [{ id: outpointOf(start), isMined: false }];
  }
  return [];
}

/** The commitments in the unconfirmed transactions that follow this output. Undefined if the node shows none. */
async function revealsAfter(
  bitcoin: UnconfirmedSources["bitcoin"],
  start: Outpoint,
): Promise<Commitment[] | undefined> {
  const reveals: Commitment[] = [];
  for (let depth = 0, outpoint = start; depth < MAX_DEPTH; depth++) {
    const spender = await bitcoin.mempoolSpender(outpoint);
    if (!spender) return depth === 0 ? undefined : reveals;
    const { id, inputs } = readTransaction(spender.raw);
    const commitment = commitmentIn(inputs[0]?.witness ?? []);
    if (commitment) reveals.push(commitment);
    outpoint = { txid: id, index: 0 };
  }
  return reveals;
}
