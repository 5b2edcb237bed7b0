/**
 * The commands that make and join a pod's network namespace. Without root, it belongs to a user namespace of the pod,
 * inside of which each container makes its own.
 */
import { toolPath } from "../../network/namespace/sandbox.ts";
import { findProgram } from "../images/find-program.ts";
import { hostTool } from "./namespaces.ts";
import { shellFor } from "./shim.ts";
import type { Isolation, Launch } from "./types.ts";

const isRoot = (): boolean => process.getuid?.() === 0;

/**
 * A container keeps the pod's user namespace open at this descriptor. After a crash of the cluster, no process is left
 * in it, and the next cluster has no other way in.
 */
const USER_NAMESPACE_FD = 9;

const PACKAGES = { ip: "iproute2", nft: "nftables" };

/** Undefined if nothing is known against it. The kernel may still refuse. */
export function whyNoNetworkNamespaces({ level }: Pick<Isolation, "level">): string | undefined {
  if (process.platform !== "linux") return "only Linux has network namespaces";
  if (level !== "namespaces") return "the cluster's isolation is plain, not namespaces";
  const missing = Object.entries(PACKAGES).filter(([tool]) => findProgram(tool, toolPath()) === undefined);
  if (missing.length === 0) return undefined;
  return `this machine lacks ${missing.map(([tool, name]) => `${tool} (install ${name})`).join(" and ")}`;
}

export const inNewNetwork = (): string[] => [
  hostTool("unshare"),
  ...(isRoot() ? [] : ["--user", "--map-root-user"]),
  "--net",
  "--",
];

const nsenter = (pid: number, userNamespace: string): [string, ...string[]] => [
  hostTool("nsenter"),
  ...(isRoot() ? [] : [`--user=/proc/${pid}/${userNamespace}`, "--preserve-credentials"]),
  `--net=/proc/${pid}/ns/net`,
  "--",
];

export const inNetworkOfContainer = (pid: number) => nsenter(pid, `fd/${USER_NAMESPACE_FD}`);

const prefixed = ([file, ...args]: readonly [string, ...string[]], launch: Launch): Launch => ({
  ...launch,
  file,
  args: [...args, launch.file, ...launch.args],
});

/** For a container's first process. */
export function joinSandbox(pid: number, launch: Launch): Launch {
  const keep = [...shellFor(launch.env), "-c", `exec "$@" ${USER_NAMESPACE_FD}</proc/self/ns/user`, "sh"];
  return prefixed([...nsenter(pid, "ns/user"), ...(isRoot() ? [] : keep)], launch);
}

/** For a further process in the container whose first process is `pid`. */
export const joinContainer = (pid: number, launch: Launch): Launch => prefixed(inNetworkOfContainer(pid), launch);
