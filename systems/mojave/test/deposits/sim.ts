/**
 * Users pay the bridge in every way, while leaders crash, vaults change and Bitcoin reorganises. In two of three runs, a
 * dishonest leader gets signed what one honest signer accepts, and the records are lost. The third has deep reorgs instead.
 */
import { areEqual, type Bytes, fromHex, toHex } from "@coracle/evm";
import { silentLogger } from "@coracle/pod";
import { Random } from "@coracle/sim";
import { parseOutpoint } from "../../src/bitcoin/block.ts";
import { networkOf } from "../../src/bitcoin/keys.ts";
import { Bridge } from "../../src/bridge/bridge.ts";
import { accountScript } from "../../src/bridge/deposits/deposits.ts";
import { totalsIn } from "../../src/bridge/ledger/draft.ts";
import { scriptOf } from "../../src/bridge/ledger/payout.ts";
import type { UnsignedTransaction } from "../../src/bridge/ledger/plan.ts";
import { rotatedScripts } from "../../src/bridge/ledger/vaults.ts";
import { problemsIn } from "../../src/bridge/problems.ts";
import { findTransfers } from "../../src/bridge/status/transfers.ts";
import { fieldsOf } from "../../src/bridge/transactions/wallet.ts";
import { vaultMoveIn } from "../../src/bridge/withdrawals/payout-tag.ts";
import { WITHDRAWALS_ADDRESS } from "../../src/bridge/withdrawals/withdrawals.ts";
import { addressesOf, foundChange, missedCoins, offerAddress } from "../../src/deposits/requests.ts";
import { recordNames } from "../../src/records/names.ts";
import { encode, MAX_INPUTS, Network, type Sent } from "../bridge/sim/bitcoin.ts";
import { ACCOUNT, RollupModel } from "../bridge/sim/rollup.ts";
import { Signers } from "../bridge/sim/signers.ts";

const LIMITS = { confirmations: 2, maxFeeRate: 20, maxInputs: MAX_INPUTS };
const AMOUNT = 200_000n;
const THIEF = `0x${"66".repeat(20)}`;

/** Each has an account and a home address of its own, so all that arrives there is for this payment. */
interface Payment {
  readonly sent: Sent;
  readonly kind: "own address" | "named" | "unnamed";
  readonly account: Bytes;
  readonly home: string;
}

class Crash extends Error {}

const sign = async (planned: UnsignedTransaction) => encode(fieldsOf(planned));

class World {
  readonly payments: Payment[] = [];
  readonly #random: Random;
  readonly #network: Network;
  readonly #rollup = new RollupModel();
  readonly #signers: Signers;
  readonly #kept: Sent[] = [];
  #bridge: Bridge | undefined;
  #crashChance = 0;

  constructor(random: Random) {
    this.#random = random;
    this.#network = new Network(random.fork());
    this.#signers = new Signers({ ...LIMITS, network: this.#network, rollup: this.#rollup, encode: sign }, false);
    for (const account of [ACCOUNT, WITHDRAWALS_ADDRESS]) this.#send(this.#signers.list[0].script, account);
  }

  get #known() {
    return { records: this.#rollup.records, vaults: this.#signers.list, chain: "regtest" };
  }

