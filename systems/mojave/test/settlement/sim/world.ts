/**
 * The product's committer and rebuild, on a real chain whose data needs several reveals. Leaders end at any call, and all
 * disks get lost. Bitcoin reorganises, raises its fees, forgets transactions, and mines only some of them. In some
 * runs the key is rotated.
 */

import { areEqual } from "@coracle/evm";
import { Random } from "@coracle/sim";
import { lastBatch } from "../../../src/batch/batch.ts";
import { generationOf } from "../../../src/leader/key-history.ts";
import { adoptNextKey, keyHistoryIn } from "../../../src/leader/rotation.ts";
import { rebuild } from "../../../src/rebuild/backup.ts";
import { derive } from "../../../src/rebuild/derive.ts";
import { origins } from "../../../src/records/mints.ts";
import { recordNames } from "../../../src/records/names.ts";
import { orderReplacement } from "../../../src/settlement/authority.ts";
import { spanOf } from "../../../src/settlement/commitment.ts";
import { walletOf } from "../../../src/settlement/committer.ts";
import { CommitmentReader, readCommitments, readPayload, withoutReplaced } from "../../../src/settlement/reader.ts";
import { settlementStatus } from "../../../src/settlement/status.ts";
import { CommitmentSubmitter } from "../../../src/settlement/submitter.ts";
import { FakeBitcoin } from "../../support/bitcoin.ts";
import { faulty } from "../../support/faulty.ts";
import { KEY, NETWORK, openRollup, ROLLUP, type TestRollup, WALLET } from "../../support/rollup.ts";
import { type TestTerm, testTerm } from "../../support/term.ts";

const OPTIONS = { confirmations: 2, maxFeeRate: 200, fromHeight: 0, maxPartBytes: 400 };
const STEPS = 24;
const MAX_CALM_STEPS = 15;

class Broken extends Error {}

function check(holds: boolean, problem: string): void {
  if (!holds) throw new Broken(problem);
}

class World {
  readonly bitcoin = new FakeBitcoin();
  readonly #random: Random;
  rollup: TestRollup;
  rebuilds = 0;
  #leader: { readonly term: TestTerm; readonly settling: CommitmentSubmitter } | undefined;
  #crashChance = 0.02;
  /** The operator's keys, oldest first. */
  readonly #keys = [KEY];

  constructor(random: Random, rollup: TestRollup) {
    this.#random = random;
    this.rollup = rollup;
    this.bitcoin.pay([{ satoshis: 500_000_000n, script: WALLET.script }]);
    this.bitcoin.mine(12);
  }

  readonly happenings: readonly ((random: Random) => unknown)[] = [
    () => this.bitcoin.mine(),
    (random) => this.bitcoin.mine(1, random.int(6)),
    () => this.bitcoin.mine(4, 0),
    (random) => this.bitcoin.reorganise(1 + random.int(4), [], random.int(6)),
    () => this.bitcoin.forget(),
    (random) => {
      const rate = random.pick([0, 0, 8, 300]);
      Object.assign(this.bitcoin, { minFee: rate, fee: random.pick([2, rate + 1]) });
      this.bitcoin.forget();
    },
    (random) => this.#loseAllDisks(random),
  ];

