/** Creates `$CORACLE_HOME`, the folder with all files of the `coracle` command. */
import { fchmodSync, mkdirSync, openSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { CliError } from "../errors.ts";
import type { Home } from "../home.ts";

/** Creates the folder and opens the cluster's log in it. Throws CliError if this user can't do that. */
export function openHome(home: Pick<Home, "dir" | "daemonLog">): number {
  try {
    makeFolder(home.dir);
    const log = openSync(home.daemonLog, "a", 0o600);
    fchmodSync(log, 0o600);
    return log;
  } catch (error) {
    const why = (error as Error).message;
    throw new CliError(
      `Coracle can't keep its files in ${home.dir} (${why}). Nothing was started. Set CORACLE_HOME to a folder that you may write to.`,
      { cause: error },
    );
  }
}

/**
 * Creates the ancestors one by one. The recursive mkdir of Node.js never returns on file systems that don't allow new
 * folders, such as /proc.
 */
function makeFolder(path: string): void {
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory()) return;
  const parent = dirname(path);
  if (parent !== path) makeFolder(parent);
  try {
    mkdirSync(path, { mode: 0o700 });
  } catch (error) {
    // Another command that is starting at the same time may have created it.
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
  }
}
