/** `coracle accept-loss` and `coracle skip-entry`: check, ask, copy the volumes, check again, and only then annotate. */
import { isDeepStrictEqual } from "node:util";
import type { BackupContext } from "@coracle/backup";
import { acceptanceIn, isAccepted, messageOf, withRemedies } from "@coracle/base";
import { quoted } from "@coracle/base/quote";
import { writeErr } from "@coracle/base/terminal";
import { resources } from "@coracle/kube";
import { askAgent, findAgent } from "../backups/agent.ts";
import { checkNotReplaced, NOT_CHECKED } from "../backups/claims.ts";
import { scratchFolder } from "../backups/scratch.ts";
import { connect } from "../connection/connect.ts";
import { dataPodsOf } from "../connection/data-pods.ts";
import { backupContextOf, backupModuleOf, withLog } from "../deployment/backup-context.ts";
import { namespaceOf, podsOf, refOf, type SystemDeployment } from "../deployment/deployment.ts";
import { findDeployment } from "../deployment/find-deployment.ts";
import { claimNames, podlessLines } from "../deployment/podless-claims.ts";
import { findSystem } from "../deployment/systems.ts";
import { markingAbandoned } from "../emergency/abandoned-claims.ts";
import { annotate, objectOf, restart, untilServing } from "../emergency/carry-out.ts";
import { foreignAmong } from "../emergency/foreign-disks.ts";
import { namesOf } from "../emergency/groups.ts";
import { planLoss, planSkip, planWriteOff, refusal, silenceRefusal } from "../emergency/plan.ts";
import { takeSafetyCopy } from "../emergency/safety-copy.ts";
import { untilStoreServes } from "../emergency/serving.ts";
import { settledSurvey, surveyOf } from "../emergency/survey.ts";
import type { Step, Survey } from "../emergency/types.ts";
import { CliError, usageError } from "../errors.ts";
import { targetFlags } from "../hints.ts";
import type { Kept } from "../losses/keep.ts";
import { createKeptFolder } from "../losses/kept-folder.ts";
import { waitUntilServing } from "../readiness/wait.ts";
import { endStandbySetting } from "../standby/former-standby.ts";
import { commandsFor } from "../status/witness.ts";
import { isConfirmed } from "../terminal/confirm.ts";
import { numberOption, timeoutOption } from "../terminal/options.ts";
import { adviseOnInterrupt, runStep } from "../terminal/progress.ts";
import type { CommandContext } from "./types.ts";

interface Emergency {
  readonly title: string;
  readonly consequence: string;
  readonly mayBeginAnew?: boolean;
  /** Why a plan has no step. */
  readonly nothingToDo: string;
  plan(survey: Survey, shard: number | undefined): Step[];
}

const CAUTIONS: Readonly<Record<string, string>> = {
  whitewater: "An empty store has no users, and an old one uses revisions again.",
  blockchain: "The coins of missing wallets are lost, unless you have their recovery phrases.",
  mezo: "Validators sign heights a second time, and withdrawals are not paused: first stop the sidecar that pays (docs/mezo/README.md#emergencies).",
};

export function acceptLoss(call: CommandContext, [name = ""]: readonly string[]): Promise<void> {
  const lost = call.options.member as string | undefined;
  if (name === "mojave" && lost === undefined)
    throw usageError(
      "mojave can't go on without blocks that Bitcoin may have: use coracle restore mojave. To give up one sequencer, add --member POD",
    );
  return run(call, name, {
    title: "Accept the loss",
    consequence:
      `What these disks lack is lost, also if it was acknowledged. Backups were not checked, and may have it. ${CAUTIONS[name] ?? ""}`.trim(),
    mayBeginAnew: true,
    nothingToDo: "The members that answer report no loss that they all share.",
    plan: (survey, shard) => (lost === undefined ? planLoss(survey, shard) : planWriteOff(survey, lost, shard)),
  });
}

export function skipEntry(call: CommandContext, [name = "", entry]: readonly string[]): Promise<void> {
  if (entry !== undefined && !/^\d+:\d+$/.test(entry)) throw usageError(`An entry is EPOCH:INDEX, not ${entry}.`);
  return run(call, name, {
    title: "Skip the entry",
    consequence: "All writes of that entry are dropped. More memory or a newer release might still apply it.",
    nothingToDo: "No member that answers names an entry that has stopped it.",
    plan(survey, shard) {
      if (survey.lease === undefined) throw usageError(`${name} can't skip an entry. kvstore and mojave can.`);
      return planSkip(survey, entry, shard);
    },
  });
}

