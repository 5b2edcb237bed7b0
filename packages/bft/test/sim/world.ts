/**
 * One run with honest and dishonest validators, and with faults that are drawn from one seed. Then the network becomes
 * calm, and the chain must continue.
 */
import { Network, type NetworkFaults, Random, Scheduler } from "@coracle/sim";
import type { Core } from "../../src/core/core.ts";
import type { ChainState, CoreConfig, Message } from "../../src/core/types.ts";
import { createValidators, powerOf, type Validator } from "../../src/core/validators.ts";
import { Alone, shuffled } from "./alone.ts";
import { keyOf, signAs, simCrypto } from "./crypto.ts";
import { CHAIN_ID, Dishonest, MANNERS } from "./dishonest.ts";
import { NodeDisk, SimNode, type World } from "./node.ts";

export interface RunOptions {
  readonly seed: number;
  /** The core of dishonest validators, which lets them sign what they want. */
  readonly liar: typeof Core;
}

export interface RunResult {
  readonly heights: number;
  readonly rounds: number;
  readonly evidence: number;
  readonly dishonest: number;
  /** The chain waits until a person confirms that validators without their sign state may sign. */
  readonly isHalted: boolean;
  readonly faults: readonly string[];
  /** Empty if every promise was kept. */
  readonly problems: readonly string[];
}

const FAULTY_MS = 300;
const YEAR_MS = 365 * 86_400_000;
const CALM_MS = 3000;
const GOOD_NETWORK: NetworkFaults = { loss: 0, duplicate: 0, minDelayMs: 0.2, maxDelayMs: 2 };

export function run(options: RunOptions): RunResult {
  return new Run(options).result();
}

class Run implements World {
  readonly scheduler = new Scheduler();
  readonly random: Random;
  readonly genesis: ChainState;
  readonly #options: RunOptions;
  readonly #network: Network;
  readonly #ids: readonly string[];
  readonly #dishonest = new Map<string, Dishonest>();
  readonly #disks = new Map<string, NodeDisk>();
  readonly #backups = new Map<string, NodeDisk>();
  readonly #nodes = new Map<string, SimNode>();
  readonly #decided = new Map<number, { readonly hash: string; readonly by: string }>();
  /** What each honest key has signed and sent, by height, round and step. */
  readonly #signed = new Map<string, string>();
  /** How far each node's clock is from the true time, in milliseconds. */
  readonly #clocks = new Map<string, number>();
  readonly #faults: string[] = [];
  readonly #problems: string[] = [];
  /** The longest time between two faults. Rare faults let the chain get further, which shows other mistakes. */
  readonly #gapMs: number;
  #isCalm = false;
  #hasLostDisk = false;
  #hasDamage = false;
  #isHalted = false;
  #alone: Alone | undefined;
  #rounds = 0;
  #evidence = 0;

