/**
 * Leaders may end at any call. Bitcoin reorganises, forgets unconfirmed transactions, becomes unreachable, and mines
 * what it likes. Each batch must be committed once, in order. `SETTLEMENT_SEEDS=1000` runs more seeds, and
 * `SETTLEMENT_SEED=7,12` only these.
 */
import { addressOfKey } from "@coracle/evm";
import { Random } from "@coracle/sim";
import { seedCount } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import { recordNames } from "../../src/records/names.ts";
import { committerWallet } from "../../src/settlement/committer.ts";
import { readCommitments } from "../../src/settlement/reader.ts";
import { settlementStatus } from "../../src/settlement/status.ts";
import { CommitmentSubmitter } from "../../src/settlement/submitter.ts";
import { proven } from "../support/batches.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { faulty } from "../support/faulty.ts";
import { tempChain } from "../support/temporary.ts";
import { testTerm } from "../support/term.ts";

const SEEDS = process.env.SETTLEMENT_SEED
  ? process.env.SETTLEMENT_SEED.split(",").map(Number)
  : Array.from({ length: Number(process.env.SETTLEMENT_SEEDS ?? seedCount(8)) }, (_, seed) => seed);
const BATCHES = 5;
const OPTIONS = { confirmations: 2, maxFeeRate: 1000, fromHeight: 0 };

const chain = await tempChain();

const key = new Uint8Array(32).fill(8);
const wallet = committerWallet(key, "regtest");

const happenings = [
  (bitcoin, random) => bitcoin.mine(1, random.int(4)),
  (bitcoin, random) => bitcoin.mine(1 + random.int(4)),
  (bitcoin) => bitcoin.mine(4, 0),
  (bitcoin, random) => bitcoin.reorganise(1 + random.int(10), [], random.int(5)),
  (bitcoin) => bitcoin.forget(),
  (bitcoin, random) => bitcoin.pay([{ satoshis: BigInt(20_000 + random.int(100_000)), script: wallet.script }]),
  (bitcoin, random) => {
    bitcoin.fee = 1 + random.int(30);
  },
];

async function settle(term, bitcoin) {
  try {
    return await new CommitmentSubmitter(term, bitcoin, wallet, OPTIONS).round();
  } catch (error) {
    if (!term.signal.aborted) throw error;
    return undefined;
  }
}

describe("commitments", { timeout: 120_000 }, () => {
  it.each(SEEDS)("are each on Bitcoin once, in order (seed %i)", async (seed) => {
    const random = new Random(seed);
    const bitcoin = new FakeBitcoin();
    bitcoin.pay([{ satoshis: 50_000_000n, script: wallet.script }]);
    bitcoin.mine(12);
    let term = testTerm(chain, { key });
    const committed = async () =>
      (await readCommitments(bitcoin, { chainId: 1729n, sequencer: addressOfKey(key) })).map(
        ({ batch }) => batch.number,
      );
    for (let step = 0, batches = 0; step < 60; step++) {
      if (batches < BATCHES && random.chance(0.2)) await term.next().record(proven(BigInt(++batches)));
      random.pick(happenings)(bitcoin, random);
      await settle(faulty(term, random, term, 0.02), faulty(bitcoin, random, term, 0.02));
      term = term.next();
      const found = await committed();
      expect(found).toEqual(found.map((_, index) => BigInt(index + 1)));
    }
    // Then there are no more faults.
    await term.record(Array.from({ length: BATCHES }, (_, index) => proven(BigInt(index + 1))).flat());
    for (let round = 0; round < 12 && (await committed()).length < BATCHES; round++) {
      expect((await settle(term, bitcoin)) ?? "").toMatch(round === 0 ? /^$|has missed 12 blocks/ : /^$/);
      bitcoin.mine();
    }
    expect(await committed()).toHaveLength(BATCHES);
    await settle(term, bitcoin);
    expect(settlementStatus(term.records)).toMatchObject({ committed: BATCHES, proven: BATCHES });
    expect(term.records.get(recordNames.commitment(BigInt(BATCHES)))).toBeDefined();
  });
});