async function run(call: CommandContext, name: string, emergency: Emergency): Promise<void> {
  const { options, output } = call;
  const timeoutMs = timeoutOption(options.timeout, 600);
  const system = await findSystem(name);
  if (options.shard !== undefined && !system.shards) throw usageError(`${name} has no shards.`);
  using kube = await connect(call);
  const deployment = await findDeployment(kube, system, { isDestructive: true });
  const namespace = namespaceOf(deployment);
  const { steps, claims, shard, isStandby } = await check(call, deployment, emergency);
  const report = { system: name, namespace, steps, podlessClaims: claimNames(claims) };
  // The first takes the slots of all that begin empty.
  const [heir] = isStandby ? [] : steps.flatMap(({ emptiedShard }) => emptiedShard ?? []);
  const slots =
    heir === undefined
      ? []
      : [
          `Shard ${heir} then serves the lost slots, without keys. That takes a temporary backup of the other shards on this machine.`,
        ];
  const podless = podlessLines(claims, emergency.mayBeginAnew ? commandsFor(deployment, call).kubectl : undefined);
  const consequence = isStandby ? "This is a standby, so no data is lost, and it stays one." : emergency.consequence;
  const preview = [...steps.flatMap(stepLines), ...podless, consequence, ...slots].join("\n");
  if (options.dryRun === true)
    return output.result({ ...report, isDryRun: true }, () => `${preview}\nNothing was changed.`);
  writeErr(`${preview}\n`);
  if (
    options.yes !== true &&
    !(await isConfirmed(`${emergency.title} of ${deployment.installation} in namespace ${namespace}?`))
  )
    throw usageError("Nothing was changed. To go on without a question, add --yes");
  const context = await backupContextOf(call, deployment, { timeoutMs });
  const kept = options.backup === false || isStandby ? [] : [await keep(call, context, steps)];
  // A member may have come back with the data during the question or the copy.
  const again = await check(call, deployment, emergency);
  if (again.isStandby !== isStandby || !isDeepStrictEqual(termsOf(again.steps), termsOf(steps)))
    throw refusal("The members report something else by now. Run the command again.");
  const advice = `An annotation that was set stays, and members may still act on it. See: ${hint("status", call, deployment)}`;
  // First, so that the rollout goes on if this command does not.
  const isRollingOut = emergency.mayBeginAnew && (await endStandbySetting(deployment, context.log));
  const unusable = await markingAbandoned(deployment, claims, () =>
    runAdvised(emergency.title, advice, (log) => carryOut(withLog(context, log), deployment, steps)),
  );
  const ready = membersIn(steps).filter((member) => !unusable.includes(member));
  const leftOut = `${unusable.join(", ")} can't join them on the present disk. See: ${hint("status", call, deployment)}`;
  const finish = (next: string): void =>
    output.result({ ...report, kept, unusable }, () =>
      [`Ready again: ${ready.join(", ")}. ${next}`, ...(unusable.length > 0 ? [leftOut] : [])].join("\n"),
    );
  if (isStandby) return finish(`To see how it follows: ${hint("status", call, deployment)}`);
  if (isRollingOut) await waitUntilServing(deployment, async () => {}, { timeoutMs, report: context.log });
  if (heir !== undefined) await serveLostSlots(call, context, deployment, heir);
  const confirm = async (): Promise<void> => {
    await untilStoreServes(context, deployment, shard);
    const agent = emergency.mayBeginAnew && system.hasStandby && (await findAgent(deployment));
    if (agent && !(await checkNotReplaced(() => askAgent(agent)))) writeErr(`${NOT_CHECKED}\n`);
  };
  await confirm().catch((cause: unknown) => {
    const outcome = `${ready.join(", ")} went on, but the store does not serve.`;
    const text = `${outcome} ${messageOf(cause)}\nSee: ${hint("status", call, deployment)}`;
    throw withRemedies(new CliError(text, { cause }), { action: "follow-status" });
  });
  finish(`To check their data: ${hint("verify", call, deployment)}`);
}