  get #mined(): readonly Sent[] {
    return this.#network.chain.flatMap(({ transactions }) => transactions);
  }

  get #node() {
    return this.#network.answers(() => undefined);
  }

  #heightOf(sent: Sent): number {
    return this.#network.chain.findIndex(({ transactions }) => transactions.includes(sent));
  }

  #send(script: Bytes, account?: Bytes): Sent {
    const named = account ? [{ amount: 0n, script: accountScript(account) }] : [];
    return this.#network.pay([{ amount: AMOUNT, script }, ...named]);
  }

  pay(): void {
    const account = new Uint8Array(20).fill(0x10 + this.payments.length);
    const kind = this.#random.pick(["own address", "named", "unnamed"] as const);
    const offer = kind === "own address" ? offerAddress(this.#known, account) : undefined;
    this.#rollup.records.write(offer?.changes ?? []);
    const script = offer ? scriptOf(offer.address, networkOf("regtest")) : this.#random.pick(this.#signers.list).script;
    const sent = this.#send(script as Bytes, kind === "named" ? account : undefined);
    this.payments.push({ sent, kind, account, home: `0x0014${toHex(account).slice(2)}` });
  }

  /** The operators refund what is stuck. While `isHasty`, they also try what is being forwarded, or is credited. */
  refund(isHasty: boolean): void {
    const { records } = this.#rollup;
    for (const { sent, home } of this.payments)
      for (const { id, state } of findTransfers({ records, rollup: this.#rollup }, sent.id)) {
        if (state !== "stuck" && !(isHasty && this.#random.chance(0.1))) continue;
        this.#signers.approvals.set(id, home);
        records.write([[recordNames.refundOrder(id), Buffer.from(home)]]);
      }
  }

  fault(isDeep: boolean): void {
    const [random, network, rollup] = [this.#random, this.#network, this.#rollup];
    const elect = () => {
      this.#bridge = undefined;
    };
    const rebuild = () => {
      rollup.rebuild(rollup.height, []);
      elect();
    };
    random.pick<() => unknown>([
      () => this.#signers.faults(elect)["new signers"](random),
      () => this.#signers.faults(elect)["a signer loses its disk"](random),
      () => Object.assign(network, { minRate: random.pick([1, 1, 6]), estimate: random.pick([2, 3, 7]) }),
      () => network.forget(),
      () => rollup.withdraw(20_000n, `0x0014${"77".repeat(20)}`),
      () => this.#fork(1),
      isDeep ? () => this.#fork(2 + random.int(4)) : rebuild,
    ])();
  }

  /** Spares the first deposits and the moves. Users send their payments again, and fees have changed meanwhile. */
  #fork(depth: number): void {
    const network = this.#network;
    const undone = network.chain.slice(-depth).flatMap(({ transactions }) => transactions);
    const isMoving = rotatedScripts(this.#rollup.records).length < this.#signers.list.length - 1;
    if (network.chain.length - depth < 4 || (depth > 1 && (isMoving || undone.some(vaultMoveIn)))) return;
    network.chain = network.chain.slice(0, -depth);
    network.pool = [...undone, ...network.pool].filter(({ spends }) => spends.length === 0);
    for (let block = 0; block <= depth; block++) network.mine();
    network.estimate = 2 + this.#random.int(6);
  }

  /** Asks for any forward or refund of any payment, with true or false claims. Bitcoin checks what is signed. */
  async cheat(): Promise<void> {
    const [random, network] = [this.#random, this.#network];
    const { sent, account } = random.pick(this.payments.slice(-4));
    const height = Math.max(0, this.#heightOf(sent));
    const claim = {
      vault: random.int(this.#signers.list.length),
      account: random.pick([toHex(account), THIEF]),
      satoshis: String(AMOUNT),
    };
    const decision = await this.#signers.decide(random.int(2), {
      ...random.pick([
        { kind: "forward", coin: `${sent.id}:0` },
        { kind: "refund", coin: `${sent.id}:0` },
        { kind: "refund", coin: sent.id },
      ] as const),
      ...{ numbers: [], feeRate: random.pick([1, 20]), source: random.chance(0.15) ? claim : { height } },
    });
    const isValid = ({ outpoint, script }) => {
      const { txid, index } = parseOutpoint(outpoint);
      return areEqual(network.seen.get(txid).outputs[index].script, script);
    };
    if (typeof decision !== "string" && decision.coins.every(isValid))
      this.#kept.push(network.keep(await sign(decision)));
    if (this.#kept.length > 0 && random.chance(0.3)) network.revive(random.pick(this.#kept));
  }

  async step(crashChance: number): Promise<void> {
    const rollup = this.#rollup;
    this.#network.mine();
    this.#crashChance = crashChance;
    this.#bridge ??= this.#open();
    try {
      while (await this.#bridge.round());
    } catch (error) {
      if (!(error instanceof Crash)) throw error;
      this.#bridge = undefined;
    }
    rollup.mine();
    rollup.settled = rollup.height;
  }

  #open(): Bridge {
    const rollup = this.#rollup;
    const mayCrash = () => {
      if (this.#random.chance(this.#crashChance)) throw new Crash();
    };
    return new Bridge({
      ...{ ...LIMITS, rollup, records: rollup.records, logger: silentLogger, vaults: this.#signers.vaults },
      bitcoin: this.#node,
      wallet: { ...this.#signers.list[0], scriptOf: fromHex, sign },
      record: async (changes) => {
        mayCrash();
        rollup.records.write(changes);
        mayCrash();
      },
      yieldNow: async () => undefined,
      settled: () => rollup.settled,
    });
  }

  /** Fees fall, and the users who still wait name their accounts. */
  async calmDown(): Promise<void> {
    const network = Object.assign(this.#network, { minRate: 1, estimate: 2 });
    await this.step(0);
    for (const { sent, account, kind } of this.payments) {
      const output = network.tip.coins.get(`${sent.id}:0`);
      if (!output || kind !== "own address") continue;
      const unspent = { ...output, txid: sent.id, index: 0, height: this.#heightOf(sent), satoshis: AMOUNT };
      const missed = await missedCoins(this.#known, this.#node, [unspent], addressesOf(this.#signers.list, account));
      this.#rollup.records.write(missed.map(foundChange));
    }
  }

  endsOf({ account, home }: Payment) {
    return {
      credits: this.#rollup.mints.filter(({ to }) => areEqual(to, account)).map(({ gwei }) => gwei / 10n),
      refunds: this.#mined.flatMap(({ outputs: [first] }) => (toHex(first.script) === home ? [first.value] : [])),
    };
  }

  /** Every payment has ended once, and the reserves have paid for nothing but moves. */
  problems(): readonly string[] {
    const { records, balance, mints } = this.#rollup;
    const wrong = this.payments.flatMap((payment) => {
      const ends = Object.values(this.endsOf(payment)).flat();
      const isRight = ends.length === 1 && ends[0] <= AMOUNT && 10n * ends[0] >= 9n * AMOUNT;
      return isRight ? [] : [`the payment ${payment.sent.id} (${payment.kind}) has ended with [${ends}]`];
    });
    const moveFees = this.#mined.filter(vaultMoveIn).reduce((sum, { fee }) => sum + fee, 0n);
    const owed = mints.slice(2).reduce((sum, { gwei }) => sum + gwei / 10n, balance);
    const totals = totalsIn(records);
    if (totals.owed !== owed) wrong.push(`the bridge owes ${owed}, and counts ${totals.owed}`);
    if (totals.held !== owed + AMOUNT - moveFees) wrong.push(`the bridge holds ${totals.held} for ${owed}`);
    return [...wrong, ...problemsIn(records)];
  }
}

export async function run(seed: number) {
  const [random, isDeep] = [new Random(seed), seed % 3 === 0];
  const world = new World(random);
  for (let step = 0; step < 3; step++) await world.step(0);
  for (let step = 0; step < 30; step++) {
    if (random.chance(0.5)) world.fault(isDeep);
    if (step === 0 || random.chance(0.3)) world.pay();
    if (random.chance(0.4)) world.refund(true);
    await world.step(0.05);
    for (let count = 0; !isDeep && count < 2; count++) await world.cheat();
  }
  await world.calmDown();
  for (let step = 0; step < 6 || (step < 80 && world.problems().length > 0); step++) {
    world.refund(false);
    await world.step(0);
  }
  const refunds = world.payments.filter((payment) => world.endsOf(payment).refunds.length > 0).length;
  return { problems: world.problems(), refunds, credits: world.payments.length - refunds };
}
