/** The product's committer, bridge, signers and `force` in a fee market. One step is one full block of Bitcoin. */
import { type BridgeFault, type BridgeWorld, simulate } from "@coracle/bridge/simulation";
import { fromHex } from "@coracle/evm";
import { silentLogger } from "@coracle/pod";
import { Random } from "@coracle/sim";
import { readTransaction } from "../../../src/bitcoin/block.ts";
import type { Bitcoin } from "../../../src/bitcoin/client.ts";
import { BitcoinError } from "../../../src/bitcoin/errors.ts";
import { Bridge } from "../../../src/bridge/bridge.ts";
import { accountScript } from "../../../src/bridge/deposits/deposits.ts";
import { activeScript } from "../../../src/bridge/ledger/vaults.ts";
import { bridgeHealth } from "../../../src/bridge/status/health.ts";
import { findTransfers } from "../../../src/bridge/status/transfers.ts";
import { feeWalletOf } from "../../../src/bridge/transactions/fee-wallet.ts";
import { WITHDRAWALS_ADDRESS } from "../../../src/bridge/withdrawals/withdrawals.ts";
import { targetRate } from "../../../src/fees/rate.ts";
import type { EnvelopeSender } from "../../../src/forced/sender.ts";
import type { Term } from "../../../src/leader/task.ts";
import { FIRST_VERSION_POLICY, policyChange } from "../../../src/records/policy.ts";
import { recordedFinality } from "../../../src/settlement/status.ts";
import { CommitmentSubmitter } from "../../../src/settlement/submitter.ts";
import { MAX_INPUTS, type Sent } from "../../bridge/sim/bitcoin.ts";
import { ACCOUNT, RollupModel } from "../../bridge/sim/rollup.ts";
import { Signers } from "../../bridge/sim/signers.ts";
import { type Purpose, truthOf } from "../../bridge/sim/truth.ts";
import { proven } from "../../support/batches.ts";
import { COMMITTER, type Due, dueTransactions, kindOf, MAX_FEE_RATE, overpaid, VAULTS } from "./due.ts";
import { Market } from "./market.ts";
import { PolicyNetwork } from "./mempool.ts";
import { providerOf } from "./provider.ts";
import { Referee } from "./referee.ts";
import { scriptOf, signForVault, taprootFor } from "./stand-ins.ts";
import { askForChild, forcingUser, pin, USER } from "./users.ts";

const OWN = scriptOf(VAULTS[0]);
const KEY = new Uint8Array(32).fill(8);
const WALLET = {
  key: KEY,
  publicKey: KEY,
  address: "the committer",
  script: scriptOf(COMMITTER),
  taproot: taprootFor(COMMITTER),
};
const CHAIN = { genesisHash: KEY, head: { number: 0n }, reader: { chainId: 1n, hashAt: () => undefined } };
/** By then, whatever still waits must have been reported. */
const REPORTED_AFTER_BLOCKS = 14;

class Crash extends Error {}

class World implements BridgeWorld {
  readonly referee = new Referee();
  readonly network: PolicyNetwork;
  readonly market: Market;
  readonly rollup = new RollupModel();
  readonly purposes = new Map<string, Purpose>();
  readonly confirmations: number;
  readonly signers: Signers | undefined;
  readonly isPoor: boolean;
  /** The batches that are not in a block of Bitcoin. */
  uncommitted: readonly { last: bigint; bytes: number }[] = [];
  forcing: EnvelopeSender | undefined;
  problem: string | undefined;
  /** As on testnet4, most blocks are empty. */
  hasEmptyBlocks = false;
  isThrottled = false;
  readonly #provider: ReturnType<typeof providerOf>;
  readonly #random: Random;
  readonly #node: Bitcoin;
  readonly #batches: { last: bigint; bytes: number }[] = [];
  readonly #is = { crashing: false, pinning: false, cheating: false };
  readonly #trace: ((line: string) => void) | undefined;
  #leader: { bridge: Bridge; submitter: CommitmentSubmitter } | undefined;
  #keptChild: Sent | undefined;
  #usersCoin: Sent | undefined;
  #ages = new Map<string, number>();
  #truth: { key: string; snapshot: ReturnType<BridgeWorld["snapshot"]> } | undefined;

