/** Isolation without namespaces: mount paths are replaced by host paths in a container's command and environment. */
import { existsSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { tryReadLink } from "../host-files.ts";
import { enterArgs, SHIM_SCRIPT, shellFor, shimArgs } from "./shim.ts";
import type { ContainerSpec, Isolation, Launch, Mount } from "./types.ts";

export const plainIsolation: Isolation = {
  level: "plain",
  users: "ignored",
  async launch(spec, folder) {
    const cwd = `${folder}/root`;
    await mkdir(cwd, { recursive: true });
    const args = shimArgs(workingDirOf(spec, cwd), spec.hasTty, mapAll(spec.command, mappingsOf(spec)));
    return launchOf(spec, ["-c", SHIM_SCRIPT, "shim", ...args], cwd);
  },
  async enter(spec, pid, command) {
    const args = enterArgs(mapAll(command, mappingsOf(spec)));
    return launchOf(spec, args, tryReadLink(`/proc/${pid}/cwd`) ?? "/");
  },
  hostPath: (spec, path) => mapPaths(path, mappingsOf(spec)),
};

function launchOf(spec: ContainerSpec, args: readonly string[], cwd: string): Launch {
  const [file = "", ...flags] = shellFor(spec.env);
  return { file, args: [...flags, ...args], env: mapEnv(spec), cwd };
}

/**
 * If the working directory exists neither in a volume nor on the host, it is created in the container's own folder,
 * which also stands for `/`.
 */
function workingDirOf(spec: ContainerSpec, containerRoot: string): string {
  const { workingDir } = spec;
  const mapped = mapPaths(workingDir, mappingsOf(spec));
  return workingDir !== "/" && (mapped !== workingDir || existsSync(mapped)) ? mapped : join(containerRoot, workingDir);
}

type PathMapping = Pick<Mount, "mountPath" | "hostPath">;

/**
 * The image's own folders keep their path, even inside a volume's mount path. For example, a checkout may be under
 * /tmp, and the container may mount /tmp.
 */
const mappingsOf = ({ mounts, hostDirs }: ContainerSpec): PathMapping[] => [
  ...mounts,
  ...hostDirs.map((path) => ({ mountPath: path, hostPath: path })),
];

const mapAll = (texts: readonly string[], mappings: readonly PathMapping[]): string[] =>
  texts.map((text) => mapPaths(text, mappings));

/** Maps the paths in all variables but `keepAsIs`. PATH needs none: volumes never cover the host's folders. */
function mapEnv(spec: ContainerSpec): Record<string, string> {
  const mappings = mappingsOf(spec);
  const entries = Object.entries(spec.env);
  return Object.fromEntries(
    entries.map(([name, value]) => [name, keepAsIs.has(name) ? value : mapPaths(value, mappings)]),
  );
}

const keepAsIs = new Set(["PATH", "NODE_OPTIONS", "KUBECONFIG", "HOSTNAME"]);

/**
 * Replaces every mount path in `text` by the volume's location on the host. The text can be a path, a flag such as
 * `--dir=/data`, or a whole script. Only complete paths are replaced: `/data` does not match in `/database` or
 * `/var/data`. The longest mount path wins.
 */
export function mapPaths(text: string, mounts: readonly PathMapping[]): string {
  const mappings = new Map(mounts.map(({ mountPath, hostPath }) => [mountPath.replace(/(.)\/+$/, "$1"), hostPath]));
  const paths = [...mappings.keys()].filter((path) => path !== "/").sort((a, b) => b.length - a.length);
  if (paths.length === 0) return text;
  const alternatives = paths.map((path) => path.replace(/[.*+?^${}()|[\]\\]/g, "\\$&")).join("|");
  const pattern = new RegExp(`(?:(?<![\\w./-])|(?<=file://))(${alternatives})(?![\\w-]|\\.\\w)`, "g");
  return text.replace(pattern, (path) => mappings.get(path) ?? path);
}
