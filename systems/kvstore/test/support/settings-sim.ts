/**
 * Shards that exchange users while primaries die, links fail, requests are late or repeated, and clocks differ. A user is
 * the list of the rules that it was given, each of them unique. That list also serves as its hash.
 */
import { strict as assert } from "node:assert";
import { setImmediate as settle } from "node:timers/promises";
import { Random, Scheduler } from "@coracle/sim";
import { ABSENT, type Item, idOf, nextVersion, replaces } from "../../src/shards/settings/entry.ts";
import { RETRY_MS, type SettingsCopy, SettingsSync } from "../../src/shards/settings/sync.ts";

const STEP_MS = 20;
const FAULTY_MS = 15_000;
const CALM_MS = 10_000;

interface Shard {
  readonly number: number;
  readonly skewMs: number;
  readonly items: Map<string, Item>;
  /** Undefined while it has no primary. */
  sync?: SettingsSync | undefined;
  isCutOff?: boolean;
}

const unstamped = (name: string, hash: string): Item => ({ kind: "users", name, hash, text: undefined });
const userOn = ({ items }: Shard, name: string): Item => items.get(`users ${name}`) ?? unstamped(name, ABSENT);
const rulesOn = (shard: Shard, name: string): readonly string[] => userOn(shard, name).hash.split(" ");

function copyOf(shard: Shard, via: <T>(work: () => T) => Promise<T>): SettingsCopy {
  const merge = (item: Item): Item => {
    if (replaces(item, userOn(shard, item.name))) shard.items.set(idOf(item), item);
    return userOn(shard, item.name);
  };
  return {
    index: () => via(() => ({ digest: JSON.stringify([...shard.items]), entries: new Map(shard.items) })),
    read: (names) => via(() => names.slice(0, 2).map(({ name }) => userOn(shard, name))),
    merge: (items) => via(() => items.map(merge)),
  };
}

export class SettingsWorld {
  readonly seen = { confirmed: 0, behind: 0, overruled: 0 };
  readonly #scheduler = new Scheduler();
  readonly #random: Random;
  readonly #shards: readonly Shard[];
  /** The confirmed rules of `edited`, who is never deleted. */
  readonly #granted: string[] = [];
  /** The rules of `recreated` whose command has ended, and those of them that a confirmed deletion has followed. */
  readonly #ended: string[] = [];
  readonly #revoked = new Set<string>();
  #wasFired = false;
  #ruleCount = 0;

  constructor(seed: number) {
    this.#random = new Random(seed);
    this.#shards = Array.from({ length: 2 + this.#random.int(3) }, (_, number) => {
      const users = [unstamped("fired", "password"), unstamped("tenant", `of-${number}`)];
      if (number === 1) users.push(unstamped("local", "password"));
      return { number, skewMs: this.#random.int(20_000), items: new Map(users.map((user) => [idOf(user), user])) };
    });
    for (const shard of this.#shards) this.#elect(shard);
  }

