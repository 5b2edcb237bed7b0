import { writeErr } from "@coracle/base/terminal";
import { usageError } from "../errors.ts";
import { coracleCommand } from "../hints.ts";
import type { Home } from "../home.ts";
import { lossesText } from "../losses/find.ts";
import { keepOptionsOf, keptText } from "../losses/keep.ts";
import { clusterLosses, deleteCluster } from "../removal/cluster.ts";
import { isConfirmed } from "../terminal/confirm.ts";
import type { CommandContext } from "./types.ts";

export async function clusterDelete({ home, output, options }: CommandContext): Promise<void> {
  const keepOptions = keepOptionsOf(options);
  if (options.yes !== true && !(await isWanted(home))) {
    const flags = `${keepOptions.skipsBackup ? " --no-backup" : ""}${keepOptions.deletesKeys ? " --delete-keys" : ""}`;
    throw usageError(
      `Nothing was deleted. To delete the cluster with all its volumes without a question: ${coracleCommand(home)} cluster delete${flags} --yes`,
    );
  }
  const kept = await deleteCluster(home, keepOptions);
  output.result({ deleted: true, kept }, () =>
    kept.length === 0
      ? "The cluster, its objects and its volumes are gone."
      : `The cluster is deleted.\n${keptText(kept)}`,
  );
}

async function isWanted(home: Home): Promise<boolean> {
  if (!process.stdin.isTTY) return false;
  // People also delete a cluster because it no longer answers.
  const losses = await clusterLosses(home).catch(() => []);
  if (losses.length > 0) writeErr(`${lossesText(losses)}\n`);
  return isConfirmed(`Delete the cluster in ${home.dir} with all objects and volumes?`);
}
