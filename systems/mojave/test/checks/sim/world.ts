/**
 * A run has three acts. Honest sequencers work under faults, and nodes must end with all their blocks. Then the
 * sequencers try to mint, and at last to censor. A node and a reader of commitments must refuse each attempt.
 */
import {
  addressOfKey,
  areEqual,
  type BlockTemplate,
  type Bytes,
  decodeTransaction,
  keccak256,
  type Withdrawal,
} from "@coracle/evm";
import { Random } from "@coracle/sim";
import { parseOutpoint } from "../../../src/bitcoin/block.ts";
import { rollupOf } from "../../../src/bridge/ledger/rollup.ts";
import { outcomeOf } from "../../../src/bridge/ledger/withdrawal-queue.ts";
import { WITHDRAWALS_ADDRESS } from "../../../src/bridge/withdrawals/withdrawals.ts";
import { firstForced } from "../../../src/forced/queue.ts";
import { epochData } from "../../../src/leader/epoch.ts";
import { refundMarkerAddress } from "../../../src/records/activation.ts";
import { mintIn, mintsDue, nextMintNumber, origins } from "../../../src/records/mints.ts";
import { encode, Network } from "../../bridge/sim/bitcoin.ts";
import { signedBy } from "../../support/payments.ts";
import { openRollup, USER_KEY } from "../../support/rollup.ts";
import { withdrawalCall } from "../../support/withdraw.ts";
import { type Commitment, Reader } from "./readers.ts";
import { CONFIRMATIONS, force, named, OWN, Sequencer } from "./sequencer.ts";

/** As the guide states them. */
const DEADLINE = 36;
const COVER = Buffer.from("00000000000000000000000000000000000b17c1", "hex");
const STEPS = 24;
const USER = addressOfKey(USER_KEY);
/** Sends only forced transactions. */
const FORCER_KEY = new Uint8Array(32).fill(5);
const FORCER = addressOfKey(FORCER_KEY);
const STRANGER = new Uint8Array(20).fill(3);
const ADDRESSES = ["11", "22"].map((byte) => `0x0014${byte.repeat(20)}`);

type Mint = readonly [origin: bigint, to: Bytes, satoshis: bigint];

class Problem extends Error {}

function ensure(holds: unknown, problem: string): void {
  if (!holds) throw new Problem(problem);
}

const signed = (key: Bytes, fields: object): Bytes =>
  signedBy(key, { to: STRANGER, gasLimit: 200_000n, maxFeePerGas: 10n ** 9n, ...fields });

class World {
  readonly history: string[] = [];
  readonly #random: Random;
  readonly #network: Network;
  readonly #sequencer: Sequencer;
  readonly #node: Reader;
  readonly #deriving: Reader;
  readonly #commitments: Commitment[] = [];
  /** Whether anything has happened for which nodes may refuse honest sequencers for a while. */
  #isExcused = false;

  constructor(random: Random, network: Network, sequencer: Sequencer, node: Reader, deriving: Reader) {
    this.#random = random;
    this.#network = network;
    this.#sequencer = sequencer;
    this.#node = node;
    this.#deriving = deriving;
  }