  async run(): Promise<void> {
    for (let now = 0; now < FAULTY_MS + CALM_MS; now += STEP_MS) {
      this.#scheduler.runUntil(now);
      if (now % RETRY_MS === 0) for (const { sync } of this.#shards) sync?.tick();
      if (this.#isFaulty && this.#random.chance(0.004)) this.#injectFault(this.#random.pick(this.#shards));
      if (this.#isFaulty && this.#random.chance(0.08)) void this.#runClient(this.#random.pick(this.#shards));
      await settle();
      for (const shard of this.#shards) this.#checkAlways(shard);
    }
    for (const shard of this.#shards) this.#checkInTheEnd(shard);
  }

  get #isFaulty(): boolean {
    return this.#scheduler.now < FAULTY_MS;
  }

  #checkAlways(shard: Shard): void {
    const edited = rulesOn(shard, "edited");
    assert(
      this.#granted.every((rule) => edited.includes(rule)),
      "a confirmed change is missing",
    );
    assert(!rulesOn(shard, "recreated").some((rule) => this.#revoked.has(rule)), "a deleted user came back");
    assert.equal(rulesOn(shard, "tenant").at(-1), `of-${shard.number}`, "a shard's own user was replaced");
    assert.equal(userOn(shard, "local").hash !== ABSENT, shard.number === 1, "a shard's own user has spread");
  }

  #checkInTheEnd(shard: Shard): void {
    for (const name of ["edited", "recreated", ...(this.#wasFired ? ["fired"] : [])])
      assert.equal(userOn(shard, name).hash, userOn(this.#shards[0] as Shard, name).hash, "the shards differ");
    assert.equal(rulesOn(shard, "fired").includes("password"), !this.#wasFired, "a deleted user came back");
  }

  #injectFault(shard: Shard): void {
    if (this.#random.chance(0.5)) shard.sync = undefined;
    else shard.isCutOff = true;
    // `fired` is deleted only once, where the others can't hear of it, and they go on editing it.
    if (!this.#wasFired) void this.#change(shard, "fired", undefined);
    this.#scheduler.after(this.#random.int(5000), () => {
      shard.isCutOff = false;
      if (!shard.sync) this.#elect(shard);
    });
  }

  async #runClient(shard: Shard): Promise<void> {
    const name = this.#random.pick(["edited", "edited", "recreated", "recreated", "fired", "tenant"]);
    const isDeletion = name === "recreated" && this.#random.chance(0.25);
    const [rule, endedBefore] = [`r${this.#ruleCount++}`, [...this.#ended]];
    const isConfirmed = await this.#change(shard, name, isDeletion ? undefined : rule);
    if (name === "edited" && isConfirmed) this.#granted.push(rule);
    if (name !== "recreated") return;
    this.#ended.push(rule);
    if (isDeletion && isConfirmed) for (const old of endedBefore) this.#revoked.add(old);
  }

  /** As ACL SETUSER does; without a rule, as ACL DELUSER. */
  async #change(shard: Shard, name: string, rule: string | undefined): Promise<boolean> {
    const { sync } = shard;
    await sync?.catchUp();
    for (let attempt = 0; sync && sync === shard.sync && attempt < 3; attempt++) {
      const old = userOn(shard, name);
      const hash = rule ? `${rule} ${old.hash}`.trim() : ABSENT;
      const version = nextVersion(old, { hash, isEdit: rule !== undefined }, this.#scheduler.now + shard.skewMs);
      const item = rule && sync.mayConflict(old) ? unstamped(name, hash) : { ...version, text: undefined };
      shard.items.set(idOf(item), item);
      this.#wasFired ||= name === "fired" && !rule;
      if (!item.stamp) return false;
      const { behind, isOverruled } = await sync.spread([item]);
      this.seen[isOverruled ? "overruled" : behind.length > 0 ? "behind" : "confirmed"]++;
      if (!isOverruled) return behind.length === 0;
    }
    return false;
  }

  #elect(shard: Shard): void {
    const locally = async <T>(work: () => T): Promise<T> => {
      await this.#pause(this.#random.int(STEP_MS));
      if (shard.sync !== sync) throw new RangeError("not the primary");
      return work();
    };
    const others = this.#shards.filter((other) => other !== shard);
    const sync: SettingsSync = new SettingsSync({
      own: { ...copyOf(shard, locally), forget: () => assert.fail("few tombstones are all kept") },
      peers: () =>
        others.map((peer) => ({ shard: peer.number, hasSlots: true, isReachable: Boolean(peer.sync), isOlder: false })),
      copyOf: (number) => {
        const peer = this.#shards[number] as Shard;
        return copyOf(peer, (work) => this.#request(shard, peer, work));
      },
      now: () => this.#scheduler.now,
      pause: (ms) => this.#pause(ms),
    });
    shard.sync = sync;
  }

  async #request<T>(from: Shard, to: Shard, work: () => T): Promise<T> {
    const travel = async (): Promise<void> => {
      await this.#pause(this.#random.int(80));
      if (from.isCutOff || to.isCutOff || !to.sync || (this.#isFaulty && this.#random.chance(0.05)))
        throw new RangeError("no answer");
    };
    if (this.#isFaulty && this.#random.chance(0.05)) this.#scheduler.after(this.#random.int(3000), work);
    await travel();
    const answer = work();
    await travel();
    return answer;
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#scheduler.after(ms, resolve));
  }
}
