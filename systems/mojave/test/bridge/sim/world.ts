/** The product's bridge between the models of Bitcoin and of the rollup. */

import { type Direction, hasEnded } from "@coracle/bridge";
import { type BridgeFault, type BridgeWorld, simulate } from "@coracle/bridge/simulation";
import { fromHex } from "@coracle/evm";
import { silentLogger } from "@coracle/pod";
import { Random } from "@coracle/sim";
import { readTransaction } from "../../../src/bitcoin/block.ts";
import type { Bitcoin } from "../../../src/bitcoin/client.ts";
import { BitcoinError } from "../../../src/bitcoin/errors.ts";
import { type BlockLocator, decodeLocator, encodeLocator } from "../../../src/bitcoin/follow.ts";
import { Bridge } from "../../../src/bridge/bridge.ts";
import { accountScript } from "../../../src/bridge/deposits/deposits.ts";
import { decodeJson, encodeJson, totalsIn } from "../../../src/bridge/ledger/draft.ts";
import type { PlannedTransaction } from "../../../src/bridge/ledger/plan.ts";
import { activeScript } from "../../../src/bridge/ledger/vaults.ts";
import { hasShortfall, knownShortfall } from "../../../src/bridge/shortfall.ts";
import { bridgeHealth } from "../../../src/bridge/status/health.ts";
import { findTransfers } from "../../../src/bridge/status/transfers.ts";
import { fieldsOf, type Wallet } from "../../../src/bridge/transactions/wallet.ts";
import { WITHDRAWALS_ADDRESS, type Withdrawal } from "../../../src/bridge/withdrawals/withdrawals.ts";
import { WEI_PER_SATOSHI } from "../../../src/records/mints.ts";
import { recordNames } from "../../../src/records/names.ts";
import type { RecordChange } from "../../../src/records/records.ts";
import { onSameChain } from "../../../src/settlement/same-chain.ts";
import { encode, MAX_INPUTS, Network } from "./bitcoin.ts";
import { CustodyModel } from "./custody.ts";
import { coinsAfterUndoing } from "./released.ts";
import { ACCOUNT, RollupModel } from "./rollup.ts";
import { type Purpose, truthOf } from "./truth.ts";

const CONFIRMATIONS = 3;
const MAX_FEE_RATE = 90;
/** More than the smallest withdrawal can pay. */
const HIGH_FEE_RATE = 70;
const COVER_AFTER_STEPS = 10;
const OWN = fromHex(`0x5120${"bb".repeat(32)}`);
const NAMED = { amount: 0n, script: Buffer.concat([Buffer.from("6a14", "hex"), ACCOUNT]) };
/** In the model, an address is its script in hex. */
const ADDRESSES = ["11", "22", "33"].map((byte) => `0x0014${byte.repeat(20)}`);
const { signal } = new AbortController();

const whole = (random: Random, min: number, max: number): number => min + random.int(max - min + 1);

class Crash extends Error {}

class World implements BridgeWorld {
  readonly #random: Random;
  readonly #network: Network;
  readonly #rollup = new RollupModel();
  readonly #purposes = new Map<string, Purpose>();
  readonly #confirmed = new Set<string>();
  /** The faults that last, and are in force. */
  readonly #is = { away: false, slow: false, crashing: false, unsettled: false };
  #lagging: Network["chain"] | undefined;
  #wrong: Network | undefined;
  #bridge: Bridge | undefined;
  #restore = () => {};
  /** The withdrawals that a restore has erased. */
  #erased: readonly Withdrawal[] = [];
  /** No fork reaches below this height, where the first deposit is. */
  #floor = 0;
  #truth: ReturnType<typeof truthOf> | undefined;
  #custody: CustodyModel | undefined;
  #shortSteps = 0;

  constructor(random: Random) {
    this.#random = random;
    this.#network = new Network(random.fork());
  }

