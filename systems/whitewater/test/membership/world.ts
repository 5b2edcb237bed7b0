/**
 * Simulates the pods of one StatefulSet in virtual time. They crash, lose disks and are cut off, and must become one
 * cluster. Instead of Raft itself, the simulation uses what Raft guarantees.
 */
import type { Member } from "@coracle/raft";
import { CellDisk, Network, Random, Scheduler } from "@coracle/sim";
import { applyAction } from "../../src/membership/acceptor.ts";
import { type FormationView, nextStep, type Step } from "../../src/membership/formation.ts";
import { type Action, nextAction } from "../../src/membership/next-action.ts";
import { decideRejoin } from "../../src/membership/rejoin.ts";
import {
  actionFor,
  type BootstrapAction,
  type BootstrapRequest,
  type BootstrapState,
  type InitialCluster,
  type MemberIdentity,
  NO_BALLOT,
  type PodReport,
} from "../../src/membership/types.ts";

export interface WorldOptions {
  readonly seed: number;
  readonly pods: number;
  readonly size: number;
  readonly maxVoters?: number;
  /** The decision under test. Some tests pass a broken one, which must be caught. */
  readonly decide?: (view: FormationView) => Step;
}

const ROUND_MS = 120;
const JOIN_REQUEST_MS = 3000;
const LEADERLESS_MS = 1000;

/** A cluster's log of memberships, as a majority of its disks keeps it. */
interface Log {
  readonly clusterId: string;
  members: Member[];
  /** Ids that Raft never admits again. */
  readonly removed: Set<string>;
  readonly joinRequests: Map<string, { identity: MemberIdentity; at: number }>;
}

export class World {
  readonly scheduler = new Scheduler();
  readonly random: Random;
  readonly network: Network;
  readonly pods: Pod[];
  readonly logs = new Map<string, Log>();
  readonly options: WorldOptions;
  #disks = 0;
  desiredReplicas: number;

  constructor(options: WorldOptions) {
    this.options = options;
    this.random = new Random(options.seed);
    const faults = { loss: 0.05, duplicate: 0.05, minDelayMs: 1, maxDelayMs: 60 };
    this.network = new Network(this.scheduler, this.random.fork(), faults);
    this.pods = Array.from({ length: options.pods }, (_, n) => new Pod(this, `w-${n}`));
    this.desiredReplicas = options.pods;
    this.#follow();
  }

  newDisk(): CellDisk<BootstrapState> {
    return new CellDisk<BootstrapState>({ disk: `d${this.#disks++}`, promised: NO_BALLOT });
  }

  pod(name: string): Pod | undefined {
    return this.pods.find((pod) => pod.name === name);
  }

  logOf({ clusterId, seats }: InitialCluster): Log {
    const known = this.logs.get(clusterId);
    if (known) return known;
    const members = seats.map((seat) => ({ ...seat, isLearner: false }));
    const log = { clusterId, members, removed: new Set<string>(), joinRequests: new Map() };
    this.logs.set(clusterId, log);
    return log;
  }

  /** Whether a majority of the voters takes part now. */
  hasLeader(log: Log): boolean {
    const voters = log.members.filter(({ isLearner }) => !isLearner);
    return voters.filter((member) => this.#isActive(log, member.id)).length * 2 > voters.length;
  }

  /** The clusters that still have the disks of a majority of their voters. There must never be more than one. */
  living(): string[] {
    const left = (log: Log): boolean => {
      const voters = log.members.filter(({ isLearner }) => !isLearner);
      return voters.filter(({ id }) => this.#diskOf(log, id)).length * 2 > voters.length;
    };
    return [...this.logs.values()].filter(left).map(({ clusterId }) => clusterId);
  }

  /**
   * Whether the pod's disk can be lost without losing the majority of any cluster, including one that is being formed.
   */
  maySpare(pod: Pod): boolean {
    const forming = this.pods.flatMap(({ record: { accepted } }) => (accepted ? [accepted.roster.seats] : []));
    const formed = [...this.logs.values()].map(({ members }) => members.filter(({ isLearner }) => !isLearner));
    return [...forming, ...formed].every((voters) => {
      const there = voters.filter(({ id }) => this.#isThere(id));
      const left = there.filter(({ id }) => id !== pod.record.disk);
      return left.length === there.length || there.length * 2 <= voters.length || left.length * 2 > voters.length;
    });
  }

  /**
   * Scales as the set's controller does: pods from `replicas` on end and keep their disks, and the others are left
   * alone.
   */
  scale(replicas: number): void {
    this.desiredReplicas = replicas;
    for (const pod of this.pods.slice(replicas)) pod.crash();
  }

  isWanted(pod: Pod): boolean {
    return this.pods.indexOf(pod) < this.desiredReplicas;
  }

  #isThere(id: string): boolean {
    return this.pods.some(({ record }) => record.disk === id);
  }

  #diskOf({ clusterId }: Log, id: string): Pod | undefined {
    return this.pods.find(({ record }) => record.disk === id && record.cluster?.clusterId === clusterId);
  }

  #isActive(log: Log, id: string): boolean {
    const pod = this.#diskOf(log, id);
    return pod?.isTakingPart === true && !pod.isCutOff;
  }

