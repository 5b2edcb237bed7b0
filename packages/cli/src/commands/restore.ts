/** `coracle restore`: finds and checks the backup, shows what would be lost, asks, keeps a copy, and restores. */
import { join } from "node:path";
import { isDestinationUrl } from "@coracle/backup/archive";
import { isAccepted, messageOf, withRemedies } from "@coracle/base";
import { quoted } from "@coracle/base/quote";
import { writeErr } from "@coracle/base/terminal";
import { type Agent, findAgent } from "../backups/agent.ts";
import { backupSystemOf } from "../backups/archive.ts";
import type { Candidate } from "../backups/choose-latest.ts";
import { findLatest } from "../backups/latest.ts";
import { planRestore, type Replaced, type RestoreInputs, type RestorePlan } from "../backups/restore-plan.ts";
import { type RestoreFlags, restoreRequestOf } from "../backups/restore-request.ts";
import { type RestoreRoute, ROUTES } from "../backups/restore-route.ts";
import { incompleteLine, unfinishedLines } from "../backups/unfinished.ts";
import { connect } from "../connection/connect.ts";
import { namespaceOf, podsOf, refOf } from "../deployment/deployment.ts";
import { findDeployment } from "../deployment/find-deployment.ts";
import { claimNames, podlessClaimsOf, podlessLines } from "../deployment/podless-claims.ts";
import { markingAbandoned } from "../emergency/abandoned-claims.ts";
import { untilStoreServes } from "../emergency/serving.ts";
import { CliError, usageError } from "../errors.ts";
import { coracleCommand, targetFlags } from "../hints.ts";
import { titleOf } from "../installations/labels.ts";
import { lossesText, refuseUnsafe } from "../losses/find.ts";
import { type Kept, keepCopies } from "../losses/keep.ts";
import { hasReadyMember } from "../losses/members.ts";
import { ignoring } from "../objects/objects.ts";
import { commandFor, refuseStandby, withOpeningAdvice } from "../standby/refuse.ts";
import { advisedLossOf } from "../status/recovery.ts";
import { commandsFor, OLD_PVCS_CAUTION } from "../status/witness.ts";
import { isConfirmed } from "../terminal/confirm.ts";
import { adviseOnInterrupt } from "../terminal/progress.ts";
import { findSystemWithBackups, requireInstalled, stepsOf } from "./backup-steps.ts";
import type { CommandContext, OptionValues } from "./types.ts";

const UNCHANGED = "Nothing was changed.";
const INTERRUPTED_RESTORE = "The restore may be unfinished. Keep clients away, and run the same command again.";
const INTERRUPTED_JOB =
  "If the restore's Job has started, it goes on. Keep clients away for as long as coracle status names it.";

