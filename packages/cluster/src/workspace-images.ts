/** Images named `coracle/<name>`. They run the workspace package or command of that name with this version of Node. */
import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { basename, join } from "node:path";
import { ContainerError } from "./kubelet/errors.ts";
import type { Program } from "./kubelet/images/types.ts";
import type { ClusterOptions } from "./options.ts";

interface Manifest {
  readonly bin?: Readonly<Record<string, string>>;
  readonly coracle?: { readonly imageAliases?: readonly string[] };
}

/**
 * Finds the program of a system by the system's name, an alias, or the name of one of its commands. If the name is not
 * that of a command, the system's main command is the entry point, as in the Dockerfile.
 */
export function workspacePrograms(workspaceLink: string | undefined): (name: string) => Program | undefined {
  return (name) => {
    if (workspaceLink === undefined || !/^[a-z0-9][a-z0-9-]*$/.test(name)) return undefined;
    // Resolve the link now. Later it may lead to another build, but a container must keep its own.
    const workspace = realpathSync(workspaceLink);
    const dir = packageDirOf(workspace, name) ?? systemDirProviding(workspace, name);
    const { bin = {} } = (dir && manifestOf(dir)) || {};
    const script = dir && (bin[name] ?? bin[basename(dir)] ?? Object.values(bin)[0]);
    if (dir === undefined || script === undefined) return undefined;
    return {
      command: [process.execPath, join(dir, script)],
      pathDirs: [commandsOf(workspace)],
      hostDirs: [workspace, ...libraryFolder(workspace)],
    };
  };
}

/** Builds the package of a workspace program whose file is missing. Other programs need nothing. */
export const workspacePuller =
  ({ buildPackage }: Pick<ClusterOptions, "buildPackage">) =>
  async ({ command: [executable, script = ""] }: Program): Promise<void> => {
    const [, name] = /\/(?:systems|packages)\/([^/]+)\/bin\/[^/]+$/.exec(script) ?? [];
    if (executable !== process.execPath || name === undefined || existsSync(script)) return;
    await buildPackage?.(name).catch((cause: Error) => {
      throw new ContainerError("ErrImagePull", cause.message, { cause });
    });
  };

/**
 * The folder with the commands. In a checkout, these are the links that npm creates; an installed package has a folder
 * of its own.
 */
const commandsOf = (workspace: string): string =>
  [join(workspace, "bin")].find((folder) => existsSync(folder)) ?? join(workspace, "node_modules", ".bin");

/** The libraries of an installed package are in the folders beside it. */
function libraryFolder(workspace: string): string[] {
  const [folder] = /^.*?\/node_modules(?=\/)/.exec(workspace) ?? [];
  return folder ? [folder] : [];
}

const parentFolders = ["systems", "packages"] as const;

const packageDirOf = (workspace: string, name: string): string | undefined =>
  parentFolders.map((parent) => join(workspace, parent, name)).find((path) => manifestOf(path) !== undefined);

/**
 * The system that provides this image. A system's guide may use another name for its image than the package has. If a
 * system has several programs, each has its own image.
 */
function systemDirProviding(workspace: string, name: string): string | undefined {
  const systems = join(workspace, "systems");
  if (!existsSync(systems)) return undefined;
  return readdirSync(systems)
    .map((each) => join(systems, each))
    .find((dir) => {
      const { bin = {}, coracle } = manifestOf(dir) ?? {};
      return Object.hasOwn(bin, name) || coracle?.imageAliases?.includes(name);
    });
}

function manifestOf(dir: string): Manifest | undefined {
  const file = join(dir, "package.json");
  return existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as Manifest) : undefined;
}
