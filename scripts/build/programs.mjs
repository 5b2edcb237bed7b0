// Manages the builds that ./coracle and the pods of a checkout run. They consist of the few bundled files of the
// package, which load in half the time of hundreds of compiled modules. Each build has its own folder, because a
// running program may load more of its files later. This file uses only Node's own modules and plain JavaScript,
// because it runs before anything is installed.
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, readlinkSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";

/** The name of the link to the newest build. */
export const CURRENT_LINK = "current";

/**
 * Makes a new build by calling `build` with its folder, and points `CURRENT_LINK` to it. Then removes builds from which no
 * program is running.
 */
export async function publishBuild(folder, build) {
  mkdirSync(folder, { recursive: true });
  const name = randomUUID();
  await build(join(folder, name));
  const before = newestIn(folder);
  symlinkSync(name, join(folder, `${name}.link`));
  renameSync(join(folder, `${name}.link`), join(folder, CURRENT_LINK));
  // Keep the previous build too, since a command that has just started may need it.
  removeUnused(folder, [CURRENT_LINK, name, before]);
}

function newestIn(folder) {
  try {
    return readlinkSync(join(folder, CURRENT_LINK));
  } catch {
    return undefined;
  }
}

function removeUnused(folder, kept) {
  const running = commandLines();
  for (const path of readdirSync(folder)
    .filter((name) => !kept.includes(name))
    .map((name) => join(folder, name)))
    if (!running.includes(path)) rmSync(path, { recursive: true, force: true });
}

/** The command lines of all processes. */
function commandLines() {
  if (process.platform !== "linux")
    return execFileSync("ps", ["-A", "-ww", "-o", "command="], { encoding: "utf8", maxBuffer: 2 ** 26 });
  const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  return pids.map(commandLineOf).join("\n");
}

function commandLineOf(pid) {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8");
  } catch {
    return "";
  }
}