export async function restore(call: CommandContext, [name = ""]: readonly string[]): Promise<void> {
  const system = await findSystemWithBackups(name);
  const request = await restoreRequestOf(call.home, system, call.options as RestoreFlags);
  const { shard } = request.selection;
  const scopeIn = (whole: string) => request.only ?? (shard === undefined ? whole : `shard ${shard} of ${whole}`);
  const scope = scopeIn(name);
  if (!request.isConfirmed && !request.isDryRun && !process.stdin.isTTY) throw notConfirmed(call, name, scope);
  using kube = await connect(call);
  const deployment = await findDeployment(kube, system, { isDestructive: true });
  await requireInstalled(call, deployment);
  await refuseStandby(call, deployment, "takes its data only from the archive that it follows");
  // A chart may have left out the CronJob.
  const source = request.source === "job" && !deployment.system.restore ? "local" : request.source;
  const requested = { ...request, source, clusterRef: call, deployment, step: stepsOf(call, deployment) };
  const agent = request.isLatest ? await findAgent(deployment).catch(ignoring("forbidden")) : undefined;
  const inputs = agent ? await withLatest(call, requested, agent) : requested;
  const claims = await podlessClaimsOf(deployment, await podsOf(deployment));
  const fail = (error: Error): never => {
    throw withOpeningAdvice(error, commandFor(call, deployment, "promote"), (call.options as RestoreFlags).backupKey);
  };
  const planned = await planRestore(inputs).catch(fail);
  const podless = podlessLines(claims, commandsFor(deployment, call).kubectl);
  const plan = { ...planned, findings: [...planned.findings, ...podless] };
  const target = `${scopeIn(titleOf(deployment.system))} in namespace ${namespaceOf(deployment)}`;
  if (request.isDryRun) return showDryRun(call, inputs, plan, target);

  for (const line of previewOf(plan)) writeErr(`${line}\n`);
  refuseUnsafe(plan.losses ?? [], request);
  const confirm = async (question: string): Promise<void> => {
    if (!request.isConfirmed && !(await isConfirmed(question))) throw notConfirmed(call, name, scope);
  };
  await confirm(`Replace all data of ${target} by the backup ${plan.name}?`);
  const copies = await keepPresent(call, inputs, plan);
  if (copies.isMissing) await confirm("Go on without a backup of the present data?");
  const copyLines = unfinishedLines(copies.kept, copies.data && undoCommand(call, inputs, copies.data))
    .map((line) => `\n${line}`)
    .join("");
  const advice = inputs.source === "job" ? INTERRUPTED_JOB : INTERRUPTED_RESTORE;
  const { result, replaced = copies.data } = await adviseOnInterrupt(advice + copyLines, () =>
    inputs.step(`Restore ${target} from ${plan.name}`, (context) =>
      markingAbandoned(deployment, claims, () => plan.run(context, { isUnsaved: copies.isMissing === true })),
    ),
  ).catch((error: Error) => {
    error.message += copyLines;
    return fail(error);
  });

  const undo = replaced && undoCommand(call, inputs, replaced);
  const lines = [
    result.text,
    ...copies.kept.filter(({ kind }) => kind === "keys").map(({ text }) => text),
    ...copies.kept.filter(({ isIncomplete }) => isIncomplete).map(incompleteLine),
    ...(replaced ? [`What was replaced is in ${replaced.location}. To undo: ${undo}`] : []),
    ...(copies.isMissing ? unsavedLines(result.setAside) : []),
  ];
  await untilServing(inputs).catch((cause: unknown) => {
    const status = `${coracleCommand(call.home)} status ${name}${targetFlags(refOf(call, deployment))}`;
    const outcome = `The backup is restored, but the store does not serve. ${messageOf(cause)}\nSee: ${status}`;
    throw withRemedies(new CliError([...lines, outcome].join("\n"), { cause }), { action: "follow-status" });
  });
  const report = { losses: plan.losses, podlessClaims: claimNames(claims), kept: copies.kept, undo: undo ?? null };
  call.output.result({ ...result, ...report }, () => lines.join("\n"));
}

/** Names the newest backup, and says which it is. */
async function withLatest(call: CommandContext, inputs: RestoreInputs, agent: Agent): Promise<RestoreInputs> {
  const { deployment, selection } = inputs;
  const loss = await advisedLossOf(deployment, commandsFor(deployment, call));
  const lacksFlag = loss?.deletesDisks === true && !isAccepted(inputs, "--delete-old-pvcs");
  const options = { ...call.options, ...(lacksFlag && { deleteOldPvcs: true }) };
  const { source, from, store, reason } = await findLatest(inputs, agent, {
    isDataMissing: loss !== undefined,
    caution: lacksFlag ? OLD_PVCS_CAUTION : undefined,
    commandFor: (backup) => commandFrom({ ...call, options }, inputs, backup),
  });
  writeErr(`${reason}\n`);
  return { ...inputs, source, from, selection: { ...selection, ...(store !== undefined && { store }) } };
}

/** A store loads a backup while it runs, and may stay closed all the same. A chain's module starts its members itself. */
async function untilServing({ deployment, step, selection }: RestoreInputs): Promise<void> {
  if (deployment.system.bin === undefined || !(await backupSystemOf(deployment.system)).load) return;
  await step(undefined, (context) => untilStoreServes(context, deployment, selection.shard));
}

function unsavedLines(setAside: readonly string[] | undefined): readonly string[] {
  if (!setAside) return ["What was replaced could not be saved, so this restore can't be undone."];
  if (setAside.length === 0) return [];
  return [
    "What was replaced could not be backed up, so it stays on the volumes until you delete it:",
    ...setAside.map((location) => `  ${location}`),
  ];
}