  constructor(options: RunOptions) {
    this.#options = options;
    const random = new Random(options.seed);
    this.random = random;
    this.#gapMs = random.pick([60, 120, 240]);
    const faults = {
      loss: random.pick([0, 0, 0.1, 0.4]),
      duplicate: 0.05,
      minDelayMs: 0.2,
      maxDelayMs: random.pick([2, 2, 10, 40]),
    };
    this.#network = new Network(this.scheduler, random.fork(), faults);
    const powers = Array.from({ length: random.pick([4, 4, 5, 7]) }, () => 2 * random.pick([5, 5, 5, 8, 15]));
    this.#ids = powers.map((_, i) => keyOf(i + 1));
    const validators = createValidators(powers.map((power, i) => ({ publicKey: keyOf(i + 1), power })));
    this.genesis = {
      height: 0,
      hash: "",
      time: 0,
      appHash: "",
      validators,
      lastValidators: validators,
      commit: undefined,
    };
    this.#corrupt(powers);
    for (const id of this.#ids) this.#disks.set(id, new NodeDisk());
    for (const id of this.#ids) this.#boot(id);
  }

  /**
   * Makes some validators dishonest. Together they have less than a third of the power, whatever the application
   * changes.
   */
  #corrupt(powers: readonly number[]): void {
    const total = powers.reduce((sum, power) => sum + power);
    let power = 0;
    for (const [i, own] of powers.entries()) {
      if ((power + own + 1) * 3 >= total || this.random.chance(0.3)) continue;
      power += own + 1;
      const id = keyOf(i + 1);
      this.#dishonest.set(id, new Dishonest(this.random.pick(MANNERS), id, this.random.fork()));
    }
  }

  result(): RunResult {
    try {
      this.#later(5, 40, () => this.#fault());
      this.scheduler.runUntil(FAULTY_MS);
      this.#calm();
      this.#awaitProgress();
    } catch (error) {
      this.#problems.push(`an invariant broke: ${error instanceof Error ? error.stack : String(error)}`);
    }
    return {
      heights: this.#decided.size,
      rounds: this.#rounds,
      evidence: this.#evidence,
      dishonest: this.#dishonest.size,
      isHalted: this.#isHalted,
      faults: this.#faults,
      problems: this.#problems,
    };
  }

  #boot(id: string): void {
    if (this.#nodes.has(id)) return;
    const liar = this.#dishonest.has(id) ? this.#options.liar : undefined;
    // A replay begins with the first message after a start.
    for (const peer of this.#ids) this.#network.send(id.slice(0, 2), peer.slice(0, 2), () => {}, true);
    this.#nodes.set(id, new SimNode(this, id, this.#config(id), this.#disks.get(id) as NodeDisk, liar));
  }

  #crash(id: string): void {
    this.#nodes.get(id)?.crash();
    this.#nodes.delete(id);
  }

  #config(id: string): CoreConfig {
    const timeout = { baseMs: 15, growthMs: 5 };
    return {
      chainId: CHAIN_ID,
      crypto: simCrypto,
      key: { publicKey: id, sign: (text) => signAs(id, text) },
      timeouts: { propose: timeout, prevote: timeout, precommit: timeout },
      pauseMs: 5,
      clockPrecisionMs: 50,
      messageDelayMs: 100,
      maxPayloadBytes: 10,
      maxExtensionBytes: 1000,
      evidenceHeights: 20,
      knownPeers: this.#except(id),
    };
  }

  now(id: string): number {
    return 1e12 + this.scheduler.now + (this.#clocks.get(id) ?? 0);
  }

  send(node: SimNode, to: string | undefined, message: Message): void {
    const liar = this.#dishonest.get(node.id);
    if (!liar) this.#checkSigned(node.id, message);
    for (const peer of to === undefined ? this.#ids : [to]) {
      if (peer === node.id) continue;
      for (const sent of liar?.tamper(message, node.core.chain) ?? [{ message, delayMs: 0 }])
        this.scheduler.after(sent.delayMs, () => this.#deliver(node.id, peer, sent.message));
    }
  }

  #deliver(from: string, to: string, message: Message): void {
    if (this.#alone?.hides(from, to, message)) return;
    this.#network.send(from.slice(0, 2), to.slice(0, 2), () => {
      if (message.type === "vote") this.#dishonest.get(to)?.hear(message.vote.hash);
      this.#nodes.get(to)?.take({ type: "message", from, message });
    });
  }

