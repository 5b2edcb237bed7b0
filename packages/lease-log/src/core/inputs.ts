/**
 * Dispatch tables of the replication protocol: `INPUTS` has a handler for each input (types.ts), and `MESSAGES` for
 * each peer message (messages.ts). The functions below them handle inputs that involve several modules. The "record" is
 * the in-sync set as stored in the Lease's annotation, and a "promise" a leader lease that a replica grants.
 */

import type { ObservedLease, Position } from "../types.ts";
import { yieldToBetterCopy } from "./better-copy.ts";
import { onBusy } from "./busy.ts";
import { isOwnBootstrap, storeReport } from "./candidacy.ts";
import { acknowledge, advance, onAppend, onHeartbeat, onProbe, onSnapshotOffered } from "./follower.ts";
import { discounted, isAbandoned } from "./histories.ts";
import { maxHeartbeatGapMs } from "./idle.ts";
import { detectOverwrittenRecord, onRecorded, reviewInSync } from "./in-sync.ts";
import { readRecord } from "./in-sync-record.ts";
import {
  adoptDataId,
  advanceCommit,
  becomeLeader,
  beginHandover,
  beginRestore,
  checkAuthority,
  completeHandover,
  propose,
  reconcileReplicas,
  resign,
  tickLeader,
} from "./leader.ts";
import { learnFromReport, observeLeaseIfChanged, persistLeaseVersion } from "./lease-rollback.ts";
import { LogIndex } from "./log-index.ts";
import type { Ack, Message, Refusal, StateMessage } from "./messages.ts";
import { updateMinInSync } from "./min-in-sync.ts";
import { type LeaderState, type ReplicaProgress, type Step, setMeta } from "./node.ts";
import { isBoundByPromise } from "./promises.ts";
import { feed, onAck, onEntriesSent, onPeerDown, onPeerUp, onSnapshotSent, onState } from "./replicas.ts";
import { announceStepDown, reportOf, requestReports } from "./reports.ts";
import type { Input } from "./types.ts";

type Handlers<U extends { readonly type: string }, A extends unknown[]> = {
  readonly [T in U["type"]]: (step: Step, input: Extract<U, { readonly type: T }>, ...more: A) => void;
};

export const INPUTS: Handlers<Input, []> = {
  tick: (step, { isSnapshotCheaper = step.node.isSnapshotCheaper, verdicts = step.node.verdicts }) => {
    step.node.verdicts = verdicts;
    step.node.isSnapshotCheaper = isSnapshotCheaper;
    onTick(step);
  },
  resume: (step) => acknowledge(step, 0),
  propose: (step, { count }) => propose(step, count),
  durable: (step, { index }) => onDurable(step, index),
  message: (step, { from, message }) => MESSAGES[message.type](step, message as never, from),
  "entries-sent": (step, sent) => ifLeading(step, (leading) => onEntriesSent(step, leading, sent)),
  election: (step, { observed, termEpoch }) => onElection(step, observed, termEpoch),
  lease: (step, { observed, shouldPersist }) => {
    observeLeaseIfChanged(step.node, observed, step.at.now);
    if (shouldPersist) persistLeaseVersion(step);
  },
  recorded: (step, { version, isWritten }) =>
    ifLeading(step, (leading) => handleRecorded(step, leading, version, isWritten)),
  peers: (step, { ids }) => {
    step.node.peers = ids;
    ifLeading(step, (leading) => reconcileReplicas(step, leading));
  },
  "peer-up": (step, { id }) => onPeerUp(step, id),
  "peer-down": (step, { id }) => onPeerDown(step, id),
  busy: (step, { id }) => onBusy(step, id),
  "snapshot-sent": (step, { to, session, isInstalled }) => onSnapshotSent(step, to, session, isInstalled),
  "snapshot-offered": (step, { from, epoch }) => onSnapshotOffered(step, from, epoch),
  installed: (step, { at }) => onInstalled(step, at),
  compacted: (step, { base }) => step.node.log.compactTo(base),
  handover: (step, { to }) => beginHandover(step, to),
  restore: (step) => ifLeading(step, (leading) => beginRestore(step, leading)),
  scrubbed: ({ node }, { startedAt }) => {
    node.scrubbedAt = startedAt;
  },
  disk: (step, { isFull }) => {
    if (isFull !== step.node.isFull) step.node.progressAt = step.at.now;
    step.node.isFull = isFull;
    // Tell the primary at once: commits may be waiting for this disk.
    acknowledge(step, 0);
  },
  leave: (step) => {
    step.node.isLeaving = true;
    persistLeaseVersion(step);
    // Forget the set heard before: the primary may be adding this node right now.
    if (step.node.following) step.node.following.inSync = undefined;
    acknowledge(step, 0);
  },
  ended: (step, { epoch }) => announceStepDown(step, epoch),
};

const MESSAGES: Handlers<Message, [from: string]> = {
  append: (step, append, from) => onAppend(step, from, append),
  heartbeat: (step, heartbeat, from) => onHeartbeat(step, from, heartbeat),
  probe: (step, message, from) => onProbe(step, from, message),
  ask: (step, _, from) => step.out.send(from, reportOf(step)),
  report: (step, heard, from) => {
    const report = discounted(step.node, heard);
    storeReport(step, from, report);
    step.node.endedEpoch = Math.max(step.node.endedEpoch, report.endedEpoch ?? 0);
    learnFromReport(step.node, report);
  },
  refuse: (step, refusal, from) => onRefuse(step, from, refusal),
  ack: (step, ack, from) => {
    const { leading } = step.node;
    if (leading?.epoch === ack.epoch) handleAck(step, leading, from, ack);
  },
  state: (step, state, from) => {
    const { leading } = step.node;
    const replica = leading?.replicas.get(from);
    if (replica && leading?.epoch === state.epoch) handleState(step, leading, replica, state);
  },
};

