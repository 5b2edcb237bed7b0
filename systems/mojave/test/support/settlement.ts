/** The committer and the prover of a rollup whose key is `KEY`. */
import { lastProven } from "../../src/batch/proof.ts";
import type { Bitcoin } from "../../src/bitcoin/client.ts";
import type { LeaderTask } from "../../src/leader/task.ts";
import { recordNames } from "../../src/records/names.ts";
import { walletOf } from "../../src/settlement/committer.ts";
import { CommitmentSubmitter } from "../../src/settlement/submitter.ts";
import { FakeBitcoin } from "./bitcoin.ts";
import { KEY, type TestRollup, WALLET } from "./rollup.ts";
import { testTerm } from "./term.ts";

/** A Bitcoin on which the committer has coins. */
export function funded(blocks = 1): FakeBitcoin {
  const bitcoin = new FakeBitcoin();
  bitcoin.pay([{ satoshis: 10n ** 8n, script: WALLET.script }]);
  bitcoin.mine(blocks);
  return bitcoin;
}

/** One round of a new leader's committer. Resolves with its problem. */
export function settle({ chain, records }: Pick<TestRollup, "chain" | "records">, bitcoin: Bitcoin, given = {}) {
  const term = testTerm(chain, { key: KEY, records });
  const options = { confirmations: 1, maxFeeRate: 100, fromHeight: 0, ...given };
  return new CommitmentSubmitter(term, bitcoin, walletOf(term, "regtest"), options).round();
}

/** Records a made-up proof for each batch. */
export const fakeProofs: LeaderTask = {
  name: "proofs",
  isVital: false,
  async run({ signal, records, record, nextChange }) {
    for (let next = lastProven(records) + 1n; !signal.aborted;)
      if (records.get(recordNames.batch(next))) await record([[recordNames.proof(next++), Buffer.from("proof")]]);
      else await nextChange(1_000);
  },
};
