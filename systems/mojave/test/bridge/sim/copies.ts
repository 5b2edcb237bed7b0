/**
 * The product's gate, committer and bridge on several copies of one rollup, which share a Bitcoin. Disks go back to
 * snapshots, clones run beside the original, operators force restores, and sequencers return after a takeover.
 * In every second run two of three signers hold the coins. In the others, only the sequencers guard them.
 */

import { addressOfKey, areEqual, concat, fromHex, toHex, toWord } from "@coracle/evm";
import { Random } from "@coracle/sim";
import { RawTx } from "@scure/btc-signer";
import { encodeBatch, lastBatch } from "../../../src/batch/batch.ts";
import { BitcoinError } from "../../../src/bitcoin/errors.ts";
import { Bridge } from "../../../src/bridge/bridge.ts";
import { accountScript } from "../../../src/bridge/deposits/deposits.ts";
import { knownShortfall } from "../../../src/bridge/shortfall.ts";
import { fieldsOf } from "../../../src/bridge/transactions/wallet.ts";
import { awaitsBridge } from "../../../src/forced/takeovers.ts";
import { readToTip } from "../../../src/forced/task.ts";
import { BitcoinGate } from "../../../src/leader/gate.ts";
import { activationPieces } from "../../../src/records/activation.ts";
import { recordNames } from "../../../src/records/names.ts";
import { changesOfRestore } from "../../../src/settlement/authority.ts";
import { CommitmentReader, withoutReplaced } from "../../../src/settlement/reader.ts";
import { settledHeight } from "../../../src/settlement/status.ts";
import { CommitmentSubmitter } from "../../../src/settlement/submitter.ts";
import { takeoverId, takeoverScript } from "../../../src/settlement/takeover.ts";
import { signatureOf } from "../../../src/signature.ts";
import { KEY, ROLLUP, WALLET } from "../../support/rollup.ts";
import { testTerm } from "../../support/term.ts";
import { encode, MAX_INPUTS, Network } from "./bitcoin.ts";
import { CUSTODY, QUORUM, Quorum, VAULTS } from "./quorum.ts";
import { ACCOUNT, RollupModel } from "./rollup.ts";

const CONFIRMATIONS = 2;
const STEPS = 30;
const MAX_CALM_STEPS = 40;
/** The user's. Somebody else has deposited more, which a second payment would take. */
const DEPOSIT = 1_000_000n;
const HOME = `0x0014${"11".repeat(20)}`;
const NEW_KEY = new Uint8Array(32).fill(6);
const [{ script: VAULT }] = VAULTS;
const yieldNow = async () => undefined;
const sign = async (planned) => encode(fieldsOf(planned));

class Broken extends Error {}

function check(holds: boolean, problem: string): void {
  if (!holds) throw new Broken(problem);
}

interface Disk {
  readonly rollup: RollupModel;
  /** Of the blocks, by height. */
  readonly hashes: Uint8Array[];
}

const copyOf = ({ rollup, hashes }: Disk): Disk => ({ rollup: rollup.copy(), hashes: [...hashes] });

/** One process on one disk. */
function start(disk: Disk, bitcoin, quorum: Quorum | undefined) {
  const { rollup, hashes } = disk;
  const { records } = rollup;
  const chain = {
    subscribe: () => undefined,
    reader: { chainId: ROLLUP.chainId, hashAt: (height) => hashes[Number(height)], block: () => undefined },
    get head() {
      return { number: rollup.height };
    },
  };
  const term = testTerm(chain as never, { key: KEY, records });
  const gate = new BitcoinGate(records, true, { now: () => 0 });
  const common = { confirmations: CONFIRMATIONS, maxFeeRate: 90 };
  const onAgreed = () => gate.hasRead("commitments");
  const committer = new CommitmentSubmitter(term, bitcoin, WALLET, { ...common, fromHeight: 0, onAgreed });
  const bridge = new Bridge({
    ...{ ...term, ...common, bitcoin, rollup, yieldNow, maxInputs: MAX_INPUTS, startHeight: 1 },
    wallet: { ...VAULTS[0], scriptOf: fromHex, sign },
    vaults: quorum && { list: VAULTS, sign: quorum.sign },
    settled: () => settledHeight(records),
    isAwaited: () => awaitsBridge(records),
    isHeld: () => gate.whyHeld() !== undefined,
  });
  const tasks = [
    () => committer.round(),
    () => readToTip({ ...term, bitcoin, chainId: ROLLUP.chainId, yieldNow }, gate),
    async () => {
      while (await bridge.round());
    },
  ];
  /** `knownFault` is what Bitcoin had against this disk when the process began. */
  return { ...disk, gate, tasks, knownFault: undefined as string | undefined };
}

type Sequencer = ReturnType<typeof start>;

