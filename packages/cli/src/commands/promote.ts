/** `coracle promote`: has the backup agent promote a standby, and waits until the store serves and is backed up. */

import type { BackupContext } from "@coracle/backup";
import type { PromoteResult } from "@coracle/backup/archive";
import { acceptanceIn, flagsFor } from "@coracle/base";
import { writeErr } from "@coracle/base/terminal";
import { askStandby, findAgent } from "../backups/agent.ts";
import { type AgentCall, isTooOld, refusalOfOldPod, runInAgent } from "../backups/agent-command.ts";
import { readIdentities } from "../backups/archive.ts";
import { inheritanceOf } from "../backups/inheritance.ts";
import { untilArchived } from "../backups/member-install.ts";
import { credentialsOfShell } from "../backups/shell-credentials.ts";
import { connect } from "../connection/connect.ts";
import { podsOf, type SystemDeployment } from "../deployment/deployment.ts";
import { findDeployment } from "../deployment/find-deployment.ts";
import { findSystem } from "../deployment/systems.ts";
import { CliError, usageError } from "../errors.ts";
import { podFatalReason, schedulingProblem } from "../readiness/readiness.ts";
import { waitUntilServing } from "../readiness/wait.ts";
import { changeAgent } from "../standby/agent-changes.ts";
import { commandFor, noStandby, placeOf } from "../standby/refuse.ts";
import { isConfirmed } from "../terminal/confirm.ts";
import { timeoutOption } from "../terminal/options.ts";
import { adviseOnInterrupt } from "../terminal/progress.ts";
import { requireInstalled, stepsOf } from "./backup-steps.ts";
import type { CommandContext } from "./types.ts";

const AGENT_FLAGS = {
  planned: "--planned",
  rehearsal: "--rehearsal",
  keepRehearsal: "--keep-rehearsal",
};
const INTERRUPTED_PROMOTION = "The promotion may be unfinished. The same command goes on with it.";

export async function promote(call: CommandContext, [name = ""]: readonly string[]): Promise<void> {
  const { options, output } = call;
  const system = await findSystem(name);
  if (!system.hasStandby) throw noStandby(name);
  const timeoutMs = timeoutOption(options.timeout, 600);
  const [isDryRun, asks] = [options.dryRun === true, options.yes !== true];
  if (options.planned === true && options.rehearsal === true)
    throw usageError("--planned closes the source, and --rehearsal leaves it open. Choose one. Nothing was changed.");
  if (asks && !isDryRun && !process.stdin.isTTY)
    throw usageError("Nothing was changed. To promote without a question, add --yes. To check first, add --dry-run.");
  const credentials = options.takeCredentials === true ? credentialsOfShell(process.env) : undefined;
  const identities = await readIdentities(options.backupKey as string | undefined);
  using kube = await connect(call);
  const deployment = await findDeployment(kube, system, { isDestructive: true });
  await requireInstalled(call, deployment);
  const agent = await findAgent(deployment);
  const target = placeOf(deployment);
  if (!agent) throw new CliError(`${target} is no standby: it has no backup agent. Nothing was changed.`);
  const inAgent = { agent, ...(identities && { identities }) };
  const step = stepsOf(call, deployment);
  const flags = [
    ...Object.entries(AGENT_FLAGS).flatMap(([option, flag]) => (options[option] === true ? flag : [])),
    ...flagsFor("promote", acceptanceIn(options)),
  ];

  // Null if its agent can't say.
  const standby = await askStandby(agent).catch(() => null);
  const checkedAt = performance.now();
  const needsCheck = isDryRun || asks || credentials !== undefined || standby !== undefined;
  const check = (context: BackupContext) =>
    dryRun({ ...inAgent, credentials }, context, flags).catch((error: Error) => advise(error, deployment));
  const checked = needsCheck ? await step(`Check ${target}`, check) : undefined;
  const { variables, changes, differences } = inheritanceOf(
    agent.settings,
    checked?.sourceBackups ?? standby?.sourceBackups,
  );
  const withInheritance = (result: PromoteResult): PromoteResult => ({
    ...result,
    text: [...changes, result.text].join("\n"),
    warnings: [...result.warnings, ...differences],
  });
  if (checked && (isDryRun || asks)) {
    const preview = withInheritance(checked);
    if (isDryRun) return output.result(preview, () => textOf(preview));
    writeErr(`${textOf(preview)}\n`);
    if (preview.outcome === "dry-run" && !(await isConfirmed(`Promote ${target}?`)))
      throw usageError("Nothing was changed.");
  }

  const startedAt = asks ? performance.now() : checkedAt;
  if (credentials || changes.length > 0)
    await step("Prepare the agent for the store's backups", (context) =>
      changeAgent(agent, { credentials, variables }, context),
    );
  const result = await adviseOnInterrupt(INTERRUPTED_PROMOTION, () =>
    step(`Promote ${target}`, async (context) => {
      const promoted = await ask(inAgent, context, flags).catch((error: Error) => advise(error, deployment));
      await waitUntilServing(deployment, async () => {}, { timeoutMs, report: context.log, isMajorityEnough: true });
      return withInheritance(promoted);
    }),
  );
  const seconds = Math.round((performance.now() - startedAt) / 100) / 10;
  // A restore may follow, which would discard what clients write meanwhile.
  const lacksWrites = result.outcome === "reopened" && result.closes !== undefined;
  if (result.outcome !== "repeated")
    writeErr(`${name} serves after ${seconds.toFixed(1)} s.${lacksWrites ? "" : " Clients can connect now."}\n`);
  const problem = await adviseOnInterrupt("The store serves, and its agent goes on with the backup.", () =>
    step(result.outcome === "promoted" ? "Wait for its first base backup" : "Wait for its backup agent", () =>
      untilArchived(
        agent,
        ({ store, succession }) => store?.startsWith(result.store ?? "") === true && !succession?.successor,
        () => {},
      ),
    ),
  );
  const outcome =
    problem === undefined
      ? "The store serves, and is backed up."
      : `The store serves, but its new writes can't be restored yet: ${problem}\nThe agent keeps trying; see ${commandFor(call, deployment, "status")}`;
  const text = `${textOf(result)}\n${outcome}`;
  output.result({ ...result, text, seconds, isArchived: problem === undefined }, () => text);
}