  /** If Bitcoin undoes every coin that a payout descends from, nothing can conflict with it. So one deposit is safe. */
  async begin(): Promise<this> {
    const { records } = this.#rollup;
    await onSameChain(this.#node(), { records, record: async (changes) => records.write(changes), signal }).tip();
    const beforeBridge = this.#rollup.backUp();
    await this.#work();
    this.#network.pay([{ amount: BigInt(whole(this.#random, 20_000, 200_000)), script: OWN }, NAMED]);
    for (let block = 0; block < CONFIRMATIONS; block++) this.#network.mine();
    this.#floor = this.#network.chain.length;
    await this.#work();
    this.#rollup.mine();
    this.#restore = this.#random.chance(0.5) ? beforeBridge : this.#rollup.backUp();
    return this;
  }

  readonly faults: Readonly<Record<string, BridgeFault>> = {
    away: () => this.#turnOn("away"),
    slow: () => this.#turnOn("slow"),
    restart: () => this.#turnOn("crashing"),
    "no commitments": () => this.#turnOn("unsettled"),
    members: () => void this.#elect(),
    lagging: (random) => {
      this.#lagging = this.#network.chain.slice(0, Math.max(this.#floor, this.#network.chain.length - random.int(6)));
      return () => {
        this.#lagging = undefined;
      };
    },
    wrong: (random) => {
      this.#wrong = new Network(random);
      this.#wrong.pay([{ amount: 1_000_000n, script: OWN }, NAMED]);
      while (this.#wrong.chain.length < this.#network.chain.length + CONFIRMATIONS) this.#wrong.mine();
      return () => {
        this.#wrong = undefined;
      };
    },
    expensive: (random) => {
      const minRate = random.pick([4, 20, 100]);
      Object.assign(this.#network, { minRate, estimate: random.pick([2, minRate, 5_000]) });
      return () => void Object.assign(this.#network, { minRate: 1, estimate: 2 });
    },
    forked: (random) => void this.#fork(whole(random, 1, CONFIRMATIONS - 1)),
    "deeply forked": (random) => void this.#fork(whole(random, CONFIRMATIONS, 5 * CONFIRMATIONS)),
    "mempool lost": () => void this.#network.forget(),
    "old transactions return": () => () => {
      for (const sent of [...this.#network.seen.values()]) if (this.#random.chance(0.7)) this.#network.revive(sent);
    },
    restore: () => void this.#restoreBackup(),
    // The totals are then derived again, as after an earlier version has led.
    upgrade: () => {
      const { records } = this.#rollup;
      const totals = records.get(recordNames.bridgeTotals);
      if (totals) records.write([[recordNames.bridgeTotals, encodeJson({ ...decodeJson<object>(totals), stamp: "" })]]);
      return undefined;
    },
    "deeply forked under an earlier version": (random) => {
      const { records } = this.#rollup;
      this.#fork(whole(random, CONFIRMATIONS, 5 * CONFIRMATIONS));
      const locator = records.get(recordNames.bridgeLocator);
      if (!locator) return undefined;
      const isActive = ({ height, hash }: BlockLocator[number]) => this.#network.chain[height]?.hash === hash;
      const kept = decodeLocator(locator).filter(isActive) as unknown as BlockLocator;
      records.write(coinsAfterUndoing(records, kept[0].height));
      if (random.chance(0.7)) records.write([[recordNames.bridgeLocator, encodeLocator(kept)]]);
      return void this.#elect();
    },
  };

  /** Replaces restores by rebuilds from Bitcoin, which lose no settled block and all records. */
  withRebuilds(): this {
    const { restore: _, ...others } = this.faults;
    const rebuild: BridgeFault = (random) => {
      const rollup = this.#rollup;
      const committed = whole(random, Math.max(1, Number(rollup.settled)), Number(rollup.height));
      rollup.rebuild(BigInt(committed), [recordNames.bitcoinChain]);
      for (const purpose of this.#purposes.values()) purpose.isForgotten = true;
      return void this.#elect();
    };
    return Object.assign(this, { faults: { ...others, rebuild, "rebuild again": rebuild } });
  }

  /** Call it before `begin`. Earlier versions know no signers, so they don't lead. */
  withSigners(beginsWithKey: boolean): CustodyModel {
    const { upgrade: _, "deeply forked under an earlier version": __, ...others } = this.faults;
    const custody = new CustodyModel(
      {
        ...{ network: this.#network, rollup: this.#rollup, encode: (planned) => this.#wallet.sign(planned) },
        ...{ confirmations: CONFIRMATIONS, maxFeeRate: MAX_FEE_RATE },
      },
      beginsWithKey,
    );
    this.#custody = custody;
    Object.assign(this, { faults: { ...others, ...custody.faults(() => this.#elect()) } });
    return custody;
  }

  /**
   * Liveness while fees stay high: a withdrawal that can pay them ends, although the payout of one that
   * can't was sent before it, leaders change, or a restore has erased that payout. Resolves with what is wrong.
   */
  async outlastHighFees(random: Random): Promise<readonly string[]> {
    const [network, rollup, [to = ""]] = [this.#network, this.#rollup, ADDRESSES];
    network.pay([{ amount: 5_000_000n, script: OWN }, NAMED]);
    do await this.step(random);
    while (rollup.balance < 5_000_000n || this.health().waiting > 0);
    rollup.withdraw(10_000n, to);
    rollup.settled = rollup.height;
    this.#restore = rollup.backUp();
    network.minRate = HIGH_FEE_RATE;
    await this.#work();
    network.estimate = HIGH_FEE_RATE;
    if (this.snapshot().payouts.length > 0 && random.chance(0.5)) this.#restoreBackup();
    const id = String(rollup.count());
    rollup.withdraw(1_000_000n, to);
    for (let step = 0; step < 60; step++) {
      await this.step(random);
      if (random.chance(0.5)) this.#elect();
      if (!findTransfers(this.#view, id).some(hasEnded)) continue;
      Object.assign(network, { minRate: 1, estimate: 2 });
      return [];
    }
    return [`while fees are high, withdrawal ${id} waits for ${this.transfer("withdrawal", id)?.waitsFor}`];
  }

  deposit(random: Random): void {
    const [count, max] = random.pick([
      [1, 300_000],
      [1, 300_000],
      [whole(random, 2, 7), 20_000],
      [3, 700],
    ]) as [number, number];
    const script = activeScript(this.#rollup.records, OWN);
    const coins = Array.from({ length: count }, () => ({ amount: BigInt(whole(random, 330, max)), script }));
    this.#network.pay(random.chance(0.07) ? coins : [...coins, NAMED]);
  }

  withdraw(random: Random): void {
    const rollup = this.#rollup;
    // After a restore, a transaction gets its number again, or somebody repeats it later.
    const isBeyond = this.#erased.every(({ number }) => number < rollup.count());
    const again = isBeyond ? this.#erased[0] : this.#erased.find(({ number }) => number === rollup.count());
    if (again && random.chance(0.4)) rollup.withdraw(again.satoshis, again.to);
    else
      for (let count = random.pick([1, 1, 3]); count > 0; count--) {
        const nearlyAll = rollup.balance - BigInt(random.pick([0, random.int(600), random.int(20_000)]));
        const satoshis = random.chance(0.15) ? nearlyAll : BigInt(whole(random, 10_000, 60_000));
        rollup.withdraw(satoshis, random.chance(0.1) ? "no address" : random.pick(ADDRESSES));
      }
  }

  async step(random: Random): Promise<void> {
    for (let count = random.pick([0, 1, 1, 2]); count > 0; count--) this.#network.mine();
    if (!this.#is.unsettled && random.chance(0.7)) this.#rollup.settled = this.#rollup.height;
    await this.#custody?.signers.step(random);
    await this.#work();
    this.#rollup.mine();
    if (random.chance(0.1)) this.#restore = this.#rollup.backUp();
    this.#custody?.operate(random, this.health());
    if (!this.#custody?.signers.vaults) this.#cover();
    this.#noteConfirmed();
    this.#truth = undefined;
  }

  snapshot = () => this.#facts().snapshot;
  losses = () => this.#facts().losses;
  health = () => bridgeHealth(this.#view);
  transfer = (_: Direction, id: string) => findTransfers(this.#view, id)[0];

  isHopeless(direction: Direction, id: string): boolean {
    const { deposits, withdrawals, held } = this.snapshot();
    if (direction === "deposit") return deposits.some((deposit) => deposit.id === id && deposit.to === "");
    return (withdrawals[Number(id)]?.amount ?? 0n) > held;
  }

  get #view() {
    return { records: this.#rollup.records, rollup: this.#rollup, settled: this.#rollup.settled };
  }

  #facts() {
    const [network, rollup, purposes, confirmed] = [this.#network, this.#rollup, this.#purposes, this.#confirmed];
    this.#truth ??= truthOf({ network, rollup, own: OWN, purposes, confirmed });
    return this.#truth;
  }

  /** Payouts wait for the operator, who covers a shortfall once it has lasted, and only while somebody waits. */
  #cover(): void {
    const { records } = this.#rollup;
    this.#shortSteps = hasShortfall(records) && totalsIn(records).due > 0n ? this.#shortSteps + 1 : 0;
    if (this.#shortSteps % COVER_AFTER_STEPS !== COVER_AFTER_STEPS - 1) return;
    const amount = (knownShortfall(records) as bigint) / WEI_PER_SATOSHI + 1_000n;
    this.#network.pay([
      { amount, script: activeScript(records, OWN) },
      { amount: 0n, script: accountScript(WITHDRAWALS_ADDRESS) },
    ]);
  }

  #turnOn(fault: "away" | "slow" | "crashing" | "unsettled"): () => void {
    this.#is[fault] = true;
    return () => {
      this.#is[fault] = false;
    };
  }

  #noteConfirmed(): void {
    for (const { transactions } of this.#network.chain.slice(0, 1 - CONFIRMATIONS))
      for (const { id } of transactions) this.#confirmed.add(id);
  }

  #fork(depth: number): void {
    this.#noteConfirmed();
    const possible = Math.min(depth, this.#network.chain.length - Math.max(this.#floor, this.#custody?.floor ?? 0));
    if (possible > 0) this.#network.fork(possible);
  }

  #restoreBackup(): void {
    const before = this.#rollup.withdrawals;
    this.#restore();
    this.#erased = before.slice(this.#rollup.withdrawals.length);
    for (const purpose of this.#purposes.values()) purpose.isForgotten = true;
    this.#elect();
  }

  #elect(): void {
    this.#bridge = undefined;
  }

  /** As in the product, a task that has failed begins again with nothing but the records. */
  async #work(): Promise<void> {
    try {
      this.#bridge ??= this.#open();
      while (await this.#bridge.round());
    } catch (error) {
      if (!(error instanceof Crash || error instanceof BitcoinError)) throw error;
      this.#elect();
    }
  }

  #open(): Bridge {
    const rollup = this.#rollup;
    const { records } = rollup;
    const mayCrash = () => {
      if (this.#is.crashing && this.#random.chance(0.2)) throw new Crash();
    };
    const record = async (changes: readonly RecordChange[]) => {
      mayCrash();
      records.write(changes);
      mayCrash();
    };
    return new Bridge({
      ...{ records, record, rollup, logger: silentLogger, wallet: this.#wallet, yieldNow: async () => undefined },
      ...{ confirmations: CONFIRMATIONS, maxFeeRate: MAX_FEE_RATE, maxInputs: MAX_INPUTS },
      bitcoin: onSameChain(this.#node(), { records, record, signal }),
      settled: () => rollup.settled,
      vaults: this.#custody?.signers.vaults,
    });
  }

  readonly #wallet: Wallet = {
    address: "the bridge",
    script: OWN,
    scriptOf: (address) => (address.startsWith("0x") ? fromHex(address) : undefined),
    sign: async (planned) => {
      const raw = encode(fieldsOf(planned));
      const { id } = readTransaction(raw);
      if (!this.#purposes.has(id))
        this.#purposes.set(id, { withdrawals: (planned as PlannedTransaction).withdrawals ?? [], isForgotten: false });
      return raw;
    },
  };

  /** While a slow node works on a call, Bitcoin goes on. Its answer may come too late, when the call has had its effect. */
  #node(): Bitcoin {
    const right = this.#network.answers(() => this.#lagging);
    const call =
      <Name extends keyof typeof right>(name: Name) =>
      async (argument?: unknown) => {
        if (this.#is.away) throw new BitcoinError("away", "No Bitcoin node answers.");
        const answer = (this.#wrong?.answers(() => undefined) ?? right)[name](argument as never);
        if (this.#is.slow) await answer.then(() => this.#delay());
        return answer as never;
      };
    const node: Bitcoin = {
      ...{ tip: call("tip"), hashAt: call("hashAt"), block: call("block") },
      ...{ isSpent: call("isSpent"), send: call("send"), feeRate: call("feeRate") },
      test: call("test"),
      feeMarket: call("feeMarket"),
      mempoolSpender: call("mempoolSpender"),
      until: () => node,
    };
    return node;
  }

  #delay(): void {
    if (this.#random.chance(0.03)) this.#network.mine();
    if (this.#random.chance(0.01)) this.#fork(whole(this.#random, 1, CONFIRMATIONS - 1));
    if (this.#random.chance(0.03)) throw new BitcoinError("busy", "The Bitcoin node has not answered in time.");
  }
}

/** Every eighth run ends with a time of high fees. */
export async function run(seed: number) {
  const random = new Random(-seed);
  const world = await new World(random.fork()).begin();
  const result = await simulate(() => world, { seed });
  if (result.problems.length > 0 || seed % 8 !== 0) return result;
  const held = await world.outlastHighFees(random);
  return { ...result, problems: held.length > 0 ? held : (await simulate(() => world, { seed, steps: 0 })).problems };
}

export async function runWithRebuilds(seed: number) {
  const world = await new World(new Random(-seed)).begin();
  return simulate(() => world.withRebuilds(), { seed });
}

/** Every third run begins with the sequencers' key, and every second has rebuilds in the place of restores. */
export async function runWithSigners(seed: number) {
  const random = new Random(-seed);
  const world = new World(random.fork());
  const custody = world.withSigners(seed % 3 === 0);
  await world.begin();
  const result = await simulate(() => (seed % 2 === 0 ? world.withRebuilds() : world), { seed });
  const problems = result.problems.length > 0 ? result.problems : await custody.finish(world, random);
  return { ...result, problems, moves: custody.moves };
}
