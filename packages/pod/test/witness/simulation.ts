/**
 * A namespace that is restored from volume snapshots again and again. The record keepers are real, and their requests
 * interleave and fail. The store is a model of Raft after a start: it elects without silent voters unless told to wait.
 */
import { setImmediate as settle } from "node:timers/promises";
import { KubeError } from "@coracle/kube";
import { Random } from "@coracle/sim";
import { parseRecord } from "../../src/witness/record.ts";
import { RecordKeeper } from "../../src/witness/record-keeper.ts";

const START_WAIT_MS = 4000;
const RESTORES = 3;

/** Each leader begins with an entry that is no write. Entries are compared by identity. */
type Log = readonly { readonly term: number; readonly isWrite: boolean }[];

interface Member {
  readonly name: string;
  log: Log;
  startsAtMs: number;
  keeper?: RecordKeeper;
  isConfirmed?: boolean;
  hasDiverged?: boolean;
}

const positionOf = (log: Log): number => log.filter(({ isWrite }) => isWrite).length;
const contains = (log: Log, part: Log): boolean => log[part.length - 1] === part.at(-1);
const byNewest = (a: Log, b: Log): number => (b.at(-1)?.term ?? 0) - (a.at(-1)?.term ?? 0) || b.length - a.length;

class World {
  readonly problems = new Set<string>();
  readonly counts = { lateNewest: 0, consents: 0, diverged: 0 };
  readonly #random: Random;
  #nowMs = 0;
  #term = 0;
  #members: Member[];
  #leader: Member | undefined;
  /** The last leader's log. */
  #history: Log = [];
  #object = { metadata: { uid: "first", resourceVersion: "0", annotations: {} }, data: {} as Record<string, string> };
  #requests: (() => void)[] = [];
  readonly #ticking = new Set<RecordKeeper>();
  #isFaulty = true;
  #restore = { snapshots: [] as Log[], recorded: 0, hasConsent: false, isPatient: true, forbiddenUntilMs: 0 };

  constructor(seed: number) {
    this.#random = new Random(seed);
    const length = this.#random.pick([3, 5]);
    this.#members = Array.from({ length }, (_, n) => ({ name: `m${n}`, log: [], startsAtMs: 0 }));
  }

  async run(): Promise<void> {
    await this.#pass(20);
    for (let round = 0; round < RESTORES && this.problems.size === 0; round++) {
      await this.#restoreElsewhere(`copy-${round}`);
      await this.#pass(120);
      await this.#heal();
    }
  }