type Call = Pick<AgentCall, "agent" | "identities" | "credentials">;

/** An agent of 0.4.0 can't try credentials, and is given them all the same. */
async function dryRun({ credentials, ...call }: Call, context: BackupContext, flags: readonly string[]) {
  const { signal } = new AbortController();
  const trial = () =>
    runInAgent<PromoteResult>({ ...call, credentials, context, signal }, "promote", ...flags, "--try-credentials");
  const plain = () => ask(call, context, [...flags, "--dry-run"]);
  return credentials ? trial().catch((error) => (isTooOld(error) ? plain() : Promise.reject(error))) : plain();
}

const ask = (call: Call, context: BackupContext, flags: readonly string[]): Promise<PromoteResult> =>
  runInAgent<PromoteResult>({ ...call, context, signal: new AbortController().signal }, "promote", ...flags).catch(
    (error: unknown) => {
      if (!isTooOld(error)) throw error;
      if (call.identities || flags.includes(AGENT_FLAGS.keepRehearsal))
        throw new CliError("--keep-rehearsal and --backup-key need an agent of 0.5.0 or later. Nothing was changed.");
      throw (
        refusalOfOldPod(error, "The backup agent", "promote") ??
        new CliError("The backup agent is of a version before 0.4.0, which has no standby. Nothing was changed.")
      );
    },
  );

const textOf = ({ text, warnings }: PromoteResult): string =>
  [text, ...warnings.filter((warning) => !text.includes(warning)).map((warning) => `Warning: ${warning}`)].join("\n");

/** An error without a cause is not the agent's own, but that of its pod or the connection. */
async function advise(error: Error, deployment: SystemDeployment): Promise<never> {
  const { code } = (error.cause ?? {}) as { readonly code?: string };
  if (error.cause === undefined) error.message += ` ${INTERRUPTED_PROMOTION}`;
  if (code === "denied") error.message += "\nIf this shell has credentials that may write, add --take-credentials.";
  const pods = code === "unavailable" ? await podsOf(deployment).catch(() => []) : [];
  for (const pod of pods) {
    const problem = schedulingProblem(pod) ?? podFatalReason(pod);
    if (problem) error.message += `\n${problem}`;
  }
  throw error;
}
