/**
 * The primary-replica replication protocol as a pure state machine: a function of state, input and time.
 *
 * `step` takes one input and returns everything to be done about it as one Batch. There is no clock, socket, disk,
 * timer or randomness in here. The driver (`../driver`) and the simulator (`../../test`) each perform batches in their
 * own way. The core knows entries by epoch and index only; their commands never pass through it.
 *
 * Where to read on: `candidacy.ts` decides who may take the Lease, `in-sync.ts` how the in-sync set changes,
 * `leader.ts` when an entry is committed, `follower.ts` what a replica accepts, `replicas.ts` how the primary brings a
 * replica up to date, `promises.ts` when reads are answered and when the Lease may be taken early, and `busy.ts` how
 * long a busy member is waited for.
 */
import type { ArbiterRecord, Candidacy, LogStatus, Position } from "../types.ts";
import { noteAwake, onBusy } from "./busy.ts";
import { decideCandidacy, isOwnStart, noteReport } from "./candidacy.ts";
import { acknowledge, advance, onAppend, onHeartbeat, onProbe, onSnapshotOffered } from "./follower.ts";
import { noticeOverwritten, onRecorded, reviewInSync } from "./in-sync.ts";
import {
  advanceCommit,
  becomeLeader,
  beginHandover,
  checkAuthority,
  completeHandover,
  hasAuthority,
  isAlone,
  propose,
  reconcileReplicas,
  resign,
  takeDisk,
  tickLeader,
} from "./leader.ts";
import { LogIndex } from "./log-shape.ts";
import type { Ack, Message, Refuse } from "./messages.ts";
import { type Leading, type Node, Out, type Step } from "./node.ts";
import { isBound, isPrimarySilent, isUndisputed, mayTakeEarly } from "./promises.ts";
import { learnFromReport, markOnDisk, observeLease, rememberLease } from "./put-back.ts";
import { readRecord } from "./record.ts";
import {
  feed,
  isConnected,
  neededAfter,
  onAck,
  onFed,
  onPeerDown,
  onPeerUp,
  onSnapshotSent,
  onState,
} from "./replicas.ts";
import { askOthers, reportEnd, reportOf } from "./reports.ts";
import { punctualMs, restMs } from "./rest.ts";
import { type RoleStatus, roleOf, statusOf } from "./status.ts";
import type { Batch, CoreConfig, Input, Instant, Restored } from "./types.ts";

/** For questions about the state, which have no effects. Each read asks one, so don't make a new object each time. */
const NO_EFFECTS = new Out();

export class Core {
  readonly #node: Node;

