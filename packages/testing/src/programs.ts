/** Finds optional programs and libraries for end-to-end tests, such as kubectl, redis-cli and ethers. */
import { spawnSync } from "node:child_process";
import { accessSync, constants, existsSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, delimiter, dirname, join } from "node:path";
import { root } from "./sources.ts";

/**
 * The path of a program of this project, such as `systems/kvstore/bin/kvstore.js`, as `./coracle` runs it: bundled, so
 * that it starts in half the time.
 */
export const ownProgram = (path: string): string => join(root, "node_modules/.cache/coracle/current", path);

/**
 * Returns the path of a program. If this machine does not have it, prints a warning and returns undefined, so that the
 * test can skip itself. With `CORACLE_REQUIRE_PROGRAMS`, as in CI, a missing program is an error instead.
 */
export function program(name: string): string | undefined {
  return (
    pathFolders()
      .map((dir) => join(dir, name))
      .find(isExecutable) ?? missing(name)
  );
}

/** For the environment of kubectl and helm. A short call spends much of its CPU time on Go's collector and scheduler. */
export const GO_CLIENT_ENV = { GOGC: "400", GOMAXPROCS: "1" };

/** Like `program`, for a certain version, whose path must be in this environment variable. */
export const programIn = (variable: string, what: string): string | undefined =>
  process.env[variable] || missing(what, `${variable} does not name it`);

/**
 * Loads npm packages that are installed outside of this tree, in a `node_modules` folder beside the programs on the
 * PATH. If one is missing, does the same as `program`.
 */
export function libraries(...names: readonly string[]): NodeJS.Require | undefined {
  const folders = pathFolders()
    .map(dirname)
    .filter((dir) => basename(dir) === "node_modules");
  const isWhole = (dir: string): boolean => names.every((name) => existsSync(join(dir, name)));
  const found = folders.find(isWhole);
  return found ? createRequire(join(found, "index.js")) : missing(names.join(", "));
}

const pathFolders = (): readonly string[] => (process.env.PATH ?? "").split(delimiter);

function missing(what: string, why = "not on the PATH"): undefined {
  if (process.env.CORACLE_REQUIRE_PROGRAMS)
    throw new TypeError(`${what}: ${why}, and CORACLE_REQUIRE_PROGRAMS says that no test may skip`);
  console.warn(`SKIPPED: ${what}: ${why}`);
  return undefined;
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Whether the embedded cluster can give pods a network of their own here. If not, prints a warning. */
export function allowsPodNetworks(): boolean {
  const user = process.getuid?.() === 0 ? [] : ["--map-root-user"];
  const trial = [...user, "--net", "--mount", "sh", "-c", "ip link set lo up && nft add table ip trial"];
  const env = { PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
  const isAllowed = !process.env.CORACLE_SINGLE_ADDRESS && spawnSync("unshare", trial, { env }).status === 0;
  if (!isAllowed) console.warn("SKIPPED: no network namespaces, ip or nft; the tests that need them do not run.");
  return isAllowed;
}
