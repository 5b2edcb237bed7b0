/**
 * The bootstrap loop: polls the other pods until this one belongs to a cluster. `formation.ts` and `returning.ts` make
 * the decisions.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "@coracle/pod";
import { WhitewaterError } from "../errors.ts";
import { nextStep } from "./formation.ts";
import type { MemberRecord } from "./member-record.ts";
import type { PodLocations } from "./pod-locations.ts";
import { judgeReturn } from "./returning.ts";
import { type Ask, askOf, type Question, type Report, type Roster, type Seat } from "./types.ts";

const PAUSE_MS = 100;
const MAX_PAUSE_MS = 1000;
const MAX_FIRST_ANSWER_MS = 2000;

export interface SettleOptions {
  readonly memberRecord: MemberRecord;
  readonly locations: PodLocations;
  readonly size: number;
  /** Names of the pods that form the first cluster. */
  readonly first: readonly string[];
  /** Names of the other pods that must answer before a first cluster is formed. */
  readonly others: () => readonly string[];
  /** Rejects if nobody answers at this address in time. */
  readonly ask: (address: string, question: Question, signal: AbortSignal) => Promise<Report>;
  readonly clusterIdOf: (seats: readonly Seat[]) => string;
  /** Removes the log and the data of a member that the cluster has removed. */
  readonly empty: () => Promise<void>;
  readonly logger: Logger;
  /** Called with the reason why this pod has to wait, for the readiness probe. */
  readonly waits: (reason: string) => void;
}

/**
 * Resolves with the cluster's first roster once this disk belongs to it. Rejects with `wrong-cluster` if the peers have
 * formed another cluster.
 */
export async function settle(options: SettleOptions, signal: AbortSignal): Promise<Roster> {
  const { memberRecord } = options;
  await comeBack(options, signal);
  let call: Ask = { kind: "standing" };
  let waits = "";
  for (let pauseMs = PAUSE_MS; ; pauseMs = Math.min(pauseMs * 1.5, MAX_PAUSE_MS)) {
    const record = memberRecord.record;
    const reports = await round(options, call, signal);
    if (memberRecord.record.cluster) return memberRecord.record.cluster;
    const { size, first, clusterIdOf } = options;
    const view = {
      self: memberRecord.seat,
      record: memberRecord.record,
      asked: { ask: call, record },
      size,
      first,
      clusterIdOf,
    };
    const step = nextStep({ ...view, others: options.others(), reports });
    const isRepeated = call.kind === "join";
    call = step.kind === "ask" ? step.ask : { kind: "standing" };
    if (step.kind === "sit") await memberRecord.sit(step.roster);
    if (step.kind === "renew") await memberRecord.renew();
    const reason = reasonOf(step.kind === "wait" ? step.reason : step.kind === "ask" ? step.ask.kind : step.kind);
    if (reason !== waits) options.logger.info("no seat yet", { step: reason });
    waits = reason;
    options.waits(reason);
    // Don't pause between the steps of forming a cluster, because the other pods wait for them.
    if (step.kind === "wait" || (isRepeated && call.kind === "join")) await delay(pauseMs, undefined, { signal });
  }
}

const reasonOf = (step: string): string =>
  ({
    join: "asks the cluster for a seat",
    prepare: "proposes a cluster",
    accept: "proposes a cluster",
    renew: "takes a new id",
  })[step] ?? step;

/** If the disk already belongs to a cluster, checks whether it is still wanted there. */
async function comeBack(options: SettleOptions, signal: AbortSignal): Promise<void> {
  const { memberRecord, logger } = options;
  const { cluster } = memberRecord.record;
  if (!cluster) return;
  await somebodyToAsk(options, signal);
  if (!(await isRemoved(options, signal))) return;
  logger.warn("the cluster has removed this member; its disk is emptied, and joins as a new one", {
    ...memberRecord.seat,
  });
  await options.empty();
  await memberRecord.renew();
}

/**
 * Whether the cluster says that this disk is no longer a member. Rejects with `wrong-cluster` if the peers have formed
 * another cluster.
 */
export async function isRemoved(options: SettleOptions, signal: AbortSignal): Promise<boolean> {
  const { memberRecord } = options;
  const { cluster } = memberRecord.record;
  if (!cluster) return false;
  const reports = await round(options, { kind: "standing" }, signal);
  reports.delete(memberRecord.seat.name);
  const judgement = judgeReturn(cluster, [...reports.values()]);
  if (judgement.kind === "refuse") throw new WhitewaterError("wrong-cluster", judgement.reason);
  return judgement.kind === "rejoin";
}

/**
 * Waits a moment for discovery's first answer. If there is none, go on: all members may be starting at once, like this
 * one.
 */
async function somebodyToAsk({ locations }: SettleOptions, signal: AbortSignal): Promise<void> {
  for (let left = MAX_FIRST_ANSWER_MS / PAUSE_MS; left > 0 && locations.contacts().length === 0; left--)
    await delay(PAUSE_MS, undefined, { signal });
}

/**
 * Asks everyone the same question at the same time, including this pod. The result contains only those that answered.
 */
async function round(options: SettleOptions, call: Ask, signal: AbortSignal): Promise<Map<string, Report>> {
  const { memberRecord, locations, first } = options;
  const reports = new Map<string, Report>();
  const names = new Map(first.flatMap((name) => locations.addressesOf(name).map((address) => [address, name])));
  const askOne = async (address: string): Promise<void> => {
    // Only the answer shows for sure which pod is at an address. So promises are asked only of addresses whose pod is
    // known.
    const { at } = locations.self;
    const question = { from: memberRecord.seat, ...(at && { at }), ask: askOf(names.get(address) ?? "", call, first) };
    const report = await options.ask(address, question, signal).catch(() => undefined);
    if (!report) return;
    reports.set(report.self.name, report);
    locations.hear({ ...report.self, ...(report.at && { at: report.at }) });
    for (const whereabouts of report.known) locations.hearsay(whereabouts);
  };
  await memberRecord.ask(askOf(memberRecord.seat.name, call, first));
  await Promise.all(locations.contacts().map(askOne));
  reports.set(memberRecord.seat.name, await memberRecord.report(memberRecord.seat.id));
  return reports;
}