function ifLeading(step: Step, task: (leading: LeaderState) => void): void {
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
    adoptDataId(step, node.leading);
    advanceCommit(step, node.leading);
  } else {
    advance(step);
    acknowledge(step, 0);
  }
}

function onRefuse(step: Step, from: string, { reason, epoch, histories, committed, repairId }: Refusal): void {
  const { leading } = step.node;
  const replica = leading?.replicas.get(from);
  if (!leading || !replica) return;
  if (reason === "epoch" && epoch > leading.epoch && !isAbandoned(step.node, { dataId: leading.dataId, histories })) {
    resign(step, `${from} has seen epoch ${epoch}`);
    return;
  }
  if (reason === "foreign" && !replica.isForeign)
    step.out.warnings.push(`${from} holds another cluster's data and is left out`);
  // A member with other data answers a heartbeat with `unprobed` too.
  if (reason !== "unprobed") replica.isForeign = reason === "foreign";
  replica.roundTripMs = 0;
  if (replica.state === "streaming") replica.state = "probing";
  if (reason !== "halted") return;
  replica.halt = { repairId, heardAt: step.at.now };
  replica.isComplete = false;
  yieldToBetterCopy(step, leading, replica, committed);
}

function handleState(step: Step, leading: LeaderState, replica: ReplicaProgress, state: StateMessage): void {
  const applied = { epoch: new LogIndex(state.shape).epochAt(state.applied) ?? 0, index: state.applied };
  if (!yieldToBetterCopy(step, leading, replica, applied, state.fork)) onState(step, leading, replica, state);
}

function handleAck(step: Step, leading: LeaderState, from: string, ack: Ack): void {
  const replica = leading.replicas.get(from);
  if (!replica || !onAck(step, leading, replica, ack)) {
    if (ack.isLeaving) reviewInSync(step, leading);
    else completeHandover(step, leading);
    return;
  }
  advanceCommit(step, leading);
  if (step.node.leading !== leading) return;
  if (leading.joining?.id === from) reviewInSync(step, leading);
  completeHandover(step, leading);
  if (step.node.leading === leading) feed(step, leading, replica);
}

function handleRecorded(step: Step, leading: LeaderState, version: number, isWritten: boolean): void {
  onRecorded(step, leading, version, isWritten);
  reconcileReplicas(step, leading);
  advanceCommit(step, leading);
  if (step.node.leading === leading) reviewInSync(step, leading);
}

function onTick(step: Step): void {
  const { node, at } = step;
  node.tickedAt = at.now;
  if (node.leading) tickLeader(step, node.leading);
  else if (node.isWaitingToLead) beginTerm(step);
  const { timing } = node.config;
  const reportIntervalMs = 2 * timing.heartbeatMs;
  // A primary without a term asks the others, too: it has to take the Lease again, and may find an older one there.
  const needsReports = node.leading
    ? at.termLeftMs <= 0
    : at.now - (node.following?.heardAt ?? -Infinity) > Math.max(reportIntervalMs, maxHeartbeatGapMs(timing));
  if (needsReports) requestReports(step, reportIntervalMs);
}

/** Starts a won term only once the observed Lease shows it, because the in-sync set is read from the same object. */
function onElection(step: Step, observed: ObservedLease | undefined, termEpoch: number | undefined): void {
  const { node } = step;
  node.observed = observed;
  const record = readRecord(observed, node.config.annotation);
  observeLeaseIfChanged(node, observed, step.at.now);
  // A member outside the in-sync set may see no later Lease. Persist this version, to detect a rollback later.
  if (record && !record.members.includes(node.config.id)) persistLeaseVersion(step);
  if (record && !isOwnBootstrap(node, record)) node.hasSeenData = true;
  if (record?.dataId !== undefined && record.dataId === node.meta.dataId) node.isForeign = false;
  node.termEpoch = termEpoch;
  checkAuthority(step);
  ifLeading(step, (leading) => detectOverwrittenRecord(step, leading));
  if (updateMinInSync(node)) ifLeading(step, (leading) => advanceCommit(step, leading));
  beginTerm(step);
}

function beginTerm(step: Step): void {
  const { node } = step;
  const { termEpoch, observed } = node;
  const isNew = termEpoch !== undefined && termEpoch !== node.leading?.epoch;
  const isInLease = observed?.epoch === termEpoch && observed?.holder === node.config.id;
  const isDue = isNew && isInLease && termEpoch > node.meta.epochSeen;
  node.isWaitingToLead = isDue && isBoundByPromise(step, termEpoch);
  if (isDue && !node.isWaitingToLead) becomeLeader(step, termEpoch);
}

function onInstalled(step: Step, at: Position): void {
  const { node } = step;
  const { now } = step.at;
  const { epoch: takenIn = 0, histories } = node.incoming ?? {};
  setMeta(step, { named: histories && { histories, epochSeen: node.meta.epochSeen, takenIn } });
  node.isInstalling = false;
  node.log.reset(at);
  node.durable = at.index;
  node.progressAt = now;
  node.commit = at.index;
  node.applied = at.index;
}