  /** The ConfigMap and each volume are saved at a moment of their own. */
  async #restoreElsewhere(uid: string): Promise<void> {
    const random = this.#random;
    const snapshots: Log[] = [];
    let saved = this.#object;
    const saves = [
      ...this.#members.map((member) => () => snapshots.push(member.log)),
      () => {
        saved = structuredClone(this.#object);
      },
    ];
    while (saves.length > 0) {
      saves.splice(random.int(saves.length), 1)[0]();
      await this.#pass(random.int(8));
    }
    if (random.chance(0.2)) saved.metadata.annotations["accept-loss.coracle.dev/store"] = saved.metadata.uid;
    this.#object = { metadata: { ...saved.metadata, uid }, data: random.chance(0.15) ? {} : saved.data };
    const late = random.pick([random.int(snapshots.length), snapshots.length - 1]);
    const startOf = (n: number) => this.#nowMs + random.int(n === late ? 100_000 : 5000);
    this.#members = snapshots.map((log, n) => ({ name: `m${n}`, log, startsAtMs: startOf(n) }));
    if (snapshots.every((log, n) => n === late || !contains(log, snapshots[late]))) this.counts.lateNewest++;
    const forbiddenUntilMs = random.chance(0.2) ? this.#nowMs + random.int(40_000) : 0;
    // Without the right to the ConfigMap, members serve what they have.
    const recorded = forbiddenUntilMs > 0 ? 0 : (this.#record?.position ?? 0);
    this.#restore = { snapshots, recorded, hasConsent: false, isPatient: random.chance(0.5), forbiddenUntilMs };
    this.#leader = undefined;
    this.#requests = [];
  }

  /** With all volumes there and no faults, every member that took part must serve again after a restart. */
  async #heal(): Promise<void> {
    this.#isFaulty = false;
    await this.#pass(40);
    this.#consent();
    await this.#pass(30);
    for (const member of this.#members) this.#stop(member, 0);
    await this.#pass(10);
    for (const { name, keeper } of this.#members.filter(({ hasDiverged }) => !hasDiverged))
      this.#expect(!keeper.missing(), `after healing, ${name} serves nobody: ${keeper.missing()?.reason}`);
    this.#expect(this.#record?.position === positionOf(this.#history), "after healing, the record is out of date");
    this.#expect(Object.keys(this.#object.metadata.annotations).length === 0, "after healing, a consent is left");
    for (const member of this.#members) Object.assign(member, { log: this.#history, hasDiverged: false });
    this.#isFaulty = true;
  }

  async #pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      this.#nowMs += 1000;
      for (const member of this.#members) this.#step(member);
      if (!this.#leader) this.#elect();
      else if (this.#sometimes(0.7)) this.#write();
      if (!this.#restore.isPatient && this.#sometimes(0.05)) this.#consent();
      await settle();
      while (this.#requests.length > 0 && !this.#sometimes(0.1)) {
        this.#requests.splice(this.#random.int(this.#requests.length), 1)[0]();
        await settle();
      }
    }
  }

  #step(member: Member): void {
    if (member.keeper && this.#sometimes(0.01)) this.#stop(member, this.#random.int(15_000));
    if (this.#nowMs < member.startsAtMs) return;
    member.keeper ??= this.#keeperOf(member);
    if (this.#leader && !this.#sometimes(0.3)) this.#follow(member);
    const { keeper } = member;
    if (this.#ticking.has(keeper)) return;
    this.#ticking.add(keeper);
    void keeper.tick().then(() => this.#ticking.delete(keeper));
    if (keeper.problem?.startsWith("(")) this.problems.add(`invariant ${keeper.problem}`);
  }

  #stop(member: Member, forMs: number): void {
    Object.assign(member, { keeper: undefined, isConfirmed: false, startsAtMs: this.#nowMs + forMs });
    if (this.#leader === member) this.#leader = undefined;
  }

  #follow(member: Member): void {
    if (member.hasDiverged) return;
    member.isConfirmed = contains(this.#history, member.log);
    member.hasDiverged = !member.isConfirmed;
    if (member.isConfirmed) member.log = this.#history;
    else this.counts.diverged++;
  }

  #elect(): void {
    const running = this.#members.filter(({ keeper, hasDiverged }) => keeper && !hasDiverged);
    const isWaitOver = ({ keeper, startsAtMs }: Member) =>
      this.#silent.length === 0 || (this.#nowMs - startsAtMs >= START_WAIT_MS && !keeper.waitsForAllVoters());
    const voters = running.filter((member) => member.isConfirmed || isWaitOver(member));
    const [best] = running.toSorted((a, b) => byNewest(a.log, b.log));
    if (!voters.includes(best) || !this.#commit(voters, [...best.log, { term: ++this.#term, isWrite: false }])) return;
    this.#leader = best;
    this.#follow(best);
    const { snapshots, hasConsent } = this.#restore;
    this.#expect(hasConsent || snapshots.every((log) => contains(best.log, log)), "a snapshot's writes are lost");
  }

  #write(): void {
    const following = this.#members.filter(({ isConfirmed }) => isConfirmed);
    if (following.every(({ keeper }) => keeper.missing())) return;
    const { recorded, hasConsent } = this.#restore;
    this.#expect(hasConsent || positionOf(this.#history) >= recorded, "a store that is behind its record serves");
    this.#commit(following, [...this.#history, { term: this.#term, isWrite: true }]);
  }

  /** Returns whether a majority has taken the log. */
  #commit(members: readonly Member[], log: Log): boolean {
    const takers = members.filter((member) => contains(log, member.log));
    if (2 * takers.length <= this.#members.length) return false;
    for (const member of takers) member.log = log;
    this.#history = log;
    return true;
  }

  /** The operator pastes what some member offers. */
  #consent(): void {
    const offers = this.#members.flatMap(({ keeper }) => keeper?.missing()?.consent ?? []);
    if (offers.length === 0) return;
    const annotations = Object.fromEntries([this.#random.pick(offers).split("=")]);
    this.#replace({ ...this.#object, metadata: { ...this.#object.metadata, annotations } });
    this.#restore.hasConsent = true;
    this.counts.consents++;
  }

  #keeperOf(member: Member): RecordKeeper {
    const access = {
      name: "witness",
      read: () => this.#request(() => structuredClone(this.#object)),
      replace: (object) => this.#request(() => this.#replace(object)),
      close() {},
    };
    const read = () => {
      const isConfirmed = member.isConfirmed === true && member.keeper === keeper;
      const isCatchingUp = !isConfirmed && !member.hasDiverged;
      const awaits = isCatchingUp && !this.#leader ? this.#silent : [];
      return { store: "a", position: positionOf(member.log), isConfirmed, isCatchingUp, awaits };
    };
    const clock = { now: () => this.#nowMs, wallMs: () => this.#nowMs };
    const logger = { debug() {}, info() {}, warn() {}, error() {} } as never;
    const keeper = new RecordKeeper(access, { record: "store", read }, { logger, clock });
    return keeper;
  }

  async #request<T>(perform: () => T): Promise<T> {
    await new Promise<void>((resolve) => this.#requests.push(resolve));
    if (this.#nowMs < this.#restore.forbiddenUntilMs) throw new KubeError("forbidden", "no RoleBinding yet");
    if (this.#sometimes(0.03)) throw new KubeError("unreachable", "the request is lost");
    const result = perform();
    if (this.#sometimes(0.03)) throw new KubeError("unreachable", "the answer is lost");
    return result;
  }

  #replace({ metadata, data }): void {
    if (metadata.resourceVersion !== this.#object.metadata.resourceVersion) throw new KubeError("conflict", "changed");
    this.#object = { metadata: { ...metadata, resourceVersion: String(Number(metadata.resourceVersion) + 1) }, data };
    const record = this.#record;
    if (record?.location === metadata.uid)
      this.#expect(record.position <= positionOf(this.#history), "the record is ahead of the store");
  }

  get #record() {
    return parseRecord(this.#object.data.store);
  }

  get #silent(): string[] {
    return this.#members.filter(({ keeper }) => !keeper).map(({ name }) => name);
  }

  #sometimes(probability: number): boolean {
    return this.#isFaulty && this.#random.chance(probability);
  }

  #expect(isTrue: boolean, problem: string): void {
    if (!isTrue) this.problems.add(problem);
  }
}

export async function run(seed: number) {
  const world = new World(seed);
  await world.run();
  return { problems: [...world.problems], ...world.counts };
}
