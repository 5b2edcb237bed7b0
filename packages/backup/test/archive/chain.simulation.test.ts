/** Agents that back up a chain in ranges, under every fault at once. `BACKUP_SEED=n` replays a seed. */
import { Random } from "@coracle/sim";
import { seedCount } from "@coracle/testing";
import { expect, test } from "vitest";
import { loadCatalogues } from "../../src/catalogue/load.ts";
import { BackupError } from "../../src/errors.ts";
import { HistoryReader } from "../../src/recovery/history.ts";
import { HOUR_MS, MINUTE_MS } from "../../src/units.ts";
import { copyId, restoredBlocks, ToyChain } from "./toy-chain.ts";
import { every, World } from "./world.ts";

const STEPS = 120;
const SETTINGS = {
  schedule: every(HOUR_MS),
  retentionMs: 3 * HOUR_MS,
  limits: { rangeBytes: 3000, rangesPerMerge: 3 },
};

class Simulation {
  readonly world = new World();
  readonly #chain = new ToyChain(this.world.now);
  readonly #random: Random;
  readonly #agents: ReturnType<World["start"]>[] = [];
  /** The ranges that a fault has deleted or altered. */
  readonly #harmed = new Set<string>();
  #failureRate = 0;

  constructor(seed: number) {
    const [{ world }, chain, random] = [this, this.#chain, new Random(seed)];
    this.#random = random;
    const delay = (ms: number) => new Promise<void>((resolve) => world.clock.after(1 + random.int(ms), resolve));
    const keptBlocks = random.pick([Infinity, Infinity, 150, 10]);
    // The chain moves on between any two calls of a backup.
    chain.before = async () => {
      await delay(2000);
      const depth = random.chance(0.1) ? random.int(6) : 0;
      chain.rewind(depth);
      chain.mine(depth + random.int(2));
      chain.oldest = Math.max(chain.oldest, chain.blocks.length - keptBlocks);
      if (random.chance(this.#failureRate / 2)) throw new BackupError("unavailable", "The member is down.");
    };
    world.gate = async (request, run) => {
      await delay(60);
      if (!random.chance(this.#failureRate)) return run();
      if (/^(put|delete)/.test(request) && random.chance(0.5)) world.clock.after(random.int(3000), run);
      throw new BackupError("unavailable", "The bucket does not answer.");
    };
    chain.mine(1 + random.int(600));
    this.#startAgent();
  }

  async step() {
    const [random, chain, { world }] = [this.#random, this.#chain, this];
    world.clock.jump(random.int(HOUR_MS));
    await world.run(random.pick([3000, 10_000, 5 * MINUTE_MS]));
    chain.mine(random.chance(0.05) ? 200 : random.int(15));
    // Old disks, or a restore.
    if (random.chance(0.03)) chain.rewind(random.int(100));
    if (random.chance(0.02)) {
      chain.epoch++;
      chain.rewind(random.int(100));
    }
    chain.isOldRelease = random.chance(0.02);
    if (random.chance(0.05)) this.#harmRange();
    if (random.chance(0.15)) this.#failureRate = random.pick([0, 0, 0, 0.02, 0.1, 1]);
    if (random.chance(0.05)) this.#agents.splice(random.int(2), 1)[0]?.kill();
    if (random.chance([0.5, 0.03, 0][this.#agents.length])) this.#startAgent();
  }

  /** Once the faults end, all backups of the running store restore, and it has only the ranges that they name. */
  async heal() {
    const [{ world }, chain] = [this, this.#chain];
    this.#failureRate = 0;
    chain.isOldRelease = false;
    if (this.#agents.length === 0) this.#startAgent();
    for (const agent of this.#agents.splice(1)) agent.kill();
    for (let hour = 0; hour < 8; hour++) {
      world.clock.jump(HOUR_MS - 6 * MINUTE_MS);
      await world.run(6 * MINUTE_MS);
    }
    const { store, state, restorableAtMs } = this.#agents[0].status();
    expect(state).toBe("ok");
    expect(world.now() - restorableAtMs).toBeLessThan(HOUR_MS + MINUTE_MS);
    const catalogues = await loadCatalogues(world, "toy");
    const { bases, root } = catalogues.find((catalogue) => catalogue.store === store);
    const named = new Set(bases.flatMap(({ blocks }) => blocks?.ranges ?? []).map((name) => `${root}blocks/${name}`));
    const stored = world.keys(new RegExp(`^${root}blocks/`));
    expect(stored).toEqual(expect.arrayContaining([...named]));
    // Those of the last hours may still wait for the sweep.
    expect(stored.length - named.size).toBeLessThanOrEqual(8);
  }

  /** Whatever is offered is exactly what the member had, unless a fault has harmed one of its ranges. */
  async checkOfferedBackups() {
    const { destination } = this.world;
    for (const { root, bases, unreadableBases } of await loadCatalogues({ destination }, "toy")) {
      const access = { destination, root, identities: [], log: () => undefined };
      for (const base of [...bases, ...unreadableBases.map(({ lost }) => lost)]) {
        const { timeMs } = base.facts;
        const { history } = new HistoryReader(
          access,
          { base, branch: undefined, fromMs: timeMs, toMs: timeMs },
          { timeMs },
        );
        const blocks = await restoredBlocks(history).catch((error) => {
          if (!base.blocks?.ranges.some((name) => this.#harmed.has(`${root}blocks/${name}`))) throw error;
        });
        if (blocks) expect(JSON.stringify(blocks)).toBe(JSON.stringify(this.#chain.copies.get(copyId(base.facts))));
      }
    }
  }

  #startAgent() {
    this.#agents.push(this.world.start({ ...SETTINGS, source: this.#chain.source() }));
  }

  #harmRange() {
    const keys = this.world.keys(/\.blocks$/);
    if (keys.length === 0) return;
    const key = this.#random.pick(keys);
    if (this.#random.chance(0.7)) this.world.objects.delete(key);
    else this.world.objects.get(key)[50] ^= 1;
    this.#harmed.add(key);
  }
}

const { BACKUP_SEED } = process.env;
const seeds = BACKUP_SEED ? [Number(BACKUP_SEED)] : [...Array(seedCount(8)).keys()];

test.each(seeds)("every backup of a chain restores exactly (BACKUP_SEED=%i)", async (seed) => {
  const simulation = new Simulation(seed);
  for (let step = 1; step <= STEPS; step++) {
    await simulation.step();
    if (step % 5 === 0) await simulation.checkOfferedBackups();
  }
  await simulation.heal();
  await simulation.checkOfferedBackups();
});
