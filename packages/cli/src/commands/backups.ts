/** `coracle backups`: shows what can be restored, or proves it by a restore into a scratch folder. */
import { join } from "node:path";
import {
  type BackupListing,
  listBackups,
  openBackups,
  storeOf,
  type VerifyResult,
  verifyBackups,
} from "@coracle/backup/archive";
import { defined } from "@coracle/base";
import { columns } from "@coracle/base/cli";
import { findAgent } from "../backups/agent.ts";
import { runInAgent } from "../backups/agent-command.ts";
import { backupSystemOf, readIdentities, type Selection, transferTimeout, withinTimeout } from "../backups/archive.ts";
import { backupsDir, backupsIn, type LocalBackup } from "../backups/folders.ts";
import { listByJob } from "../backups/jobs.ts";
import { scratchFolder } from "../backups/scratch.ts";
import { urlOf } from "../backups/settings.ts";
import { runningDaemon } from "../cluster/daemon-record.ts";
import { connect } from "../connection/connect.ts";
import { namespaceOf } from "../deployment/deployment.ts";
import { findDeployment } from "../deployment/find-deployment.ts";
import type { System } from "../deployment/systems.ts";
import { CliError, usageError } from "../errors.ts";
import { titleOf } from "../installations/labels.ts";
import { ignoring } from "../objects/objects.ts";
import { timeoutOption } from "../terminal/options.ts";
import { runStep } from "../terminal/progress.ts";
import { findSystemWithBackups, stepsOf } from "./backup-steps.ts";
import type { CommandContext } from "./types.ts";

interface Query extends Selection {
  readonly verb: "list" | "verify";
  readonly signal: AbortSignal;
}

type Answer = BackupListing | VerifyResult | { readonly url: null; readonly stores: []; readonly text: string };

const TITLES = { list: "Read", verify: "Verify the backups in" };

export async function backups(call: CommandContext, [name = ""]: readonly string[]): Promise<void> {
  const { home, options, output } = call;
  const { from = "agent", store, backupKey } = options as Record<string, string | undefined>;
  const verb = options.verify === true ? "verify" : "list";
  const system = await findSystemWithBackups(name);
  if (backupKey !== undefined && verb === "list")
    throw usageError("--backup-key is for --verify. Listing backups needs no key.");
  const selection = defined({ store, identities: await readIdentities(backupKey) });
  const answer = await withinTimeout(transferTimeout(options.timeout), (signal) => {
    const query: Query = { ...selection, verb, signal };
    return from === "agent" ? askInstalled(call, system, query) : readDestination(call, system, from, query);
  });
  if ("isOk" in answer && !answer.isOk) process.exitCode = 1;
  if (verb === "verify" || options.from !== undefined) return output.result(answer, () => answer.text);
  const [local, kept] = [await backupsIn(backupsDir(home), system), await backupsIn(join(home.dir, "kept"), system)];
  const volume = await readVolume(call, system).catch((error: Error) => ({ problem: error.message }));
  const sections = [
    answer.text,
    ...(volume ? [volumeText(volume)] : []),
    ...sectionOf("On this machine", local),
    ...sectionOf("Kept before a restore or a deletion", kept),
  ];
  output.result({ system: name, ...answer, volume, local, kept }, () => sections.join("\n\n"));
}

type VolumeListing = { readonly names: readonly string[] } | { readonly problem: string };

/** Undefined without a CronJob. The wait is short, because the rest of the listing may be needed urgently. */
async function readVolume(call: CommandContext, system: System): Promise<VolumeListing | undefined> {
  if (!system.restore || (call.context === undefined && !(await runningDaemon(call.home)))) return undefined;
  if (system.bin === undefined) return { problem: `only ${system.name} itself knows their names.` };
  using kube = await connect(call);
  const deployment = await findDeployment(kube, system);
  const { restore } = deployment.system;
  if (!restore) return undefined;
  const step = stepsOf(call, deployment);
  const timeoutMs = timeoutOption(call.options.timeout, 30);
  const names = await step("Read the CronJob's PVC", (context) =>
    listByJob({ ...context, timeoutMs }, restore).catch(ignoring("not-found")),
  );
  return names && { names };
}

function volumeText(volume: VolumeListing): string {
  if ("problem" in volume) return `The backups on the CronJob's PVC can't be listed: ${volume.problem}`;
  if (volume.names.length === 0) return "The CronJob's PVC has no backups.";
  return ["On the CronJob's PVC", ...volume.names].join("\n  ");
}

function sectionOf(title: string, folders: readonly LocalBackup[]): string[] {
  const rows = folders.map(({ folder, origin }) => [folder, origin]);
  return rows.length === 0 ? [] : [`${title}\n${columns(rows, { indent: "  " })}`];
}

async function readDestination(
  { home, release }: CommandContext,
  system: System,
  url: string,
  { verb, ...named }: Query,
): Promise<Answer> {
  using destination = await openBackups(url, { system: system.name, name: release });
  const query = { ...named, store: storeOf(destination, named.store) };
  return await runStep<Answer>(`${TITLES[verb]} ${destination.url}`, async (log) => {
    if (verb === "list") return listBackups(system.name, { ...query, destination });
    const scratch = await scratchFolder(home);
    return verifyBackups(await backupSystemOf(system), { ...query, destination, scratch, log });
  });
}

async function askInstalled(call: CommandContext, system: System, { verb, ...query }: Query): Promise<Answer> {
  const without = (reason: string): Answer => {
    const text = `${reason} To read a destination, add --from URL.`;
    if (verb === "verify" || query.store !== undefined) throw new CliError(text);
    return { url: null, stores: [], text };
  };
  if (call.context === undefined && !(await runningDaemon(call.home))) return without("No cluster runs here.");
  using kube = await connect(call);
  const deployment = await findDeployment(kube, system);
  const agent = await findAgent(deployment);
  if (!agent)
    return without(`${titleOf(deployment.system)} in namespace ${namespaceOf(deployment)} has no backup agent.`);
  const step = stepsOf(call, deployment);
  return await step(`${TITLES[verb]} ${urlOf(agent.settings)}`, (context) =>
    runInAgent<Answer>({ ...query, agent, context }, verb),
  );
}