class World {
  readonly counts = { stops: 0, depositions: 0, orders: 0 };
  readonly quorum: Quorum;
  readonly #random: Random;
  readonly #network: Network;
  readonly #hasSigners: boolean;
  readonly #reader: CommitmentReader;
  readonly #snapshots: Disk[] = [];
  /** What a restore that adds Bitcoin's blocks would give, by the hash of the last. */
  readonly #atBatch = new Map<string, Disk>();
  #running: Sequencer[] = [];
  #isAway = false;
  #isDeposed = false;

  constructor(random: Random, hasSigners: boolean) {
    [this.#random, this.#network, this.#hasSigners] = [random, new Network(random.fork()), hasSigners];
    // The model counts a witness in full.
    this.#network.estimate = 8;
    this.quorum = new Quorum(this.#network, CONFIRMATIONS, (hash) => this.#atBatch.get(hash).rollup);
    this.#reader = new CommitmentReader(
      this.#network.answers(() => undefined),
      ROLLUP,
    );
  }

  async begin(): Promise<void> {
    this.#network.pay([{ amount: 50_000_000n, script: WALLET.script }]);
    this.#deposit(DEPOSIT, ACCOUNT);
    this.#deposit(9n * DEPOSIT, new Uint8Array(20).fill(3));
    for (let block = 0; block < 6; block++) this.#network.mine();
    const rollup = new RollupModel();
    const activation = {
      chain: "",
      start: 1,
      script: toHex(VAULT),
      from: 1,
      confirmations: CONFIRMATIONS,
      withdrawal: 0,
    };
    rollup.records.write([
      [recordNames.key, KEY],
      [recordNames.activation, concat(...activationPieces(activation))],
      [recordNames.custody, this.#hasSigners ? Buffer.from(CUSTODY) : undefined],
    ]);
    this.#running = [this.#start({ rollup, hashes: [toWord(0)] })];
    while (this.#running[0].rollup.balance === 0n || !this.#last) await this.step(0);
    this.#snapshots.push(copyOf(this.#running[0]));
  }

  /** Each is an equally likely event. */
  faults(allowsForce: boolean, allowsTakeover: boolean): readonly (() => unknown)[] {
    const random = this.#random;
    const old = () => copyOf(random.pick(this.#snapshots));
    const replace = (disk: (before: Disk) => Disk) => () => {
      const index = random.int(this.#running.length);
      this.#running[index] = this.#start(disk(this.#running[index]));
    };
    const force = () => {
      const disk = old();
      disk.rollup.records.write(changesOfRestore(true, Date.now()));
      this.counts.orders++;
      return disk;
    };
    const strikeSigner = () => {
      this.quorum.loseDisk(random.int(2));
      this.quorum.away = random.int(3);
    };
    return [
      () => this.#snapshots.push(copyOf(random.pick(this.#running))),
      replace(old),
      replace(copyOf),
      replace(() => this.#restored()),
      () => this.#running.length < 2 && this.#running.push(this.#start(copyOf(this.#running[0]))),
      () => this.#running.length < 2 && this.#running.push(this.#start(old())),
      () => this.#network.forget(),
      () => {
        this.#isAway = !this.#isAway && random.chance(0.5);
      },
      ...(this.#hasSigners ? [strikeSigner] : []),
      ...(allowsForce ? [replace(force)] : []),
      ...(allowsTakeover ? [() => this.#takeOver()] : []),
    ];
  }

  async step(withdrawalChance: number): Promise<void> {
    const random = this.#random;
    for (const sequencer of this.#running) {
      for (const task of sequencer.tasks)
        if (random.chance(0.8)) await task().catch((error) => error instanceof BitcoinError || Promise.reject(error));
      if (sequencer.rollup.records.get(recordNames.stopped)) this.counts.stops++;
      if (sequencer.rollup.records.get(recordNames.replaced)) this.counts.depositions++;
      if (sequencer.gate.whyHeld() === undefined) this.#makeBlocks(sequencer, random.chance(withdrawalChance));
    }
    if (random.chance(0.7)) this.#network.mine();
    await this.#reader.update();
    check(this.paid <= DEPOSIT, `${this.paid} satoshis were paid for a deposit of ${DEPOSIT}`);
  }

  get hasReplaced(): boolean {
    return withoutReplaced(this.#reader.commitments()).replaced.length > 0;
  }

  get paid(): bigint {
    const outputs = this.#network.chain.flatMap(({ transactions }) => transactions.flatMap(({ outputs }) => outputs));
    return outputs.reduce((sum, { script, value }) => (toHex(script) === HOME ? sum + value : sum), 0n);
  }

  /** The operator keeps one copy, and does what its status says. All withdrawals must then be paid. */
  async calm(): Promise<void> {
    [this.#isAway, this.#running] = [false, this.#running.slice(0, 1)];
    for (let step = 0; step < MAX_CALM_STEPS; step++) {
      const [{ rollup, gate }] = this.#running;
      if (this.#isDeposed && rollup.records.get(recordNames.replaced)) return;
      const due = [...rollup.records.list("due/")].length;
      if (!this.#isDeposed && step > 4 && gate.whyHeld() === undefined && due === 0) return;
      // Covered coins may be paid too, so the limit on payments ends here. `world.ts` goes on after a cover.
      if (knownShortfall(rollup.records)) return;
      if (!this.#isDeposed && rollup.records.get(recordNames.stopped)) this.#running = [this.#start(this.#restored())];
      await this.step(0);
    }
    check(false, `the rollup does not go on: ${this.#running[0].gate.whyHeld()}`);
  }

  get #last() {
    return this.#reader.commitments().at(-1)?.batch;
  }

  #restored(): Disk {
    const disk = copyOf(this.#atBatch.get(toHex(this.#last.hash)));
    disk.rollup.records.write(changesOfRestore(false, 0));
    return disk;
  }

  #start(disk: Disk): Sequencer {
    const answers = Object.entries(this.#network.answers(() => undefined)).map(([name, call]) => [
      name,
      (given) => (this.#isAway ? Promise.reject(new BitcoinError("away", "No node answers.")) : call(given as never)),
    ]);
    const last = this.#last;
    const isOld = last && this.counts.orders === 0 && !areEqual(disk.hashes[Number(last.last)] ?? toWord(0), last.hash);
    const knownFault = this.#isDeposed ? "after a takeover" : isOld ? "on an old disk" : undefined;
    return { ...start(disk, Object.fromEntries(answers), this.#hasSigners ? this.quorum : undefined), knownFault };
  }

  #makeBlocks(sequencer: Sequencer, withdraws: boolean): void {
    const { rollup, hashes, knownFault } = sequencer;
    check(knownFault === undefined, `a sequencer that was started ${knownFault} makes a block`);
    if (withdraws) rollup.withdraw((rollup.balance * BigInt(40 + this.#random.int(40))) / 100n, HOME);
    rollup.mine();
    while (hashes.length <= rollup.height) hashes.push(toWord(this.#random.bits()));
    const { number: before = 0n, last = 0n, hash: parentHash = hashes[0] } = lastBatch(rollup.records) ?? {};
    // Signing takes most of a run's time, so there are few batches.
    if (!withdraws && before > 0n && !this.#random.chance(0.1)) return;
    const [number, hash] = [before + 1n, hashes.at(-1)];
    const batch = { number, first: last + 1n, last: rollup.height, parentHash, hash, stateRoot: hash };
    rollup.records.write([
      [recordNames.batch(number), encodeBatch(batch)],
      [recordNames.proof(number), Buffer.from("proof")],
    ]);
    this.#atBatch.set(toHex(hash), copyOf(sequencer));
  }

  #deposit(amount: bigint, account: Uint8Array): void {
    this.#network.pay([
      { amount, script: VAULT },
      { amount: 0n, script: accountScript(account) },
    ]);
  }

  /** The signers name new sequencers, who stay silent. */
  #takeOver(): void {
    if (this.#isDeposed) return;
    const terms = {
      ...{ chainId: ROLLUP.chainId, first: ROLLUP.sequencer, number: 1, expiry: 1_000 },
      ...{ account: addressOfKey(NEW_KEY), wallet: fromHex(`0x5120${"cc".repeat(32)}`) },
      ...QUORUM,
    };
    const id = takeoverId(terms);
    const script = takeoverScript(terms, signatureOf(id, NEW_KEY), this.quorum.signaturesOf(id), WALLET.publicKey);
    const raw = RawTx.encode({
      ...{ version: 2, segwitFlag: true, lockTime: 0, outputs: [{ amount: 1_000n, script: terms.wallet }] },
      inputs: [{ txid: toWord(1), index: 0, finalScriptSig: new Uint8Array(), sequence: 0 }],
      witnesses: [[new Uint8Array(64), script, new Uint8Array(33)]],
    });
    this.#network.pool.push({ ...this.#network.keep(raw), spends: [], fee: 10n ** 6n });
    for (let block = 0; block < CONFIRMATIONS; block++) this.#network.mine();
    this.#isDeposed = true;
  }
}

/** Every third run has forced restores, and every fourth a takeover. */
export async function run(seed: number) {
  const random = new Random(seed);
  const world = new World(random.fork(), seed % 2 === 0);
  const faults = world.faults(seed % 3 === 0, seed % 4 === 0);
  let problem: string | undefined;
  try {
    await world.begin();
    for (let step = 0; step < STEPS; step++) {
      if (random.chance(0.3)) random.pick(faults)();
      await world.step(0.2);
      check(world.counts.orders > 0 || !world.hasReplaced, "a commitment was replaced without an order");
    }
    await world.calm();
  } catch (error) {
    if (!(error instanceof Broken)) throw error;
    problem = error.message;
  }
  const { signed, refused } = world.quorum;
  return { problem, ...world.counts, signed, refused, paid: Number(world.paid), replaced: Number(world.hasReplaced) };
}
