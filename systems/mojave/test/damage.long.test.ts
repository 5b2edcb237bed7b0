/** Seeded damage to any file of one of two sequencers and a node. `DAMAGE_SEEDS` and `DAMAGE_FIRST_SEED` choose the seeds. */
import { relative } from "node:path";
import { damageIn } from "@coracle/base/integrity";
import { fromHex, toHex } from "@coracle/evm";
import { Random } from "@coracle/sim";
import { copyVolume, damageFile, damageSeeds, dataFiles, FILE_DAMAGES, freePort } from "@coracle/testing";
import { afterAll, expect, it, vi } from "vitest";
import { readNetwork } from "../src/network/network.ts";
import { pay } from "../src/operator/pay.ts";
import { integrityOf } from "../src/sequencer/integrity.ts";
import { GuardedNode, isIntact } from "./support/guarded-node.ts";
import { TestSequencers } from "./support/sequencers.ts";

const WALLET = `0x${"19".repeat(20)}`;
const SOON = { timeout: 30_000, interval: 50 };
const MEMBERS = ["a", "b", "node"];

class Rollup {
  readonly #sequencers: TestSequencers;
  readonly #node: GuardedNode;
  /** By height, the blocks that anybody has seen. */
  readonly #hashes = new Map<bigint, string>();
  /** The heights of the acknowledged payments, of one coin each. */
  readonly #payments: bigint[] = [];

  constructor(sequencers: TestSequencers, node: GuardedNode) {
    this.#sequencers = sequencers;
    this.#node = node;
  }

  get #chains() {
    return [...this.#sequencers.members, this.#node.node].flatMap((member) => member?.node.chain ?? []);
  }

  get repairs(): Record<string, number> {
    const members = [...this.#sequencers.members, { id: "node", guard: this.#node.guard }];
    return Object.fromEntries(members.map(({ id, guard }) => [id, guard.quarantine.repairs]));
  }

  start(ids: readonly string[]) {
    return Promise.all(ids.map((id) => (id === "node" ? this.#node.start() : this.#sequencers.start(id))));
  }

  kill(ids: readonly string[]) {
    this.#checkAnswers();
    return Promise.all(ids.map((id) => (id === "node" ? this.#node.stop() : this.#sequencers.kill(id))));
  }

  async pay(): Promise<void> {
    const height = BigInt((await pay(await this.#sequencers.settled(), WALLET, "1")).height);
    this.#payments.push(height);
    await vi.waitUntil(() => this.#chains.filter(({ head }) => head.number >= height).length === MEMBERS.length, SOON);
    this.#checkAnswers();
  }

  /** Resolves once all members have passed a scrub, and the sequencers' records are equal. */
  async healed(): Promise<void> {
    await vi.waitUntil(async () => {
      this.#checkAnswers();
      const { members } = this.#sequencers;
      const sources = members.map((member) => integrityOf(member.guard, () => member));
      const results = await Promise.all([...sources, ...(this.#node.node ? [this.#node.guard] : [])].map(isIntact));
      const isCompared = members.some(
        ({ guard, log }) => guard.digests().length === 2 && log.status().inSync.length === 2,
      );
      return isCompared && results.filter(Boolean).length === MEMBERS.length;
    }, SOON);
  }

  /** A member may refuse to answer, but every block and balance that it shows must be right. */
  #checkAnswers(): void {
    chains: for (const chain of this.#chains) {
      try {
        const { number } = chain.head;
        for (let height = 1n; height <= number; height++) {
          const hash = chain.reader.hashAt(height);
          if (!hash) continue chains; // A snapshot is replacing the chain.
          expect(toHex(hash), `block ${height}`).toBe(this.#hashes.get(height) ?? toHex(hash));
          this.#hashes.set(height, toHex(hash));
        }
        const coins = BigInt(this.#payments.filter((height) => height <= number).length);
        if (coins > 0n) expect(chain.state.account(fromHex(WALLET))?.balance).toBe(coins * 10n ** 18n);
      } catch (error) {
        if (!damageIn(error)) throw error;
      }
    }
  }
}

const tally: Record<string, number> = {};
afterAll(() => console.table(Object.fromEntries(Object.entries(tally).sort())));

it.for(damageSeeds(4))(
  "no payment or block is lost, and only the damaged member is repaired: seed %i",
  { timeout: 90_000 },
  async (seed, { onTestFailed }) => {
    const random = new Random(seed);
    const feedPorts = { a: await freePort(), b: await freePort() };
    const bootnodes = Object.values(feedPorts).map((port) => ({ host: "127.0.0.1", port }));
    await using sequencers = await TestSequencers.create({ feedPorts, blockMs: 100 });
    await using node = new GuardedNode({ dir: sequencers.dirOf("node"), network: await readNetwork(), bootnodes });
    const rollup = new Rollup(sequencers, node);
    await rollup.start(MEMBERS);
    await rollup.healed();
    await rollup.pay();

    const kind = random.pick([...FILE_DAMAGES, "old-volume"]);
    const role = random.pick(["leader", "leader", "standby", "node"]);
    const victim = role === "node" ? role : "a";
    const [dir, snapshot] = [sequencers.dirOf(victim), sequencers.dirOf("snapshot")];
    if (kind === "old-volume") {
      await rollup.kill([victim]);
      copyVolume(dir, snapshot);
      await rollup.start([victim]);
      await rollup.healed();
    }
    // After a flush, the log no longer replays what the stores have lost.
    if (random.chance(0.5)) for (const { state } of sequencers.members) await state.flush();
    const [leader, wanted] = [await sequencers.settled(), role === "leader" ? "a" : "b"];
    if (leader.id !== wanted) await leader.log.switchover(wanted);
    await rollup.pay();

    const stopped = random.chance(0.5) ? MEMBERS : [victim];
    await rollup.kill(stopped);
    // Every file can be hit, and those with data more often.
    const file = random.pick(
      dataFiles(dir).flatMap((path) => (path.endsWith("data.mdb") ? [path, path, path] : [path])),
    );
    const at = kind === "old-volume" ? copyVolume(snapshot, dir) : damageFile(file, kind, random);
    onTestFailed(() => console.error({ seed, kind, role, stopped, file: relative(dir, file), at }));
    await Promise.all([rollup.start(stopped), rollup.healed()]);
    await rollup.pay();
    await rollup.healed();

    const { [victim]: repairs, ...others } = rollup.repairs;
    expect(Object.values(others)).toEqual([0, 0]);
    const outcome = `${kind}: ${repairs > 0 ? "repaired" : "caught up, or harmless"}`;
    tally[outcome] = (tally[outcome] ?? 0) + 1;
  },
);
