/** `coracle backup` and `restore`: delegate to the system's backup module, or to a Job made from its CronJob. */

import type { BackupContext, BackupResult } from "@coracle/drill";
import { isConfirmed } from "../confirm.ts";
import { connect, officialConfig } from "../connect.ts";
import { ofKind } from "../deployment.ts";
import { usageError } from "../errors.ts";
import { findDeployment } from "../find-deployment.ts";
import { coracleCommand, quoted } from "../hints.ts";
import { pipeInPod } from "../pod-streams.ts";
import { runStep } from "../progress.ts";
import { findSystem } from "../systems.ts";
import { folderBackups } from "./backup-folders.ts";
import { jobBackups } from "./backup-jobs.ts";
import type { CommandContext } from "./types.ts";

/** A system's backups, with the user's options applied. `origin` names the cluster and namespace in which it runs. */
export interface Backups {
  save(context: BackupContext, origin: string): Promise<BackupResult>;
  /** Finds the backup that the user means, and changes nothing yet. */
  find(
    from: string,
    origin: string,
  ): Promise<{ readonly name: string; restore(context: BackupContext): Promise<BackupResult> }>;
}

interface BackupTask {
  readonly title: string;
  readonly run: (context: BackupContext) => Promise<BackupResult>;
}

export const backup = (call: CommandContext, [name = ""]: readonly string[]): Promise<void> =>
  runBackupTask(call, name, async ({ save }, where, origin) => ({
    title: `Back up ${name} ${where}`,
    run: (context) => save(context, origin),
  }));

/** Replaces all data. Asks for confirmation, unless `--yes` is given. */
export async function restore(call: CommandContext, [name = ""]: readonly string[]) {
  const { home, options } = call;
  const flags = Object.entries(options).map(([flag, value]) =>
    typeof value === "string" ? `--${flag} ${quoted(value)}` : `--${flag}`,
  );
  const command = [coracleCommand(home), "restore", quoted(name), ...flags, "--yes"].join(" ");
  const refusal = usageError(
    `Nothing was changed. To replace all data of ${options.only ?? name} without a question: ${command}`,
  );
  if (options.yes !== true && !process.stdin.isTTY) throw refusal;
  await runBackupTask(call, name, async (backups, where, origin) => {
    const found = await backups.find((options.from as string | undefined) ?? "latest", origin);
    const target = `${options.only ?? name} ${where}`;
    if (options.yes !== true && !(await isConfirmed(`Replace all data of ${target} by the backup ${found.name}?`)))
      throw refusal;
    return { title: `Restore ${target} from ${found.name}`, run: found.restore };
  });
}

/**
 * `plan` gets `where`, a phrase such as "in namespace x" for titles. Users need to see it, because the system may run
 * in a different namespace from the one in its manifests.
 */
async function runBackupTask(
  call: CommandContext,
  name: string,
  plan: (backups: Backups, where: string, origin: string) => Promise<BackupTask>,
): Promise<void> {
  const { home, options, output } = call;
  const system = await findSystem(name);
  if (options.allowMissingSlots === true && !system.shards)
    throw usageError(`${name} has no shards, so --allow-missing-slots does not apply.`);
  const backups = system.backup ? await folderBackups(system, home, options) : jobBackups(system, options);
  using kube = await connect(call);
  const config = await officialConfig(call);
  const namespace = ofKind(await findDeployment(kube, system), "StatefulSet")[0]?.namespace ?? kube.namespace;
  const pipe: BackupContext["pipe"] = async ({ name: pod, container }, command, streams) => {
    const ended = await pipeInPod(config, { namespace, pod, container, command, ...streams });
    return { code: ended.code, stderr: ended.output, said: ended.output }; // Former name
  };
  // The embedded cluster's address may change with a restart.
  const cluster = call.context === undefined ? "the embedded cluster" : config.getCurrentCluster()?.server;
  const { title, run } = await plan(backups, `in namespace ${namespace}`, `namespace ${namespace} of ${cluster}`);
  const result = await runStep(title, (log) => run({ kube, namespace, pipe, log, say: log })); // Former name
  output.result(result, () => result.text);
}