  /** Runs the loop of every leader. */
  #follow(): void {
    for (const log of this.logs.values()) if (this.hasLeader(log)) this.#followOne(log);
    this.scheduler.after(100, () => this.#follow());
  }

  #followOne(log: Log): void {
    const now = this.scheduler.now;
    for (const [id, { at }] of log.joinRequests) if (now - at > JOIN_REQUEST_MS) log.joinRequests.delete(id);
    const leader = log.members.find(({ id, isLearner }) => !isLearner && this.#isActive(log, id)) as Member;
    const action = nextAction({
      now,
      self: leader.id,
      members: log.members,
      isActive: (id) => this.#isActive(log, id),
      isCaughtUp: () => true,
      joinRequests: [...log.joinRequests.values()].map(({ identity: seat }) => seat),
      desiredReplicas: this.desiredReplicas,
      absentSince: new Map(),
      ordinalOf: (name) => Number(name.split("-")[1]),
      graceMs: 1000,
      maxVoters: this.options.maxVoters ?? 5,
    });
    if (action?.kind === "change") apply(log, action);
  }
}

function apply(log: Log, { change }: Action & { kind: "change" }): void {
  const others = (id: string): Member[] => log.members.filter((member) => member.id !== id);
  if (change.kind === "remove") {
    log.members = others(change.id);
    log.removed.add(change.id);
  }
  if (change.kind === "add-learner" && !log.removed.has(change.member.id))
    log.members = [...log.members, { ...change.member, isLearner: true }];
  if (change.kind === "promote")
    log.members = log.members.map((member) => (member.id === change.id ? { ...member, isLearner: false } : member));
}

export class Pod {
  readonly name: string;
  readonly #world: World;
  #disk: CellDisk<BootstrapState>;
  /** Counts the pod's processes. What an older one began has no effect any more. */
  #life = 0;
  isUp = false;
  isTakingPart = false;
  isCutOff = false;
  /** Why the pod waits. Failing tests show it. */
  waits = "";

  constructor(world: World, name: string) {
    this.#world = world;
    this.name = name;
    this.#disk = world.newDisk();
  }

  get record(): BootstrapState {
    return this.#disk.value;
  }

  get identity(): MemberIdentity {
    return { id: this.record.disk, name: this.name, address: `${this.name}:8090` };
  }