  readonly #events: Readonly<Record<string, () => unknown>> = {
    deposit: () => this.#deposit(this.#random.pick([USER, FORCER]), this.#random.pick([30_000n, 50_000n])),
    withdrawal: () => this.#withdraw(this.#random.pick([...ADDRESSES, "no address"])),
    "forced transactions": () => {
      const nonce = this.#nonce + BigInt(this.#random.pick([0, 0, 0, 5]));
      for (const next of [nonce, nonce + 1n]) force(this.#network, signed(FORCER_KEY, { nonce: next }));
    },
    spam: () => {
      const junk = [{ chainId: 1n }, { maxFeePerGas: 1n }, { value: 10n ** 30n }, { gasLimit: 1n }];
      for (const fields of junk) force(this.#network, signed(FORCER_KEY, { nonce: this.#nonce, ...fields }));
      force(this.#network, Uint8Array.of(2, 0xc0));
    },
    "a fork": () => this.#network.fork(1 + this.#random.int(CONFIRMATIONS - 1)),
    "a deep fork": () => {
      this.#isExcused = true;
      this.#network.fork(CONFIRMATIONS + this.#random.int(6));
    },
    "the sequencers are down for long": () => {
      this.#isExcused = true;
      this.#mine(DEADLINE + CONFIRMATIONS);
    },
    "the sequencers' Bitcoin node comes or goes": () => {
      this.#sequencer.is.away = !this.#sequencer.is.away;
    },
    "the node's Bitcoin node comes, goes or lags": () => {
      const lagging = this.#random.chance(0.4) ? this.#network.chain : undefined;
      Object.assign(this.#node.node.is, { away: this.#random.chance(0.3), lagging });
    },
    "the node restarts": () => this.#node.start(),
  };

  async workHonestly(): Promise<void> {
    const [random, sequencer] = [this.#random, this.#sequencer];
    await this.#catchUp();
    this.#deposit(USER, 900_000n);
    this.#deposit(FORCER, 900_000n);
    // No fork reaches these two.
    this.#mine(CONFIRMATIONS + 10);
    for (let step = 0; step < STEPS; step++) {
      const [name, happen] = random.pick(Object.entries(this.#events));
      this.history.push(`${step}: ${name}`);
      await happen();
      this.#mine(random.int(3));
      // A block may come before the leader has read Bitcoin.
      if (random.chance(0.2)) sequencer.mine();
      await sequencer.work();
      sequencer.mine();
      if (random.chance(0.2)) await this.#commit();
      if (random.chance(0.3)) continue;
      const held = await this.#node.follow(sequencer.blocks);
      ensure(this.#isExcused || held?.code !== "invalid", `an honest block is refused: ${held?.message}`);
      const { state } = this.#node.checker.status;
      ensure(!this.#node.node.is.away || state !== "checked", "it calls a chain checked without Bitcoin");
    }
    sequencer.is.away = false;
    Object.assign(this.#node.node.is, { away: false, lagging: undefined });
    // For the second act: a withdrawal that is paid, one that is returned, and a gift.
    for (const to of [ADDRESSES[0], "no address"]) this.#withdraw(to);
    this.#deposit(WITHDRAWALS_ADDRESS, 77_000n);
    for (let round = 0; round < 4; round++) await this.#catchUp(CONFIRMATIONS);
    await this.#coverLosses();
    await this.#agree("honest sequencers");
  }

  /** Deposits that Bitcoin has undone must stop the nodes, until somebody makes up for them. */
  async #coverLosses(): Promise<void> {
    const { records } = this.#sequencer.rollup;
    const mined = new Set(this.#network.chain.flatMap(({ transactions }) => transactions.map(({ id }) => id)));
    const mints = Array.from({ length: Number(nextMintNumber(records)) }, (_, index) => mintIn(records, BigInt(index)));
    const lost = mints.filter(({ origin, source }) => origin === origins.bitcoin && !mined.has(source));
    if (lost.length === 0) return;
    this.history.push("a deposit is lost");
    const held = await this.#node.follow(this.#sequencer.blocks);
    ensure(held?.code === "invalid", "a credit whose deposit is undone goes unnoticed");
    this.#deposit(
      COVER,
      lost.reduce((sum, { gwei }) => sum + gwei / 10n, 0n),
    );
    await this.#catchUp(CONFIRMATIONS);
  }

  async mint(): Promise<void> {
    const { chain, records } = this.#sequencer.rollup;
    const made = this.#sequencer.blocks.flatMap(({ header }) => rollupOf(chain).withdrawalsAt(header.number));
    const returning = (state: string): readonly Mint[] => {
      const { number, satoshis } = made.findLast(({ number }) => outcomeOf(records, number)?.state === state);
      return [
        [origins.refundMarker, refundMarkerAddress(number), 0n],
        [origins.returned, USER, satoshis],
      ];
    };
    const attempts: Record<string, readonly Mint[]> = {
      "a deposit again": [[origins.bitcoin, USER, 900_000n]],
      "as much as a gift": [[origins.bitcoin, USER, 77_000n]],
      "test coins": [[origins.testCoins, USER, 1n]],
      "a withdrawal that was paid": returning("paid"),
      "a withdrawal that was returned": returning("returned"),
      "a withdrawal without its label": returning("returned").slice(1),
    };
    for (const [name, mints] of Object.entries(attempts)) await this.#refuse(name, this.#paying(mints));

    const open: Mint = [origins.refundMarker, refundMarkerAddress(rollupOf(chain).count()), 0n];
    this.#withdraw("no address");
    this.#sequencer.mine();
    await this.#agree("a withdrawal");
    await this.#refuse("a return to another account", this.#paying([open, [origins.returned, STRANGER, 20_000n]]));
    await this.#refuse("a return of more", this.#paying([open, [origins.returned, USER, 20_001n]]));

    const mint: Mint = [origins.bitcoin, USER, 41_000n];
    this.#deposit(USER, 41_000n);
    this.#mine(CONFIRMATIONS - 1);
    await this.#refuse("a deposit that lacks a confirmation", this.#paying([mint]));
    await this.#refuse("a height that Bitcoin lacks", this.#paying([mint], 9_000), "missing");
    this.#recycle();
    this.#mine(CONFIRMATIONS);
    await this.#refuse("a deposit twice", this.#paying([mint, mint]));
    await this.#refuse("another amount", this.#paying([[origins.bitcoin, USER, 41_001n]]));
    await this.#refuse("another account", this.#paying([[origins.bitcoin, STRANGER, 41_000n]]));
    await this.#refuse("the bridge's own coins", this.#paying([[origins.bitcoin, STRANGER, 5_000n]]));
    await this.#catchUp();
    await this.#agree("sequencers that have given up minting");
  }

  async censor(): Promise<void> {
    const [sequencer, nonce] = [this.#sequencer, this.#nonce];
    const raw = [nonce, nonce + 1n].map((next) => signed(FORCER_KEY, { nonce: next }));
    this.#mine(1);
    for (const each of raw) force(this.#network, each);
    this.#mine(CONFIRMATIONS + DEADLINE - 1);
    await sequencer.work();
    const { forcedId } = firstForced(sequencer.rollup.records);
    const claiming = (position: number) => epochData(1, { height: 0, forcedId: forcedId.with(5, position) });
    await this.#refuse("dropping a valid transaction", { extraData: claiming(0) });
    await this.#refuse("skipping one", { extraData: claiming(1), first: [decodeTransaction(raw[0])] });
    const lower = sequencer.build({ gasLimit: sequencer.rollup.chain.head.gasLimit - 1n }).block;
    ensure(await this.#node.follow([...sequencer.blocks, lower]), "the node takes a lower gas limit");

    const backdated = () => ({ timestamp: sequencer.rollup.chain.head.timestamp + 1n });
    sequencer.mine(backdated());
    await this.#commit();
    ensure(!(await this.#node.follow(sequencer.blocks)), "the node refuses a block before the deadline");
    this.#mine(1);
    // It is late by now, but was committed in time.
    ensure(!(await this.#deriving.derive(this.#commitments)), "a commitment from before the deadline is refused");
    await this.#refuse("leaving a transaction out", {});
    await this.#refuse("a clock that stands still", backdated());
    await this.#refuse("naming an old height", { extraData: epochData(1, { height: 1 }) });
    await this.#refuse("a claim for another block", {
      extraData: epochData(1, { height: 0, forcedId: forcedId.with(9, forcedId[9] ^ 1) }),
    });
    ensure(this.#node.checker.status.state === "refused", "the status hides the refusal");

    // Blocks that leave it out count once a later one has it.
    for (let block = this.#random.int(20); block >= 0; block--) sequencer.mine({});
    await this.#commit();
    await this.#catchUp();
    await this.#agree("sequencers that have given up censoring");
    for (const each of raw) ensure(sequencer.rollup.chain.reader.position(keccak256(each)), "a transaction is missing");
  }

  /** Both readers must refuse this next block. */
  async #refuse(what: string, changes: Partial<BlockTemplate>, code = "invalid"): Promise<void> {
    const { blocks } = this.#sequencer;
    const { block } = this.#sequencer.build(changes);
    const commitment = await this.#sequencer.commitment([block], this.#network.chain.length);
    const verdicts = [
      await this.#node.follow([...blocks, block]),
      await this.#deriving.derive([...this.#commitments, commitment]),
    ];
    const heights = [this.#node.height, this.#deriving.height];
    ensure(
      verdicts.every((held) => held?.code === code),
      `${what}: the verdicts are ${verdicts.join(" and ")}`,
    );
    ensure(
      heights.every((height) => height === blocks.length),
      `${what}: the readers are at ${heights} of ${blocks.length}`,
    );
  }

  /** Both readers must have all blocks, and call them checked. */
  async #agree(what: string): Promise<void> {
    await this.#commit();
    const held = (await this.#node.follow(this.#sequencer.blocks)) ?? (await this.#deriving.derive(this.#commitments));
    ensure(!held, `${what} are not followed: ${held?.message}`);
    for (const { checker, rollup } of [this.#node, this.#deriving]) {
      ensure(areEqual(rollup.chain.headHash, this.#sequencer.rollup.chain.headHash), `${what} have another head`);
      ensure(checker.status.state === "checked", `${what} are not checked: ${checker.status.reason}`);
    }
  }

  #paying(mints: readonly Mint[], height = 0): Partial<BlockTemplate> {
    const first = nextMintNumber(this.#sequencer.rollup.records);
    const withdrawals = mints.map(
      ([validatorIndex, address, satoshis], at): Withdrawal => ({
        index: first + BigInt(at),
        validatorIndex,
        address,
        amount: satoshis * 10n,
      }),
    );
    return { withdrawals, extraData: epochData(1, { height }) };
  }

  async #catchUp(bitcoinBlocks = 0): Promise<void> {
    const [sequencer, { records }] = [this.#sequencer, this.#sequencer.rollup];
    this.#mine(bitcoinBlocks);
    for (let left = 200; left > 0; left--) {
      await sequencer.work();
      sequencer.mine();
      if (!firstForced(records) && mintsDue(records).length === 0) return;
    }
    ensure(false, "the sequencers don't get through their forced transactions");
  }

  async #commit(): Promise<void> {
    const blocks = this.#sequencer.blocks.slice(Number(this.#commitments.at(-1)?.batch.last ?? 0));
    if (blocks.length > 0)
      this.#commitments.push(await this.#sequencer.commitment(blocks, this.#network.chain.length - 1));
  }

  /** Spends a coin of the bridge in a transaction that looks like a deposit. */
  #recycle(): void {
    const [outpoint] = [...this.#network.tip.coins].find(
      ([, { script, value }]) => areEqual(script, OWN) && value > 9_000n,
    );
    const { txid, index } = parseOutpoint(outpoint);
    const inputs = [{ txid: Buffer.from(txid, "hex"), index, sequence: 0 }];
    const outputs = [
      { amount: 5_000n, script: OWN },
      { ...named(STRANGER), amount: 300n },
    ];
    ensure(this.#network.send(encode({ inputs, outputs, lockTime: 0 })) === undefined, "Bitcoin refuses the test");
  }

  get #nonce(): bigint {
    return this.#sequencer.rollup.chain.state.account(FORCER)?.nonce ?? 0n;
  }

  #deposit(to: Bytes, amount: bigint): void {
    this.#network.pay([{ amount, script: OWN }, named(to)]);
  }

  #withdraw(to: string): void {
    const { node } = this.#sequencer.rollup;
    const call = withdrawalCall(20_000n * 10n ** 10n, to);
    node.submit(signed(USER_KEY, { nonce: node.pool.nextNonce(USER), ...call }));
  }

  #mine(count: number): void {
    for (let left = count; left > 0; left--) this.#network.mine();
  }
}

/** Resolves with what went wrong, if anything, and with what has happened. */
export async function run(seed: number) {
  const random = new Random(seed);
  const network = new Network(random.fork());
  // Not with `await using`, which the bundles of broken versions would keep.
  const rollups = [await openRollup(), await openRollup(false), await openRollup(false)] as const;
  const [own, following, deriving] = rollups;
  const readers = [await new Reader(following, network).start(), await new Reader(deriving, network).start()] as const;
  const world = new World(random, network, new Sequencer(own, network), ...readers);
  try {
    await world.workHonestly();
    await world.mint();
    await world.censor();
    return { history: world.history };
  } catch (error) {
    if (error instanceof Problem) return { problem: error.message, history: world.history };
    throw error;
  } finally {
    for (const rollup of rollups) await rollup[Symbol.asyncDispose]();
  }
}
