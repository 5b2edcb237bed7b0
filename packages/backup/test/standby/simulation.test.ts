/** A source, two standbys, a replicated bucket and a careless operator. `STANDBY_SEED=n` replays a seed. */
import { Random } from "@coracle/sim";
import { isQuickRun, seedCount } from "@coracle/testing";
import { expect, test } from "vitest";
import { isBackupError } from "../../src/errors.ts";
import { type ToyStore, valuesOf } from "../archive/toy.ts";
import { Bucket, type Site } from "./sites.ts";

const FAILED_SEEDS = [6, 38];
const STEPS = 80;
const MAX_REPLICATION_MS = 6000;
/** A record is written, delivered and found, and the same again for the answer of a store that was told late. */
const CLOSED_WITHIN_MS = 2 * (5000 + MAX_REPLICATION_MS) + 5000;

class Simulation {
  readonly bucket = new Bucket();
  readonly seen = new Set<string>();
  readonly #random: Random;
  /** Every store that has ever run, and for a promoted one what it began with. */
  readonly #stores = new Map<string, ToyStore>();
  readonly #origins = new Map<ToyStore, { parent: string; values: Set<string>; isRehearsal: boolean }>();
  readonly #commands = new Set<{ site: Site; kill(): void }>();
  /** Since when each has served while its agent ran and reached the bucket. */
  readonly #servingSince = new Map<Site, number>();
  readonly #failures: unknown[] = [];
  #values = 0;
  #hasClaimed = false;
  #reopenedAtMs = 0;

  constructor(seed: number) {
    const { bucket } = this;
    const random = new Random(seed);
    const [shards, isReplicated] = [1 + random.int(2), random.chance(0.5)];
    this.#random = random;
    bucket.requestMs = () => random.int(40);
    bucket.replicationMs = () => (isReplicated && random.chance(0.3) ? random.int(MAX_REPLICATION_MS) : 0);
    [bucket.baseEveryMs, bucket.retentionMs] = [60_000, random.chance(0.5) ? 60_000 : 3_600_000];
    for (const name of ["east", "west", "north"]) {
      const site = bucket.add(name, shards);
      site.skewMs = random.chance(0.3) ? random.int(120_000) - 60_000 : 0;
      site.onFounded = () => this.#checkPromoted(site);
    }
    const [first, ...others] = bucket.sites;
    this.#stores.set("first", first.found("first").store as ToyStore);
    for (const site of others) site.becomeStandby();
  }