  start(): void {
    if (this.isUp || !this.#world.isWanted(this)) return;
    this.isUp = true;
    this.#life++;
    this.#round({ kind: "standing" });
  }

  crash(): void {
    this.isUp = false;
    this.isTakingPart = false;
    this.#life++;
    this.#isSaving = false;
    this.#disk.crash(this.#world.random);
  }

  wipe(): void {
    this.crash();
    this.#disk = this.#world.newDisk();
  }

  #isSaving = false;

  /** Writes the record, and syncs it a little later. Nothing else is written meanwhile. */
  #save(record: BootstrapState, then: () => void): void {
    if (record === this.record) return void then();
    if (record.cluster) this.#world.logOf(record.cluster);
    const life = this.#life;
    this.#isSaving = true;
    this.#disk.write(record);
    this.#world.scheduler.after(this.#world.random.between(1, 20), () => {
      if (life !== this.#life) return;
      this.#isSaving = false;
      this.#disk.synced();
      then();
    });
  }

  answer({ from, ask }: BootstrapRequest, reply: (report: PodReport) => void): void {
    if (!this.isUp || this.#isSaving) return;
    this.#save(applyAction(this.record, ask), () => {
      if (ask.kind === "join" && this.record.cluster) this.#requestJoin(this.record.cluster, from);
      reply(this.#report(from.id));
    });
  }

  #requestJoin(cluster: InitialCluster, seat: MemberIdentity): void {
    const log = this.#world.logOf(cluster);
    if (this.#world.hasLeader(log)) log.joinRequests.set(seat.id, { identity: seat, at: this.#world.scheduler.now });
  }

  #report(asker: string): PodReport {
    const { promised, accepted, cluster } = this.record;
    return {
      self: this.identity,
      size: this.#world.options.size,
      promised,
      known: [],
      ...(accepted && { accepted }),
      ...(cluster && { cluster: { ...cluster, ...this.#verdict(cluster, asker) } }),
    };
  }

  #verdict(cluster: InitialCluster, asker: string) {
    const log = this.#world.logOf(cluster);
    const hasLeader = this.#world.hasLeader(log) && !this.isCutOff;
    if (log.members.some(({ id }) => id === asker)) return { hasLeader, you: "member" as const };
    const gone = log.removed.has(asker) ? ("removed" as const) : ("absent" as const);
    return { hasLeader, you: hasLeader ? gone : ("unknown" as const) };
  }

  /** Asks all pods, waits for their answers, and then decides. */
  #round(ask: BootstrapAction): void {
    const life = this.#life;
    const { scheduler, network, random, pods, options } = this.#world;
    const founderNames = pods.slice(0, options.size).map(({ name }) => name);
    const reports = new Map<string, PodReport>();
    const begin = (): void => {
      const record = this.record;
      reports.set(this.name, this.#report(this.record.disk));
      for (const pod of pods.filter(({ name }) => name !== this.name)) {
        const question = { from: this.identity, ask: actionFor(pod.name, ask, founderNames) };
        const deliver = (): void =>
          pod.answer(question, (report) =>
            network.send(pod.name, this.name, () => void (life === this.#life && reports.set(pod.name, report))),
          );
        network.send(this.name, pod.name, deliver);
      }
      scheduler.after(ROUND_MS + random.between(0, 50), () => {
        if (life === this.#life && !this.#isSaving) this.#conclude(ask, record, reports);
        else if (life === this.#life) this.#round({ kind: "standing" });
      });
    };
    if (this.#isSaving) return void scheduler.after(10, () => life === this.#life && this.#round(ask));
    this.#save(applyAction(this.record, actionFor(this.name, ask, founderNames)), begin);
  }

  #conclude(ask: BootstrapAction, record: BootstrapState, reports: ReadonlyMap<string, PodReport>): void {
    if (this.record.cluster) return void this.#return(this.record.cluster, reports);
    const { options, pods } = this.#world;
    const names = pods.map(({ name }) => name);
    const step = (options.decide ?? nextStep)({
      self: this.identity,
      record: this.record,
      asked: { ask, record },
      size: options.size,
      founderNames: names.slice(0, options.size),
      others: names.slice(options.size),
      reports,
      clusterIdOf: (seats) => seats.map(({ id }) => id).join("+"),
    });
    this.waits = step.kind === "wait" ? step.reason : "";
    if (step.kind === "ask") return void this.#round(step.ask);
    if (step.kind === "renew") return void this.#rejoinWithEmptyDisk();
    if (step.kind === "wait") return void this.#round({ kind: "standing" });
    this.#save({ ...this.record, cluster: step.roster }, () => this.#attachCluster(step.roster));
  }

  #rejoinWithEmptyDisk(): void {
    this.wipe();
    this.start();
  }

  /** A member without a leader asks whether it was removed. */
  #attachCluster(cluster: InitialCluster): void {
    const life = this.#life;
    this.isTakingPart = true;
    this.#world.scheduler.after(LEADERLESS_MS, () => {
      if (life !== this.#life) return;
      const isMember = this.#world.logOf(cluster).members.some(({ id }) => id === this.record.disk);
      if (isMember) this.#attachCluster(cluster);
      else this.#round({ kind: "standing" });
    });
  }

  #return(cluster: InitialCluster, reports: ReadonlyMap<string, PodReport>): void {
    const others = [...reports.values()].filter(({ self }) => self.name !== this.name);
    const judgement = decideRejoin(cluster, others);
    this.waits = judgement.kind;
    if (judgement.kind === "start") this.#attachCluster(cluster);
    else if (judgement.kind === "rejoin") this.#rejoinWithEmptyDisk();
    else this.#round({ kind: "standing" });
  }
}
