/** Gathers what `coracle status` needs to advise a recovery. */
import { findLostMajority, findLostQuorum } from "@coracle/base/integrity";
import { isPodReady } from "@coracle/kube";
import type { ShardsReport } from "@coracle/kube/shards";
import type { SystemDeployment } from "../deployment/deployment.ts";
import { claimNames } from "../deployment/podless-claims.ts";
import { foreignMembersOf } from "../emergency/foreign-disks.ts";
import { type Answers, answersOf, surveyFrom } from "../emergency/survey.ts";
import type { ClusterRef } from "../hints.ts";
import { salvageCommands } from "../integrity/lost-majority.ts";
import { dataAdvice, skipAdvice } from "../integrity/status.ts";
import { type Advice, adviceFor } from "./advice.ts";
import { type Commands, type DataLoss, dataLossOf, type ReportedPod, reportedLossOf } from "./witness.ts";

export interface Recovery {
  /** Lines that say what to do if too few members are intact to repair the others, or an entry stops them. */
  readonly dataAdvice?: readonly string[];
  readonly dataLoss?: DataLoss;
  /** All that an operator must do until the store serves with all its members. */
  readonly advice?: readonly Advice[];
  /** The names of the PVCs that a scale-down has left. */
  readonly podlessClaims?: readonly string[];
}

interface Observed extends Answers {
  readonly shards: ShardsReport | undefined;
  readonly details: readonly ReportedPod[];
}

const isAnyReady = ({ pods }: Answers): boolean => pods.some(({ pod }) => isPodReady(pod));

/** The loss for which `status` advises a restore: one that the witness shows, or that of a majority's disks. */
export async function advisedLossOf(
  deployment: SystemDeployment,
  commands: Commands,
): Promise<Pick<DataLoss, "deletesDisks"> | undefined> {
  const answers = await answersOf(deployment);
  if (findLostQuorum(answers.reports)) return { deletesDisks: true };
  const loss = dataLossOf(answers.witnesses, isAnyReady(answers), commands);
  return loss?.awaits ? undefined : loss;
}

export async function recoveryOf(
  deployment: SystemDeployment,
  clusterRef: ClusterRef,
  commands: Commands,
  observed: Observed,
): Promise<Recovery> {
  const { pods, reports, witnesses, shards, details } = observed;
  const survey = await surveyFrom(deployment, observed);
  const dataLoss =
    dataLossOf(witnesses, isAnyReady(observed), commands, survey.claims) ?? reportedLossOf(details, commands);
  const salvage = findLostMajority(reports) && salvageCommands(pods, clusterRef);
  const foreign = await foreignMembersOf(deployment, survey, observed);
  const advice = adviceFor(
    { survey, shards, dataLoss, salvage, lostQuorum: findLostQuorum(reports), foreign },
    commands,
  );
  const lines = [...dataAdvice(reports, pods, clusterRef), ...skipAdvice(reports, commands.skipEntry)];
  return {
    ...(lines.length > 0 && { dataAdvice: lines }),
    ...(dataLoss && !survey.isStandby && { dataLoss }),
    ...(advice.length > 0 && { advice }),
    ...(survey.claims.length > 0 && { podlessClaims: claimNames(survey.claims) }),
  };
}