  async step() {
    const random = this.#random;
    const site = random.pick(this.bucket.sites);
    const member = site.members.length > 0 && !site.store ? random.pick(site.members) : undefined;
    const shard = site.store?.shard(random.int(site.store.shards.size));
    const events: [weight: number, run: () => unknown][] = [
      [15, () => undefined],
      [3, () => site.killAgent()],
      [12, () => site.hasAgent || site.startAgent()],
      [3, () => Object.assign(site, { access: random.pick(["none", "read"]) })],
      [12, () => Object.assign(site, { access: "read-write" })],
      [3, () => member?.crash()],
      [1, () => member && Object.assign(member, { isDown: true }).crash()],
      [8, () => site.members.map((each) => Object.assign(each, { isDown: false }))],
      [1, () => this.#isIdle(site) && !site.members.some(({ receipt }) => receipt) && member?.loseDisk()],
      [3, () => shard && shard.epoch++],
      [2, () => shard && Object.assign(shard, { trimmed: shard.log.length })],
      [12, () => this.#promote(site)],
      [2, () => this.#killCommands(site)],
      [8, () => this.#turnBack(site)],
    ];
    let roll = random.int(events.reduce((sum, [weight]) => sum + weight, 0));
    for (const [weight, run] of events) {
      if (roll >= 0 && roll < weight) run();
      roll -= weight;
    }
    await this.#run(random.chance(0.04) ? 50_000 : random.int(3000));
  }

  /** Ends all faults and finishes what was begun. One store must be left, which the standbys follow. */
  async heal() {
    const { sites } = this.bucket;
    for (const site of sites) {
      this.#killCommands(site);
      site.access = "read-write";
      for (const member of site.members) member.isDown = false;
      if (!site.hasAgent) site.startAgent();
    }
    await this.#run(CLOSED_WITHIN_MS);
    for (const site of sites.filter(({ isAwaited, members }) => isAwaited && members.some(({ receipt }) => receipt))) {
      const result = await this.bucket.until(site.promote()).catch((error) => error.message);
      if (typeof result !== "string") continue;
      expect(result).toMatch(/Delete this standby/);
      site.becomeStandby();
    }
    await this.#run(CLOSED_WITHIN_MS);
    if (this.#serving().length === 0) {
      const last = sites.filter(({ store }) => store && !this.#origins.get(store)?.isRehearsal).at(-1);
      if (!last) return;
      await this.bucket.until(last.promote({ isForced: true }));
    }
    const isFollowing = ({ isAwaited, follower }: Site) =>
      !isAwaited ||
      (follower?.status().state === "following" && follower.status().store === this.#serving()[0]?.store?.id);
    await this.#run(CLOSED_WITHIN_MS);
    for (let leftMs = 180_000; leftMs > 0 && !sites.every(isFollowing); leftMs -= 5000) await this.#run(5000);
    const [survivor, ...others] = this.#serving();
    expect(others).toEqual([]);
    await this.bucket.run(CLOSED_WITHIN_MS);
    for (const site of sites) this.#checkLacks(site, survivor);
    for (const site of sites.filter(({ isAwaited }) => isAwaited)) {
      expect(site.follower?.status()).toMatchObject({ state: "following", store: survivor.store?.id, problems: [] });
      for (const { content, shard } of site.members)
        expect(content?.values).toEqual(valuesOf(survivor.store?.shard(shard).log ?? []));
    }
  }

  #serving = () =>
    this.bucket.sites.filter(({ isServing, store }) => isServing && !this.#origins.get(store as ToyStore)?.isRehearsal);

  #isIdle = (site: Site) => ![...this.#commands].some((command) => command.site === site);

  async #run(ms: number) {
    for (let leftMs = ms; leftMs > 0; leftMs -= 1000) {
      for (const { isServing, store } of this.bucket.sites)
        if (isServing && this.#random.chance(0.7))
          store?.write(`v${this.#values++}`, this.#random.int(store.shards.size));
      await this.bucket.run(Math.min(leftMs, 1000));
      this.#check();
    }
  }

  #check() {
    const { sites, clock } = this.bucket;
    if (this.#failures.length > 0) throw this.#failures[0];
    // A promotion that was forced without the bucket must be able to write its claim there.
    const isKnown = ({ members, objects, access }: Site) => {
      const claim = members[0]?.receipt?.job.promotion?.claim;
      return access === "read-write" || !claim || objects.has(`toy/_promotions/${claim.atMs}.${claim.id}.claim`);
    };
    const connected = this.#serving().filter((site) => site.hasAgent && site.access !== "none" && isKnown(site));
    for (const site of sites)
      if (!connected.includes(site)) this.#servingSince.delete(site);
      else if (!this.#servingSince.has(site)) this.#servingSince.set(site, clock.now());
    const lasting = connected.filter(
      (site) => clock.now() - Math.max(this.#servingSince.get(site) ?? 0, this.#reopenedAtMs) > CLOSED_WITHIN_MS,
    );
    expect(lasting.length, `${lasting.map(({ name }) => name)} go on serving`).toBeLessThan(2);
    if (this.#serving().length > 1) this.seen.add("two stores for a while");
    for (const { store, closedFor } of sites)
      if (!this.#hasClaimed || this.#origins.get(store as ToyStore)?.isRehearsal) expect(closedFor).toBeUndefined();
  }

  #promote(site: Site) {
    const random = this.#random;
    const kind = random.pick(["failover", "failover", "planned", "planned", "rehearsal"] as const);
    const order = { kind, isForced: random.chance(0.3), isDryRun: random.chance(0.1) };
    this.#hasClaimed ||= kind !== "rehearsal" && !order.isDryRun;
    const isReopening = !site.isAwaited;
    const result = site.promote(order);
    const command = { site, kill: result.kill };
    this.#commands.add(command);
    if (random.chance(0.3)) this.bucket.clock.after(random.int(random.pick([1500, 8000])), () => this.#kill(command));
    if (isReopening) this.#reopenedAtMs = this.bucket.clock.now();
    void result
      .then(({ outcome, kind }) => this.seen.add(outcome === "promoted" ? `${outcome} ${kind}` : outcome))
      .catch((error: Error) =>
        isBackupError(error) && !(error.cause instanceof TypeError)
          ? this.seen.add("refused")
          : this.#failures.push(error),
      )
      .finally(() => this.#commands.delete(command));
  }

  #kill(command: { site: Site; kill(): void }) {
    command.kill();
    this.#commands.delete(command);
  }

  #killCommands(site: Site) {
    for (const command of this.#commands) if (command.site === site) this.#kill(command);
  }

  /** The way back, as `coracle up --standby-of` allows it. */
  #turnBack(site: Site) {
    const { promotion, successor } = site.archiver?.status().succession ?? {};
    if (!(site.closedFor && successor?.isClosed && successor.lacks) && promotion?.kind !== "rehearsal") return;
    this.#killCommands(site);
    site.becomeStandby();
    this.seen.add("turned back");
  }

  #checkPromoted(site: Site) {
    const store = site.store as ToyStore;
    const { source, promotion } = site.members[0].receipt?.job ?? {};
    const parent = this.#stores.get(source?.store ?? "") as ToyStore;
    this.#stores.set(store.id, store);
    this.#origins.set(store, {
      parent: parent.id,
      values: new Set(site.values),
      isRehearsal: promotion?.kind === "rehearsal",
    });
    try {
      for (const { shard, committed = [] } of site.members) {
        const { log } = parent.shard(shard);
        expect(committed).toEqual(valuesOf(log.slice(0, committed.length)));
        expect(committed.length).toBe(store.shard(shard).log.length);
        const lost = log.slice(committed.length);
        expect(lost.filter(({ timeMs }) => timeMs < (source?.timeMs ?? 0))).toEqual([]);
        const isStillClosed = this.bucket.sites.some(
          (each) => each.store === parent && each.closedFor?.includes(store.id),
        );
        const wasOpened = [...site.objects.keys()].some(
          (key) => key.endsWith(".claim") && key > `toy/_promotions/${promotion?.claim?.atMs}~`,
        );
        if (promotion?.kind === "planned" && isStillClosed && !wasOpened) expect(lost).toEqual([]);
      }
    } catch (error) {
      this.#failures.push(error);
    }
  }

  /** A closed parent names exactly the entries that its child lacks. */
  #checkLacks({ store, archiver, closedFor }: Site, survivor: Site) {
    const origin = this.#origins.get(survivor.store as ToyStore);
    if (!store || !closedFor || origin?.parent !== store.id) return;
    const lacks = archiver?.status().succession?.successor?.lacks;
    const named = lacks?.flatMap(({ shard, firstIndex, lastIndex }) =>
      valuesOf(store.shard(shard).log.slice(firstIndex - 1, lastIndex)),
    );
    const lacked = [...store.shards.values()]
      .flatMap(({ log }) => valuesOf(log))
      .filter((value) => !origin.values.has(value));
    expect(named?.sort()).toEqual(lacked.sort());
    if (lacked.length > 0) this.seen.add("lacked writes");
  }
}

const { STANDBY_SEED } = process.env;
const seeds = STANDBY_SEED
  ? [Number(STANDBY_SEED)]
  : [...new Set([...Array(seedCount(16)).keys(), ...(isQuickRun ? [] : FAILED_SEEDS)])];

const seen = new Set<string>();

test.each(seeds)("no two stores go on serving, and a planned move loses nothing (STANDBY_SEED=%i)", async (seed) => {
  const simulation = new Simulation(seed);
  await simulation.bucket.run(5000);
  for (let step = 0; step < STEPS; step++) await simulation.step();
  await simulation.heal();
  for (const each of simulation.seen) seen.add(each);
});

test.runIf(seeds.length >= 16)("the seeds have reached every kind of promotion, and its troubles", () => {
  const kinds = ["promoted failover", "promoted planned", "promoted rehearsal", "reopened", "turned back"];
  expect([...seen]).toEqual(expect.arrayContaining([...kinds, "two stores for a while", "lacked writes"]));
});
