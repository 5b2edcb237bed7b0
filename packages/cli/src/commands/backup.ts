/** `coracle backup`: by the system's module or by a Job from its CronJob, and by its agent, if it has one. */
import { resolve } from "node:path";
import type { BackupContext, BackupResult } from "@coracle/backup";
import { findAgent } from "../backups/agent.ts";
import { runInAgent } from "../backups/agent-command.ts";
import { transferTimeout, withinTimeout } from "../backups/archive.ts";
import { backupsDir } from "../backups/folders.ts";
import { runBackupJob } from "../backups/jobs.ts";
import { urlOf } from "../backups/settings.ts";
import { connect } from "../connection/connect.ts";
import { backupModuleOf, originOf, recordOrigin } from "../deployment/backup-context.ts";
import { namespaceOf } from "../deployment/deployment.ts";
import { findDeployment } from "../deployment/find-deployment.ts";
import type { System } from "../deployment/systems.ts";
import { usageError } from "../errors.ts";
import { titleOf } from "../installations/labels.ts";
import { ignoring } from "../objects/objects.ts";
import { refuseStandby } from "../standby/refuse.ts";
import { findSystemWithBackups, requireInstalled, stepsOf } from "./backup-steps.ts";
import type { CommandContext } from "./types.ts";

export async function backup(call: CommandContext, [name = ""]: readonly string[]): Promise<void> {
  const { options, output } = call;
  const system = await findSystemWithBackups(name);
  if (options.allowMissingSlots === true && !system.shards)
    throw usageError(`${name} has no shards, so --allow-missing-slots does not apply.`);
  if (options.out !== undefined && !system.backup) throw usageError(`${name} has no backup module, which --out needs.`);
  if (String(options.out).includes("://"))
    throw usageError(`--out takes a folder. For a destination, use: coracle up ${name} --backup-to URL`);
  using kube = await connect(call);
  const deployment = await findDeployment(kube, system);
  await requireInstalled(call, deployment);
  await refuseStandby(call, deployment, "has nothing of its own to back up");
  const step = stepsOf(call, deployment);
  const title = `Back up ${titleOf(deployment.system)} in namespace ${namespaceOf(deployment)}`;
  const saved = await step(title, (context) => save(call, deployment.system, context));
  // The agent only takes complete backups, to its own destination.
  const isPlain = options.out === undefined && options.keys !== false && options.allowMissingSlots !== true;
  const agent = isPlain ? await findAgent(deployment).catch(ignoring("forbidden")) : undefined;
  if (!agent) return output.result(saved, () => saved.text);
  const base = await step(`Take a base backup to ${urlOf(agent.settings)}`, (context) =>
    withinTimeout(
      transferTimeout(options.timeout),
      (signal) => runInAgent<BackupResult>({ agent, context, signal }, "now"),
      "The base backup may still finish in the agent's pod.",
    ),
  ).catch((error: unknown) => {
    output.result(saved, () => saved.text);
    throw error;
  });
  output.result({ ...saved, base }, () => `${saved.text}\n${base.text}`);
}

async function save(call: CommandContext, system: System, context: BackupContext): Promise<BackupResult> {
  const { out, keys } = call.options;
  const allowMissingSlots = call.options.allowMissingSlots === true;
  const module = system.restore && out === undefined ? undefined : await backupModuleOf(system);
  const flags = allowMissingSlots ? ["--allow-missing-slots"] : [];
  if (!module) return runBackupJob(context, system, { verb: "backup" }, flags, transferTimeout(call.options.timeout));
  const parent = typeof out === "string" ? resolve(out) : backupsDir(call.home);
  const saved = await module.save(context, { parent, withKeys: keys !== false, allowMissingSlots });
  await recordOrigin(parent, saved, await originOf(call, system, context.namespace));
  return saved;
}