  grow(): void {
    const [random, rollup] = [this.#random, this.rollup];
    const noise = (length: number) => Buffer.from(Array.from({ length }, () => random.int(256)));
    if (random.chance(0.8)) rollup.send(noise(random.int(700)));
    if (random.chance(0.3)) rollup.mint(origins.bitcoin, noise(32).toString("hex"));
    rollup.mine({ count: 1 + random.int(3), seconds: 1 + random.int(20), epoch: 1 + this.rebuilds });
    rollup.prove();
  }

  async rotate(): Promise<void> {
    const { chain, records } = this.rollup;
    if (settlementStatus(records).settled === 0) return;
    const key = new Uint8Array(32).fill(20 + this.#keys.length);
    this.#keys.splice(generationOf(keyHistoryIn(records)) + 1, Number.POSITIVE_INFINITY, key);
    records.write([[recordNames.nextKey, key]]);
    await adoptNextKey(testTerm(chain, { key: KEY, records }));
  }

  /** Resolves with the committer's problem. */
  async settle(): Promise<string | undefined> {
    if (this.#random.chance(0.5) || !this.#leader?.settling.isCurrent) this.#leader = undefined;
    this.#leader ??= this.#elect();
    const { term, settling } = this.#leader;
    try {
      // The operator gives up what lost sequencers had sent. `../../bridge/sim/copies.ts` has those who don't.
      if (this.rebuilds > 0) this.rollup.records.write([orderReplacement(Date.now())]);
      const problem = await settling.round();
      await this.#compare();
      return problem;
    } catch (error) {
      if (!term.signal.aborted) throw error;
      this.#leader = undefined;
      return undefined;
    }
  }

  /** Without faults, all blocks must get to Bitcoin, and lead a node that has nothing else to the same hash. */
  async calm(): Promise<void> {
    Object.assign(this.bitcoin, { minFee: 0, fee: 2 });
    [this.#crashChance, this.#leader] = [0, undefined];
    this.grow();
    const isDone = () =>
      settlementStatus(this.rollup.records).committed === Number(lastBatch(this.rollup.records)?.number);
    for (let step = 0; !isDone(); step++) {
      this.bitcoin.mine();
      const problem = await this.settle();
      check(step < MAX_CALM_STEPS, `the last batch is not committed: ${problem}`);
    }
    const [{ commitments }, follower] = [await this.#read(), await openRollup(false)];
    await derive({ bitcoin: this.bitcoin, node: follower.node }, commitments).finally(follower[Symbol.asyncDispose]);
    check(areEqual(follower.chain.headHash, this.rollup.chain.headHash), "Bitcoin leads to another chain");
  }

  #elect() {
    const [random, chance] = [this.#random, this.#crashChance];
    const term = testTerm(this.rollup.chain, { key: KEY, records: this.rollup.records });
    const bitcoin = faulty(this.bitcoin, random, term, chance);
    return {
      term,
      settling: new CommitmentSubmitter(
        faulty(term, random, term, chance),
        bitcoin,
        walletOf(term, "regtest"),
        OPTIONS,
      ),
    };
  }

  /** What the lost sequencers have sent may be mined in part, later, or never. */
  async #loseAllDisks(random: Random): Promise<void> {
    this.bitcoin.mine(1, random.int(6));
    if (random.chance(0.5)) this.bitcoin.forget();
    const last = (await this.#read()).commitments.at(-1);
    if (!last) return;
    const reader = new CommitmentReader(this.bitcoin, ROLLUP);
    await reader.update();
    const generation = generationOf(reader.keyHistory);
    // A rotation that is mined after the rebuild would call for another one.
    if (generation < this.#keys.length - 1) this.bitcoin.forget();
    await this.rollup[Symbol.asyncDispose]();
    this.rollup = await openRollup(generation > 0);
    // A reorganisation may give the coins back to an earlier key, so the backup has those.
    for (let earlier = 1; earlier < generation; earlier++)
      this.rollup.records.write([[recordNames.laterKey(BigInt(earlier)), this.#keys[earlier]]]);
    const options = { bitcoin: this.bitcoin, network: NETWORK, key: this.#keys[generation] };
    await rebuild(options, this.rollup.node, this.rollup.records);
    check(areEqual(this.rollup.chain.headHash, last.batch.hash), "the rebuilt chain has another hash");
    this.rebuilds++;
    this.#leader = undefined;
  }

  async #read() {
    return withoutReplaced(await readCommitments(this.bitcoin, ROLLUP));
  }

  /** Withdrawals are paid for what the committer calls committed. So Bitcoin must have all data of exactly those blocks. */
  async #compare(): Promise<void> {
    const { commitments, replaced } = await this.#read();
    check(replaced.length === 0 || this.rebuilds > 0, "a batch was committed twice");
    for (const [index, each] of commitments.entries())
      check(spanOf(each).after === (commitments[index - 1]?.batch.number ?? 0n), "a batch was left out");
    const { committed } = settlementStatus(this.rollup.records);
    if (committed === 0) return;
    const found = commitments.find(({ batch }) => Number(batch.number) === committed);
    const own = found && this.rollup.chain.reader.hashAt(found.batch.last);
    check(own !== undefined && areEqual(own, found.batch.hash), `batch ${committed} counts, but is not on Bitcoin`);
    await readPayload(this.bitcoin, found);
  }
}

export async function run(seed: number, rotationChance = 0) {
  const random = new Random(seed);
  const world = new World(random.fork(), await openRollup());
  let problem: string | undefined;
  try {
    for (let step = 0; step < STEPS; step++) {
      if (random.chance(0.4)) world.grow();
      if (rotationChance > 0 && random.chance(rotationChance)) await world.rotate();
      await world.settle();
      await random.pick(world.happenings)(random);
    }
    await world.calm();
  } catch (error) {
    problem = error instanceof Broken ? error.message : (error as Error).stack;
  }
  await world.rollup[Symbol.asyncDispose]();
  const commitments = await readCommitments(world.bitcoin, ROLLUP);
  const maxParts = Math.max(...commitments.map(({ parts }) => parts.length));
  return { problem, rebuilds: world.rebuilds, maxParts, rotations: generationOf(commitments.at(-1)?.keyHistory) };
}