async function check(call: CommandContext, deployment: SystemDeployment, emergency: Emergency) {
  const { member } = call.options;
  const range = { min: 0, max: (deployment.system.shards?.maxShards ?? 1) - 1, otherwise: 0 };
  const survey = await settledSurvey(
    () => surveyOf(deployment),
    (line) => writeErr(`${line}\n`),
  );
  const shard = call.options.shard === undefined ? undefined : numberOption("--shard", call.options.shard, range);
  const steps = emergency.plan(survey, shard);
  const answers = `${survey.members.filter(({ hasAnswered }) => hasAnswered).length} of ${survey.members.length} have answered.`;
  if (steps.length === 0) throw refusal(`${emergency.nothingToDo} ${answers} See: ${hint("status", call, deployment)}`);
  const silent = steps.flatMap((step) => step.silent).filter((name) => name !== member);
  if (silent.length === 0 || isAccepted(acceptanceIn(call.options), "--give-up-silent-members"))
    return { steps, shard, claims: survey.claims, isStandby: survey.isStandby };
  const unanswered = survey.members.filter(({ name, hasAnswered }) => silent.includes(name) && !hasAnswered);
  const pods = dataPodsOf(deployment.system.integrity, await podsOf(deployment));
  const foreign = await foreignAmong(deployment, unanswered, { pods });
  throw silenceRefusal(survey, steps, silent, namesOf(foreign));
}

async function keep({ home }: CommandContext, context: BackupContext, steps: readonly Step[]): Promise<Kept> {
  const { kube, namespace } = context;
  const pods = await Promise.all(membersIn(steps).map((name) => kube.get(resources.pods, name, { namespace })));
  const objects = await Promise.all(steps.map((step) => objectOf(context, step)));
  const folder = await createKeptFolder(home, `volumes-${namespace}`);
  const kept = await runStep("Copy the volumes", (log) => takeSafetyCopy(withLog(context, log), folder, pods, objects));
  writeErr(`${kept.text}\n`);
  return kept;
}

async function carryOut(context: BackupContext, deployment: SystemDeployment, steps: readonly Step[]) {
  for (const step of steps) {
    await annotate(context, step);
    if (step.needsRestart) await restart(context, step);
  }
  return untilServing(context, deployment, steps);
}

const membersIn = (steps: readonly Step[]): string[] => steps.flatMap(({ members }) => members);

/** The findings have positions, which may move. */
const termsOf = (steps: readonly Step[]) => steps.map(({ findings: _findings, opening: _opening, ...terms }) => terms);

const hint = (command: string, call: CommandContext, deployment: SystemDeployment): string =>
  `coracle ${command} ${quoted(deployment.system.name)}${targetFlags(refOf(call, deployment))}`;

async function serveLostSlots(
  call: CommandContext,
  context: BackupContext,
  deployment: SystemDeployment,
  shard: number,
): Promise<void> {
  const advice = [
    "The loss is accepted, but its slots may still be unavailable. If coracle status says so once every shard has a primary, run:",
    `  ${hint("backup", call, deployment)} --allow-missing-slots --out other-shards`,
    `  ${hint("restore", call, deployment)} --shard ${shard} --from other-shards/*-incomplete --allow-missing-slots`,
  ].join("\n");
  await runAdvised("Serve the lost slots", advice, async (log) => {
    const module = await backupModuleOf(deployment.system);
    if (!module?.serveLostSlots) throw new CliError(`${deployment.system.name} can't give lost slots an owner.`);
    await module.serveLostSlots(withLog(context, log), { shard, parent: await scratchFolder(call.home) });
  });
}

/** The advice follows an error or an interrupt. */
const runAdvised = <T>(title: string, advice: string, work: (log: BackupContext["log"]) => Promise<T>): Promise<T> =>
  adviseOnInterrupt(advice, () => runStep(title, work)).catch((cause: unknown) => {
    throw withRemedies(new CliError(`${messageOf(cause)}\n${advice}`, { cause }), { action: "follow-status" });
  });

function stepLines({ kind, name, annotations, findings, silent, opening, needsRestart }: Step): string[] {
  const words = Object.entries(annotations).map(([key, value]) => (value === null ? `${key}-` : `${key}=${value}`));
  return [
    ...findings,
    ...silent.map(
      (member) =>
        `${member}: ${opening?.includes(member) ? "still opens its data" : "no answer"}. Its disk is neither checked nor copied, and what only it holds is given up`,
    ),
    `The plan: annotate ${kind}/${name} with ${words.join(" ")}${needsRestart ? ", and restart its members, empty" : ""}.`,
  ];
}
