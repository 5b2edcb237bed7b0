/** A checkout builds only the systems that commands have named (scripts/coracle.mjs). This builds one that is needed later. */
import { execFile } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import { join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { writeErr } from "@coracle/base/terminal";
import { CliError } from "./errors.ts";
import { installRoot, programsRoot, workspaceRoot } from "./home.ts";

const running = new Map<string, Promise<void>>();

/** Builds a system, or a package with a command. An installed Coracle has all, so there this does nothing. */
export async function buildPackage(name: string): Promise<void> {
  if (programsRoot === workspaceRoot) return;
  const build = running.get(name) ?? runBuild(name).finally(() => running.delete(name));
  running.set(name, build);
  await build;
}

async function runBuild(name: string): Promise<void> {
  writeErr(`Building ${name} (once)...\n`);
  const args = [join(workspaceRoot, "scripts/prepare.mjs"), "--only", name];
  await promisify(execFile)(process.execPath, args).catch(({ message }: Error) => {
    throw new CliError(`${name} could not be built. Run npm run build in ${workspaceRoot}.\n${message}`);
  });
}

/** Loads a module of a system by its path below `programsRoot`, because the command must not import systems. */
export async function importFromSystem<Module>(system: string, file: string): Promise<Module> {
  const inThisBuild = join(installRoot, relative(programsRoot, file));
  if (existsSync(inThisBuild)) return import(pathToFileURL(inThisBuild).href);
  if (!existsSync(file)) await buildPackage(system);
  // Node.js remembers where the link to the latest build led before.
  return import(pathToFileURL(realpathSync(file)).href);
}