  constructor(random: Random, seed: number, trace?: (line: string) => void) {
    this.#random = random;
    this.#trace = trace;
    this.network = new PolicyNetwork(random.fork());
    this.market = new Market(this.network, random);
    this.confirmations = random.pick([2, 2, 2, 3, 6]);
    this.isPoor = random.chance(0.3);
    this.#is.pinning = random.chance(0.5);
    const { network, rollup, confirmations } = this;
    const surroundings = { network, rollup, confirmations, maxFeeRate: MAX_FEE_RATE, encode: this.#sign };
    this.signers = random.chance(0.5) ? new Signers(surroundings, false) : undefined;
    if (random.chance(0.7)) rollup.records.write([policyChange({ ...FIRST_VERSION_POLICY, idleCommitMs: 1 })]);
    this.#provider = providerOf(network, this.market, this.referee, new Random(seed));
    const { throttled, feeMarket } = this.#provider;
    const answers = network.answers(() => undefined);
    this.#node = {
      ...answers,
      feeMarket,
      block: throttled(answers.block),
      isSpent: throttled(answers.isSpent),
      test: throttled(answers.test),
      mempoolSpender: throttled(async (outpoint) => network.spenderOf(outpoint)),
      send: throttled(async (raw) => this.#send(network.keep(raw))),
      until: () => this.#node,
    };
  }

  async begin(): Promise<this> {
    await this.#work();
    this.#pay(OWN, 900_000n, ACCOUNT);
    this.network.pay([{ amount: this.isPoor ? 8_000n : 100_000_000n, script: WALLET.script }]);
    this.#usersCoin = this.network.pay([{ amount: 100_000_000n, script: scriptOf(USER) }]);
    for (let block = 0; block < this.confirmations; block++) this.network.mine();
    await this.#work();
    this.rollup.mine();
    return this;
  }

  readonly faults: Readonly<Record<string, BridgeFault>> = {
    spike: (random) => void this.market.addSpike(random, 0),
    "bad estimates": (random) => void Object.assign(this.market, { estimator: random.pick(["none", "stale"]) }),
    "mempool lost": () => void this.network.forget(),
    restart: () => {
      this.#is.crashing = true;
      return () => void Object.assign(this.#is, { crashing: false });
    },
    forked: () => {
      this.network.undoBlock();
      this.network.mineAt(this.market.rate);
      return undefined;
    },
    "forced transaction": async (random) => {
      if (!this.#usersCoin || this.network.poolRate > MAX_FEE_RATE) return undefined;
      this.forcing = forcingUser(this.#node, this.#usersCoin, random.pick([200, 16_000]), MAX_FEE_RATE);
      this.#usersCoin = undefined;
      await this.forcing.send(targetRate(await this.#node.feeMarket(3), MAX_FEE_RATE));
      return undefined;
    },
    "new signers, and a late deposit": (random) => {
      if (this.signers?.list.length !== 1) return undefined;
      this.#pay(OWN, 3_000_000n, WITHDRAWALS_ADDRESS);
      this.signers.faults(() => this.#elect())["new signers"](random);
      return () => this.#pay(OWN, 400_000n, ACCOUNT);
    },
    "a dishonest sequencer": () => void Object.assign(this.#is, { cheating: true }),
  };

  deposit(random: Random): void {
    this.#pay(activeScript(this.rollup.records, OWN), BigInt(50_000 + random.int(300_000)), ACCOUNT);
  }

  withdraw(random: Random): void {
    const { rollup } = this;
    for (let count = random.pick([0, 1, 1, 3]); count > 0; count--) {
      const before = rollup.withdrawals.length;
      const satoshis = random.chance(0.1)
        ? rollup.balance
        : BigInt(random.pick([10_000, 40_000, 200_000]) + random.int(900));
      rollup.withdraw(satoshis, `0x0014${random.pick(["11", "22", "33"]).repeat(20)}`);
      if (random.chance(0.3))
        Object.assign(rollup.withdrawals[before] ?? {}, { maxFee: random.pick([6_000n, 90_000n]) });
    }
  }

  async step(random: Random): Promise<void> {
    const { network, market, referee, rollup } = this;
    this.#endBatch(random);
    for (let count = this.hasEmptyBlocks ? random.pick([0, 1, 2, 5, 12]) : 0; count > 0; count--) {
      // Some come in bursts.
      if (random.chance(0.7)) await this.#poll();
      market.mineEmpty();
      referee.count("empty block");
    }
    await this.#poll();
    rollup.mine();
    const payout = this.#is.pinning && network.pool.find((sent) => kindOf(sent, network) === "payout");
    if (payout && !network.spenderOf({ txid: payout.id, index: 0 }) && network.scoreOf(payout) < market.rate)
      referee.count("pin", Number(pin(network, payout, random)));
    if (this.#is.cheating && this.signers) await this.#cheat(this.signers, random);
    if (this.isPoor) this.#topUp(random);
    const due = dueTransactions(this);
    this.#requireReports(due);
    const { rate } = market;
    referee.count("eviction", market.advance(random));
    const { height, transactions } = network.tip;
    referee.noteBlock(
      height,
      transactions,
      due.filter(({ isAllowed }) => isAllowed).map(({ name }) => name),
    );
    referee.problems.push(...transactions.flatMap((sent) => overpaid(sent, this)));
    this.#trace?.(
      `block ${height} at ${rate.toFixed(2)}: ${transactions.map(({ id }) => id.slice(0, 4))}; due ${JSON.stringify(due)}; ${this.#reports}`,
    );
    // No bid can foresee the next spike.
    if (market.rate > 1.25 * rate) referee.restartClocks();
  }

  snapshot() {
    const { network, rollup, purposes } = this;
    const last = network.chain.findLast(({ transactions }) => transactions.length > 0);
    const key = `${last?.hash} ${rollup.mints.length} ${rollup.withdrawals.length}`;
    if (this.#truth?.key !== key)
      this.#truth = { key, snapshot: truthOf({ network, rollup, own: OWN, purposes, confirmed: new Set() }).snapshot };
    return this.#truth.snapshot;
  }

  health = () => bridgeHealth(this.#view);
  transfer = (_: unknown, id: string) => findTransfers(this.#view, id)[0];

  get #view() {
    return { records: this.rollup.records, rollup: this.rollup, settled: this.rollup.settled };
  }

  get #reports(): string {
    return [this.problem ?? [], this.health().problems].flat().join("; ");
  }

  #requireReports(due: readonly Due[]): void {
    const owed = due.filter(({ failsHealth }) => failsHealth);
    this.#ages = new Map(owed.map(({ name }) => [name, (this.#ages.get(name) ?? 0) + 1]));
    for (const [name, age] of this.#ages) {
      // Once missing coins have come, the wait for a block begins.
      if (this.problem?.includes("are missing") && name.startsWith("commitment")) this.#ages.delete(name);
      if (age <= REPORTED_AFTER_BLOCKS) continue;
      this.referee.count("overdue");
      const isReported = name.startsWith("commitment") ? this.problem : this.health().problems[0];
      if (!isReported) this.referee.problems.push(`${name} has waited for ${age} blocks, and all is called healthy`);
    }
  }

  /** Keeps a signed child, and later has it mined in the place of whatever spends the same change. */
  async #cheat(signers: Signers, random: Random): Promise<void> {
    const { network } = this;
    const kept = this.#keptChild;
    if (kept?.spends.every((outpoint) => network.tip.coins.has(outpoint))) {
      if (random.chance(0.3) && !network.accept(kept)) this.referee.count("dishonest child");
    } else if (network.pool.length > 0) this.#keptChild = await askForChild(network, signers, random);
  }

  /** The operator is slow, and often sends no more than is asked for. */
  #topUp(random: Random): void {
    const missing = random.chance(0.2) && /(\d+) satoshis are missing/.exec(this.#reports)?.[1];
    if (!missing) return;
    this.network.pay([{ amount: BigInt(missing) + random.pick([0n, 10_000_000n]), script: WALLET.script }]);
    this.referee.count("top-up");
  }

  /** A long proof stands for the blocks' data. */
  #endBatch(random: Random): void {
    const { withdrawals, height: last, records } = this.rollup;
    const first = (this.#batches.at(-1)?.last ?? 0n) + 1n;
    if ((withdrawals.at(-1)?.height ?? 0n) < first || random.chance(0.5)) return;
    const bytes = random.chance(0.1) ? 12_000 : 70;
    const [batch, [proof]] = proven(BigInt(this.#batches.push({ last, bytes })), { first, last });
    records.write([batch, [proof, Buffer.alloc(bytes, 7)]] as never);
  }

  #pay(script: Uint8Array, amount: bigint, account: Uint8Array): void {
    this.network.pay([
      { amount, script },
      { amount: 0n, script: accountScript(account) },
    ]);
  }

  #send(sent: Sent): string | undefined {
    const { network } = this;
    if (network.pool.includes(sent)) return undefined;
    const [kind, score] = [kindOf(sent, network), network.scoreOf(sent)];
    this.referee.noteBid(sent, kind, score, this.market.recentRate);
    const isReplacement = network.spenderOf(sent.inputs[0]) !== undefined;
    const refusal = network.accept(sent);
    if (isReplacement && !refusal) this.referee.count("replacement");
    this.#trace?.(
      `  ${kind} ${sent.id.slice(0, 4)}: ${sent.size} vB, fee ${sent.fee}, at ${score.toFixed(2)} ${refusal ?? ""}`,
    );
    return refusal;
  }

  readonly #sign = async (planned) => {
    const raw = signForVault(planned, this.signers !== undefined);
    this.purposes.set(readTransaction(raw).id, { withdrawals: planned.withdrawals ?? [], isForgotten: false });
    return raw;
  };

  #elect(): void {
    this.#leader = undefined;
  }

  /** The tasks poll many times in a block, so they outlast the provider's overload. */
  async #poll(): Promise<void> {
    for (const failureChance of this.isThrottled ? [0.3, 0.1, 0] : [0]) {
      this.#provider.failureChance = failureChance;
      try {
        await this.#work();
        if (await this.forcing?.round()) this.forcing = undefined;
        break;
      } catch (error) {
        if (!(error instanceof BitcoinError) || failureChance === 0) throw error;
      }
    }
    this.#provider.failureChance = 0;
  }

  /** A failover takes seconds, so another leader works before the next block. */
  async #work(): Promise<void> {
    try {
      this.#leader ??= this.#open();
      this.problem = await this.#leader.submitter.round();
      const { safe, finalized } = recordedFinality(this.rollup.records);
      this.rollup.settled = finalized;
      this.uncommitted = this.#batches.filter(({ last }) => last > safe);
      while (await this.#leader.bridge.round());
    } catch (error) {
      if (!(error instanceof Crash)) throw error;
      this.#elect();
      await this.#work();
    }
  }

  #open() {
    const { rollup, confirmations } = this;
    const { records } = rollup;
    const mayCrash = () => {
      if (this.#is.crashing && this.#random.chance(0.1)) throw new Crash();
    };
    const record: Term["record"] = async (changes) => {
      mayCrash();
      records.write(changes);
      mayCrash();
    };
    const common = { records, record, logger: silentLogger, confirmations, maxFeeRate: MAX_FEE_RATE };
    const term = { ...common, key: KEY, chain: CHAIN } as unknown as Term;
    const bridge = new Bridge({
      ...common,
      rollup,
      bitcoin: this.#node,
      maxInputs: MAX_INPUTS,
      wallet: { address: "the bridge", script: OWN, scriptOf: fromHex, sign: this.#sign },
      vaults: this.signers?.vaults,
      feeWallet: () => ({ ...feeWalletOf(records, WALLET), sign: (_, signed) => signed }),
      settled: () => rollup.settled,
      yieldNow: async () => undefined,
    });
    return { bridge, submitter: new CommitmentSubmitter(term, this.#node, WALLET, { ...common, fromHeight: 0 }) };
  }
}

export type { World };

export async function run(seed: number, trace?: (line: string) => void) {
  const random = new Random(-seed);
  const world = await new World(random, seed, trace).begin();
  Object.assign(world, { hasEmptyBlocks: seed % 3 === 0, isThrottled: seed % 5 === 0 });
  world.market.estimator = random.pick(["good", "good", "none", "stale"]);
  world.withdraw(random);
  world.market.addSpike(random, 1 + random.int(5));
  // Most runs are short and begin with a fault, which finds more in the same time.
  const endFault = await random.pick(Object.values(world.faults))(random);
  await world.step(random);
  await endFault?.();
  const result = await simulate(() => world, { seed, steps: seed % 8 === 0 ? 40 : 8 });
  for (let step = 0; world.forcing && step < 40; step++) await world.step(random);
  const { problems, counts, worst } = world.referee;
  return { ...result, problems: [...result.problems, ...problems], counts, worst };
}