  /** Checks that an honest key never signs two different messages for the same height, round and step. */
  #checkSigned(id: string, message: Message): void {
    const signed =
      message.type === "vote" && message.vote.validator === id
        ? { ...message.vote, step: message.vote.type }
        : message.type === "proposal"
          ? { ...message.proposal, step: "proposal" }
          : undefined;
    // Proposals are also relayed by other nodes, which did not sign them.
    if (!signed || (message.type === "proposal" && !signed.signature.startsWith(id.slice(0, 2)))) return;
    const place = `${id.slice(0, 2)} ${signed.height}/${signed.round} ${signed.step}`;
    const before = this.#signed.get(place);
    if (before !== undefined && before !== signed.signature) this.#problem(`signed twice: ${place}`);
    this.#signed.set(place, signed.signature);
    if (signed.step === "proposal") this.#rounds = Math.max(this.#rounds, signed.round);
  }

  decided(node: SimNode, height: number, hash: string): void {
    if (this.#dishonest.has(node.id)) return;
    const first = this.#decided.get(height);
    if (first && first.hash !== hash)
      this.#problem(`fork at ${height}: ${first.by.slice(0, 2)} and ${node.id.slice(0, 2)}`);
    this.#decided.set(height, first ?? { hash, by: node.id });
    const { block } = this.#disks.get(node.id).blocks.at(-1);
    if (block.header.time > this.now("") + YEAR_MS / 2) this.#problem(`a wrong clock has set the time of ${height}`);
    this.#evidence += block.evidence.length;
  }

  /** The repair: the node sets its blocks aside, and keeps its sign state. */
  diverged(node: SimNode): void {
    if (!node.isApplicationWrong) this.#problem(`${node.id.slice(0, 2)} is healthy, and took itself for diverged`);
    this.#crash(node.id);
    this.#disks.get(node.id).blocks = [];
    this.scheduler.after(1, () => this.#boot(node.id));
  }

  #fault(): void {
    const { random } = this;
    const id = random.pick(this.#ids);
    const [name, fault] = random.pick(this.#table);
    this.#faults.push(`${Math.round(this.scheduler.now)} ${name} ${id.slice(0, 2)}`);
    fault(id);
    this.#later(20, 100, () => this.#network.heal());
    this.#later(5, this.#gapMs, () => this.#fault());
  }

  readonly #table: readonly (readonly [string, (id: string) => void])[] = [
    ["crash", (id) => this.#restart(id)],
    ["crash all", () => this.#restartAll(this.#ids)],
    ["lose the disk of", (id) => this.#loseDisk(id)],
    ["cut the blocks of", (id) => this.#loseBlocks(id, this.random.int(this.#decided.size + 1))],
    ["flip a bit in the state of", (id) => this.#corruptState(id)],
    ["set a year ahead the clock of", (id) => this.#jumpClock(id)],
    ["back up", (id) => this.#backups.set(id, (this.#disks.get(id) as NodeDisk).copy())],
    ["let alone decide", (id) => this.#letAloneDecide(id)],
    ["let alone decide", (id) => this.#letAloneDecide(id)],
    ["isolate", (id) => this.#isolate(id, this.#except(id))],
    ["halve", () => this.#halve()],
    ["let both halves reach only", (id) => this.#halve(id)],
    ["step the clock of", (id) => this.#clocks.set(id, this.random.between(-100, 100))],
    ["step the clock of", (id) => this.#clocks.set(id, this.random.between(-100, 100))],
    ["repeat old messages to", (id) => this.#replay(id)],
    ["cut one way", (id) => this.#network.cut(id.slice(0, 2), this.random.pick(this.#ids).slice(0, 2))],
  ];

  #isolate(id: string, others: readonly string[]): void {
    this.#network.isolate(
      id.slice(0, 2),
      others.map((other) => other.slice(0, 2)),
    );
  }

  /** Dishonest validators are blind first: if they did not vote, nobody could decide. */
  #letAloneDecide(id: string): void {
    const isHonest = (member: Validator) => !this.#dishonest.has(member.publicKey);
    const members = shuffled(this.genesis.validators.members, this.random);
    this.#alone = new Alone(id, [...members.filter((member) => !isHonest(member)), ...members.filter(isHonest)]);
    if (this.random.chance(0.3)) this.#later(10, 40, () => this.#restartAll(this.#except(id)));
    this.#later(80, 200, () => {
      this.#alone = undefined;
    });
  }

  /** `bridge` still reaches everybody. */
  #halve(bridge?: string): void {
    const ids = this.#ids.filter((id) => id !== bridge);
    const side = ids.filter(() => this.random.chance(0.5));
    const others = ids.filter((id) => !side.includes(id));
    for (const id of side) this.#isolate(id, others);
  }

  #replay(to: string): void {
    for (const from of this.#except(to)) this.#network.replay(from.slice(0, 2), to.slice(0, 2), 64);
  }

  #restartAll(ids: readonly string[]): void {
    for (const id of ids) this.#restart(id);
  }

  #restart(id: string): void {
    this.#crash(id);
    this.#later(1, 60, () => this.#boot(id));
  }

  /**
   * Restarts a node with an empty disk, or with an old copy of its disk. Two at the same time could leave the chain
   * waiting for a person.
   */
  #loseDisk(id: string): void {
    const others = this.#except(id).map((other) => this.#nodes.get(other)?.core);
    if (this.#hasDamage || this.#dishonest.size > 0 || !others.every((core) => core?.maySign && core.chain.height > 0))
      return;
    this.#crash(id);
    this.#disks.set(id, (this.random.chance(0.5) && this.#backups.get(id)) || new NodeDisk());
    this.#backups.clear();
    this.#hasLostDisk = true;
    this.#later(1, 60, () => this.#boot(id));
  }

  /** Only blocks that another honest node has are lost, and the sign state stays. */
  #loseBlocks(id: string, kept: number): void {
    const disk = this.#disks.get(id);
    const hasCopy = (other) =>
      !this.#dishonest.has(other) && this.#disks.get(other).blocks.length >= disk.blocks.length;
    if (!this.#except(id).some(hasCopy) || !this.#takeDiskFault()) return;
    this.#restart(id);
    disk.blocks = disk.blocks.slice(0, kept);
  }

  /** A node learns that it is wrong only if the others can decide without it. */
  #corruptState(id: string): void {
    const node = this.#nodes.get(id);
    if (node && this.#isDispensable(id) && this.#takeDiskFault()) node.isApplicationWrong = true;
  }

  #isDispensable(id: string): boolean {
    const { validators } = this.genesis;
    return this.#dishonest.size === 0 && (powerOf(validators, id) + 1) * 3 < validators.total;
  }

  /** A second one could hit the copy from which the first is repaired. */
  #takeDiskFault(): boolean {
    if (this.#hasLostDisk || this.#hasDamage) return false;
    this.#hasDamage = true;
    return true;
  }

  #jumpClock(id: string): void {
    this.#clocks.clear();
    if (this.#isDispensable(id)) this.#clocks.set(id, YEAR_MS);
  }

  #calm(): void {
    this.#isCalm = true;
    this.#alone = undefined;
    this.#clocks.clear();
    this.#network.heal();
    this.#network.faults = GOOD_NETWORK;
    for (const id of this.#ids) this.#boot(id);
  }

  /** Waits until every honest node has two blocks that no node had before. */
  #awaitProgress(): void {
    const wanted = this.#decided.size + 2;
    const honestIds = this.#ids.filter((id) => !this.#dishonest.has(id));
    const isDone = () => honestIds.every((id) => this.#nodes.get(id)?.core.chain.height >= wanted);
    for (let ms = 0; ms < CALM_MS && !isDone(); ms += 10) this.scheduler.runUntil(FAULTY_MS + ms);
    if (isDone()) return;
    const honest = honestIds.flatMap((id) => this.#nodes.get(id) ?? []);
    if (this.#waitsForPerson(honest)) {
      this.#isHalted = true;
      return;
    }
    const shown = honest.map(
      ({ id, core }) => `${id.slice(0, 2)}: ${core.chain.height}/${core.round} ${core.phase} ${core.maySign}`,
    );
    this.#problem(`no progress to ${wanted}: ${shown.join(", ")}`);
  }

  /**
   * Whether the chain cannot continue without validators that have lost their disks. These do not sign until a person
   * allows it.
   */
  #waitsForPerson(honest: readonly SimNode[]): boolean {
    const { members, total } = this.genesis.validators;
    const signing = honest.filter(({ core }) => core.maySign).map(({ id }) => id);
    const power = members.reduce((sum, member) => sum + (signing.includes(member.publicKey) ? member.power : 0), 0);
    return this.#hasLostDisk && power * 3 <= total * 2;
  }

  #except(id: string): readonly string[] {
    return this.#ids.filter((other) => other !== id);
  }

  #problem(text: string): void {
    this.#problems.push(`${Math.round(this.scheduler.now)}: ${text}`);
  }

  /** Runs the task after a random time, unless the network has become calm by then. */
  #later(minMs: number, maxMs: number, task: () => void): void {
    this.scheduler.after(this.random.between(minMs, maxMs), () => {
      if (!this.#isCalm) task();
    });
  }
}