const previewOf = ({ findings, losses }: RestorePlan): string[] => [
  ...findings,
  ...(losses ? [lossesText(losses)] : []),
];

/** Fails if the restore would be refused. */
function showDryRun(
  { output, home }: CommandContext,
  inputs: RestoreInputs,
  plan: RestorePlan & { readonly route: RestoreRoute },
  target: string,
): void {
  const { name: from, findings, losses, route, keepsReplaced } = plan;
  const isCopied = !keepsReplaced && !inputs.skipsBackup && losses?.some(({ kind }) => kind === "data");
  const way =
    ROUTES[route] + (isCopied ? ` What it replaces is first copied to ${join(home.dir, "kept")}, unencrypted.` : "");
  const preview = previewOf(plan).map((line) => line.replace(UNCHANGED, "").trim());
  const text = [`Would restore ${target} from ${from}`, ...preview, way, UNCHANGED].join("\n");
  output.result(
    { system: inputs.deployment.system.name, isDryRun: true, from, route, findings, losses, text },
    () => text,
  );
  refuseUnsafe(losses ?? [], inputs);
}

interface Copies {
  readonly kept: readonly Kept[];
  readonly data?: Replaced | undefined;
  /** Data is replaced that could not be saved. */
  readonly isMissing?: boolean;
}

/**
 * The restore stops if a copy could have been made: a member is ready, or the cause is on this machine, such as a full
 * disk. A system that can't be read is what a restore is for, so there it goes on.
 */
async function keepPresent(call: CommandContext, inputs: RestoreInputs, plan: RestorePlan): Promise<Copies> {
  const { deployment, step } = inputs;
  const losses = (plan.losses ?? []).filter(({ kind }) => kind === "keys" || !inputs.skipsBackup);
  if (plan.keepsReplaced || losses.length === 0) return { kept: [] };
  return step("Keep what is replaced", async (context) => {
    const kept = await keepCopies(call, deployment, context, losses, {
      deletesKeys: call.options.deleteKeys === true,
      requiresBackup: await hasReadyMember(deployment, context),
      stopsAtLocalFailure: true,
    });
    const { folder, isIncomplete } = kept.find(({ kind }) => kind === "data") ?? {};
    if (folder === undefined) return { kept, isMissing: losses.some(({ kind }) => kind !== "keys") };
    // The shard that is restored is most likely the one that the copy lacks.
    if (isIncomplete && inputs.selection.shard !== undefined) return { kept };
    return { kept, data: { location: folder, args: ["--from", folder] } };
  });
}

/** The same command with a named backup. Only an archive takes a key. */
function commandFrom(
  { home, options }: CommandContext,
  { deployment }: RestoreInputs,
  { from, store }: Pick<Candidate, "from" | "store">,
): string {
  const isArchive = from === "agent" || isDestinationUrl(from);
  const words = wordsOf({ ...options, from, store, ...(!isArchive && { backupKey: undefined }) });
  return `${coracleCommand(home)} restore ${[deployment.system.name, ...words].map(quoted).join(" ")}`;
}

function undoCommand(call: CommandContext, { deployment }: RestoreInputs, { args }: Replaced): string {
  const { name } = deployment.system;
  const { only, shard, backupKey } = call.options;
  const same = wordsOf({ only, shard, ...(args.includes("--to-time") && { backupKey }) });
  const target = targetFlags(refOf(call, deployment));
  return `${coracleCommand(call.home)} restore ${[name, ...args, ...same].map(quoted).join(" ")}${target}`;
}

function notConfirmed({ home, options }: CommandContext, name: string, scope: string): CliError {
  const command = `${coracleCommand(home)} restore ${[name, ...wordsOf(options)].map(quoted).join(" ")} --yes`;
  return usageError(`${UNCHANGED} To replace all data of ${scope} without a question: ${command}`);
}

/** Options as the user has typed them. */
function wordsOf({ backup, ...options }: OptionValues): string[] {
  return Object.entries({ ...options, noBackup: backup === false }).flatMap(([name, value]) => {
    const flag = `--${name.replace(/[A-Z]/g, "-$&").toLowerCase()}`;
    if (typeof value === "string") return [flag, value];
    return value ? [flag] : [];
  });
}