  /** `restored` is what the disk holds; see `Restored`. */
  constructor(config: CoreConfig, restored: Restored, now: number) {
    this.#node = {
      config,
      log: new LogIndex(restored),
      startedAt: now,
      meta: restored.meta,
      durable: restored.last,
      commit: restored.applied,
      applied: restored.applied,
      leading: undefined,
      following: undefined,
      former: undefined,
      observed: undefined,
      termEpoch: undefined,
      peers: [],
      reports: new Map(),
      askedAt: -Infinity,
      askingSince: now,
      abstention: undefined,
      gone: undefined,
      lease: markOnDisk(restored.meta),
      isInstalling: false,
      isLeaving: false,
      isFull: false,
      progressAt: now,
      isForeign: false,
      hasSeenData: false,
      promise: { epoch: 0, until: -Infinity },
      tickedAt: now,
      awakeSince: now,
      silence: { ms: 0, at: now },
      isWaitingToLead: false,
      endedEpoch: 0,
      consent: undefined,
    };
  }

  step(input: Input, at: Instant): Batch {
    const out = new Out();
    const step: Step = { node: this.#node, out, at };
    noteAwake(step);
    checkAuthority(step);
    INPUTS[input.type](step, input as never);
    return out;
  }

  candidacy(record: ArbiterRecord | undefined, now: number): Candidacy {
    return decideCandidacy(this.#node, record, now);
  }

  /**
   * Whether a read of the state made now is linearizable: the state holds every acknowledged write, and nobody else can
   * acknowledge more. `applied` is how far the state machine has really got. That may be less than batches have asked
   * for while one of them waits for the disk.
   */
  canRead(at: Instant, applied: number): boolean {
    const { leading } = this.#node;
    if (applied < this.#node.applied) return false;
    return leading?.hasOpened === true && isAlone({ node: this.#node, out: NO_EFFECTS, at }, leading);
  }

  /** Whether this node may act as the primary now. */
  hasAuthority(at: Instant): boolean {
    const { leading } = this.#node;
    return leading !== undefined && hasAuthority({ node: this.#node, out: NO_EFFECTS, at }, leading);
  }

  /** Whether the holder of this Lease is silent, and this node may take it before it ends. */
  mayTakeEarly(record: ArbiterRecord, now: number): boolean {
    return mayTakeEarly(this.#node, record, now);
  }

  /** Whether it is time to look at the Lease, because `mayTakeEarly` may now allow taking it. */
  isPrimarySilent(now: number): boolean {
    return isPrimarySilent(this.#node, now);
  }

  /** Whether nobody can have taken the Lease since this primary sent a write `sinceMs` ago. */
  isUndisputed(sinceMs: number, now: number): boolean {
    const { leading } = this.#node;
    return leading === undefined || isUndisputed(leading, now - sinceMs, now);
  }

  get isLeading(): boolean {
    return this.#node.leading !== undefined;
  }

  /** Epoch of the term in which this node is the primary. */
  get leadingEpoch(): number | undefined {
    return this.#node.leading?.epoch;
  }

  /** On a replica: the time as of which the applied entries are all that were committed. */
  get asOf(): number {
    return this.#node.following?.asOf ?? -Infinity;
  }

  get hasOpened(): boolean {
    return this.#node.leading?.hasOpened ?? false;
  }

  /** See `ReplicatedLog.commandsVersion`. */
  get commandsVersion(): number {
    const { leading } = this.#node;
    let lowest = Infinity;
    for (const replica of leading?.replicas.values() ?? []) {
      const { id, commandsVersion } = replica;
      if (isConnected(replica) || (commandsVersion > 0 && leading?.awaited.includes(id)))
        lowest = Math.min(lowest, commandsVersion);
    }
    return lowest;
  }

  /** Whether proposals must wait because a switchover is under way. */
  get isPaused(): boolean {
    return this.#node.leading?.handover !== undefined;
  }

  /**
   * Call this before the Lease is released. It is a method and not an input because it must take effect before the
   * Lease is free, even while a batch waits for the disk. Without it, promises given in case the API is away would let
   * this node serve reads beside its successor.
   */
  letGo(): void {
    if (this.#node.leading) this.#node.leading.isLettingGo = true;
  }

  /** Whether no primary counts on this node any more, so that it can leave. */
  get isReleased(): boolean {
    const { following, leading, config } = this.#node;
    return !leading && following?.inSync !== undefined && !following.inSync.members.includes(config.id);
  }

  /** Why proposals would not be acknowledged now. */
  get blocked(): string | undefined {
    return this.#node.leading?.blocked;
  }

  get last(): number {
    return this.#node.log.last;
  }

  epochAt(index: number): number | undefined {
    return this.#node.log.epochAt(index);
  }

  /** The entries after `after` up to `through`, as counts per epoch. */
  counts(after: number, through: number) {
    return this.#node.log.counts(after, through);
  }

  get base(): Position {
    return this.#node.log.base;
  }

  /** The index after which replicas that catch up from a snapshot need the log; Infinity if there are none. */
  get neededAfter(): number {
    return neededAfter(this.#node);
  }

  /** How long the next tick may wait if no other input than messages comes; 0 if ticks must come as often as they can. */
  restMs(at: Instant): number {
    return restMs(this.#node, at);
  }

  get role(): RoleStatus {
    return roleOf(this.#node);
  }

  status(now: number): LogStatus {
    return statusOf(this.#node, now);
  }
}

type Handlers<U extends { readonly type: string }, A extends unknown[]> = {
  readonly [T in U["type"]]: (step: Step, it: Extract<U, { readonly type: T }>, ...more: A) => void;
};

const INPUTS: Handlers<Input, []> = {
  tick: (step) => onTick(step),
  propose: (step, { count }) => propose(step, count),
  durable: (step, { index }) => onDurable(step, index),
  message: (step, { from, message }) => MESSAGES[message.type](step, message as never, from),
  fed: (step, fed) => ifLeading(step, (leading) => onFed(step, leading, fed)),
  arbiter: (step, { observed, termEpoch }) => onArbiter(step, observed, termEpoch),
  lease: (step, { observed, isKept }) => {
    observeLease(step.node, observed, step.at.now);
    if (isKept) rememberLease(step);
  },
  recorded: (step, { version, isWritten }) =>
    ifLeading(step, (leading) => afterRecorded(step, leading, version, isWritten)),
  peers: (step, { ids }) => {
    step.node.peers = ids;
    ifLeading(step, (leading) => reconcileReplicas(step, leading));
  },
  "peer-up": (step, { id }) => onPeerUp(step, id),
  "peer-down": (step, { id }) => onPeerDown(step, id),
  busy: (step, { id }) => onBusy(step, id),
  "snapshot-sent": (step, { to, session, isTaken }) => onSnapshotSent(step, to, session, isTaken),
  "snapshot-offered": (step, { from, epoch }) => onSnapshotOffered(step, from, epoch),
  installed: (step, { at }) => onInstalled(step, at),
  compacted: (step, { base }) => step.node.log.compactTo(base),
  handover: (step, { to }) => beginHandover(step, to),
  room: (step, { isFull }) => {
    if (isFull !== step.node.isFull) step.node.progressAt = step.at.now;
    step.node.isFull = isFull;
    // Tell the primary at once: commits may be waiting for this disk.
    acknowledge(step, 0);
  },
  leave: (step) => {
    step.node.isLeaving = true;
    rememberLease(step);
    // Forget the set heard before: the primary may be adding this node right now.
    if (step.node.following) step.node.following.inSync = undefined;
    acknowledge(step, 0);
  },
  ended: (step, { epoch }) => reportEnd(step, epoch),
};

const MESSAGES: Handlers<Message, [from: string]> = {
  append: (step, append, from) => onAppend(step, from, append),
  heartbeat: (step, heartbeat, from) => onHeartbeat(step, from, heartbeat),
  probe: (step, message, from) => onProbe(step, from, message),
  ask: (step, _, from) => step.out.send(from, reportOf(step)),
  report: (step, report, from) => {
    noteReport(step, from, report);
    step.node.endedEpoch = Math.max(step.node.endedEpoch, report.endedEpoch ?? 0);
    learnFromReport(step.node, report);
  },
  refuse: (step, refusal, from) => onRefuse(step, from, refusal),
  ack: (step, ack, from) => {
    const { leading } = step.node;
    if (leading?.epoch === ack.epoch) afterAck(step, leading, from, ack);
  },
  state: (step, state, from) => {
    const { leading } = step.node;
    const replica = leading?.replicas.get(from);
    if (replica && leading?.epoch === state.epoch) onState(step, leading, replica, state);
  },
};

function ifLeading(step: Step, task: (leading: Leading) => void): void {
  if (step.node.leading) task(step.node.leading);
}

function onDurable(step: Step, index: number): void {
  const { node } = step;
  const durable = Math.min(index, node.log.last);
  // While a snapshot is being installed, the log on disk is not the one that `node` describes.
  if (durable <= node.durable || node.isInstalling) return;
  node.durable = durable;
  node.progressAt = step.at.now;
  if (node.leading) {
    takeDisk(step, node.leading);
    advanceCommit(step, node.leading);
  } else {
    advance(step);
    acknowledge(step, 0);
  }
}

function onRefuse(step: Step, from: string, { reason, epoch }: Refuse): void {
  const { leading } = step.node;
  const replica = leading?.replicas.get(from);
  if (!leading || !replica) return;
  if (reason === "epoch" && epoch > leading.epoch) {
    resign(step, `${from} has seen epoch ${epoch}`);
    return;
  }
  if (reason === "foreign" && !replica.isForeign)
    step.out.warnings.push(`${from} holds another cluster's data and is left out`);
  replica.isForeign = reason === "foreign";
  if (replica.state === "streaming") replica.state = "probing";
}

function afterAck(step: Step, leading: Leading, from: string, ack: Ack): void {
  const replica = leading.replicas.get(from);
  if (!replica || !onAck(step, leading, replica, ack)) {
    if (ack.isLeaving) reviewInSync(step, leading);
    return;
  }
  advanceCommit(step, leading);
  if (step.node.leading !== leading) return;
  if (leading.joining?.id === from) reviewInSync(step, leading);
  completeHandover(step, leading);
  if (step.node.leading === leading) feed(step, leading, replica);
}

function afterRecorded(step: Step, leading: Leading, version: number, isWritten: boolean): void {
  onRecorded(step, leading, version, isWritten);
  reconcileReplicas(step, leading);
  advanceCommit(step, leading);
  if (step.node.leading === leading) reviewInSync(step, leading);
}

function onTick(step: Step): void {
  const { node, at } = step;
  node.tickedAt = at.now;
  if (node.leading) tickLeader(step, node.leading);
  else if (node.isWaitingToLead) takeUpTerm(step);
  const { timing } = node.config;
  const quietMs = 2 * timing.heartbeatMs;
  // A primary without a term asks the others, too: it has to take the Lease again, and may find an older one there.
  const isAlone = node.leading
    ? at.termLeftMs <= 0
    : at.now - (node.following?.heardAt ?? -Infinity) > Math.max(quietMs, punctualMs(timing));
  if (isAlone) askOthers(step, quietMs);
}

/** Takes up a term only once the observed Lease shows it, because the in-sync set is read from the same object. */
function onArbiter(step: Step, observed: ArbiterRecord | undefined, termEpoch: number | undefined): void {
  const { node } = step;
  node.observed = observed;
  const record = readRecord(observed, node.config.annotation);
  observeLease(node, observed, step.at.now);
  // A member that is left out may hear nothing more of the Lease. Remember it now, so that an older one is not believed
  // later.
  if (record && !record.members.includes(node.config.id)) rememberLease(step);
  if (record && !isOwnStart(node, record)) node.hasSeenData = true;
  if (record?.dataId !== undefined && record.dataId === node.meta.dataId) node.isForeign = false;
  node.termEpoch = termEpoch;
  checkAuthority(step);
  ifLeading(step, (leading) => noticeOverwritten(step, leading));
  takeUpTerm(step);
}

function takeUpTerm(step: Step): void {
  const { node } = step;
  const { termEpoch, observed } = node;
  const isNew = termEpoch !== undefined && termEpoch !== node.leading?.epoch;
  const isShown = observed?.epoch === termEpoch && observed?.holder === node.config.id;
  const isDue = isNew && isShown && termEpoch > node.meta.epochSeen;
  node.isWaitingToLead = isDue && isBound(step, termEpoch);
  if (isDue && !node.isWaitingToLead) becomeLeader(step, termEpoch);
}

function onInstalled({ node, at: { now } }: Step, at: Position): void {
  node.isInstalling = false;
  node.log.reset(at);
  node.durable = at.index;
  node.progressAt = now;
  node.commit = at.index;
  node.applied = at.index;
}
