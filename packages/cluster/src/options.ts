/** The options of a cluster and their defaults. */

import { isAbsolute } from "node:path";
import { defined } from "@coracle/base";
import { ClusterError } from "./errors.ts";
import type { Program } from "./kubelet/images/types.ts";
import { POD_NETWORK_MODES } from "./kubelet/options.ts";

export interface ClusterOptions {
  /**
   * The folder for the cluster's state, volumes and logs. If absent, a temporary folder is used. It is removed, and
   * the pods are ended, by `stop` or when this process ends. With a given folder, pods outlive a killed process.
   */
  readonly dir?: string;
  /** The number of virtual nodes, 1 to 100; default 1. */
  readonly nodes?: number;
  /** How pods are isolated. `auto` (the default) uses namespaces if the kernel allows them. */
  readonly isolation?: "auto" | "namespaces" | "plain";
  /**
   * Whether pods get a network of their own, in which any program can listen on 0.0.0.0 and be partitioned. With `auto`
   * (the default), servers that are not Node.js do, where Linux allows it. With `own`, no pod starts without one.
   */
  readonly podNetwork?: "auto" | "own" | "shared";
  /** The folder whose `packages/*` and `systems/*` provide the images named `coracle/<name>`. */
  readonly workspace?: string;
  /** Builds a package of the workspace whose program is missing. Containers wait for it as for an image pull. */
  readonly buildPackage?: (name: string) => Promise<void>;
  /** More images. Each reference or repository is mapped to the program on this machine that runs in its place. */
  readonly images?: Readonly<Record<string, Program>>;
  /** Whether load balancers also listen on 127.0.0.1 with their own port, if that is free; default true. */
  readonly loopbackLoadBalancers?: boolean;
  /** The preferred network 127.<net>.0.0/16. By default, the first free one from 10 on is used. */
  readonly net?: number;
  /** The delay before the first restart of a crashed container, in milliseconds; default 10 000, as in Kubernetes. */
  readonly restartBackoffMs?: number;
  /** After this time without a heartbeat, a node is not ready, in milliseconds; default 50 000, as in Kubernetes. */
  readonly nodeGracePeriodMs?: number;
  /**
   * How long pods stay on a node that is not ready, unless they say otherwise, in milliseconds; default 300 000, as in
   * Kubernetes.
   */
  readonly evictionTolerationMs?: number;
  /**
   * How long the cluster's DNS server caches answers, including "no such name", in seconds up to 3600; default 30, as
   * CoreDNS in kubeadm. 0 turns the cache off.
   */
  readonly dnsCacheSeconds?: number;
}

export type ResolvedOptions = Required<Omit<ClusterOptions, "dir" | "workspace" | "buildPackage" | "net">> &
  Pick<ClusterOptions, "dir" | "workspace" | "buildPackage" | "net">;

const defaults = {
  nodes: 1,
  isolation: "auto",
  podNetwork: "auto",
  images: {},
  loopbackLoadBalancers: true,
  restartBackoffMs: 10_000,
  nodeGracePeriodMs: 50_000,
  evictionTolerationMs: 300_000,
  dnsCacheSeconds: 30,
} as const;

const known = new Set([...Object.keys(defaults), "dir", "workspace", "buildPackage", "net"]);

/**
 * Fills in the defaults. An option that is explicitly undefined counts as absent.
 * @throws ClusterError `bad-option` for unknown keys and values out of range
 */
export function resolveOptions(options: ClusterOptions): ResolvedOptions {
  const given = defined(options);
  for (const key of Object.keys(given))
    if (!known.has(key))
      throw new ClusterError("bad-option", `startCluster has no option ${key}; it has ${[...known].join(", ")}.`);
  const resolved: ResolvedOptions = { ...defaults, ...given };
  if (!Number.isInteger(resolved.nodes) || resolved.nodes < 1 || resolved.nodes > 100)
    throw new ClusterError("bad-option", `nodes must be a whole number from 1 to 100, not ${resolved.nodes}.`);
  if (!["auto", "namespaces", "plain"].includes(resolved.isolation))
    throw new ClusterError("bad-option", `isolation must be auto, namespaces or plain, not ${resolved.isolation}.`);
  if (!POD_NETWORK_MODES.includes(resolved.podNetwork))
    throw new ClusterError("bad-option", `podNetwork must be auto, own or shared, not ${resolved.podNetwork}.`);
  const { net } = resolved;
  if (net !== undefined && (!Number.isInteger(net) || net < 1 || net > 254))
    throw new ClusterError("bad-option", `net must be a whole number from 1 to 254, not ${net}.`);
  const { dnsCacheSeconds } = resolved;
  if (!Number.isInteger(dnsCacheSeconds) || dnsCacheSeconds < 0 || dnsCacheSeconds > 3600)
    throw new ClusterError(
      "bad-option",
      `dnsCacheSeconds must be a whole number of seconds from 0 to 3600, not ${dnsCacheSeconds}.`,
    );
  for (const name of durations)
    if (!(resolved[name] > 0))
      throw new ClusterError("bad-option", `${name} must be a number of milliseconds above 0, not ${resolved[name]}.`);
  checkImages(resolved.images);
  return resolved;
}

/** @throws ClusterError `bad-option` */
export function checkImages(images: NonNullable<ClusterOptions["images"]>): void {
  for (const [image, program] of Object.entries(images)) checkProgram(image, program);
}

const durations = ["restartBackoffMs", "nodeGracePeriodMs", "evictionTolerationMs"] as const;

const isStringList = (value: unknown): boolean =>
  Array.isArray(value) && value.every((word) => typeof word === "string");

const isStringMap = (value: unknown): boolean =>
  typeof value === "object" && value !== null && isStringList(Object.values(value));

/** The fields of a program. Each has a description of its form and a check. `command` or `files` is required. */
const programFields: Readonly<Record<string, readonly [form: string, check: (value: unknown) => boolean]>> = {
  command: ["a list of texts", isStringList],
  executable: ["a name", (value) => typeof value === "string"],
  args: ["a list of texts", isStringList],
  pathDirs: ["a list of folders", isStringList],
  hostDirs: ["a list of folders", isStringList],
  ownDirs: ["a list of folders", isStringList],
  env: ["names with texts", isStringMap],
  workingDir: ["a folder", (value) => typeof value === "string"],
  user: ["a user's number", Number.isInteger],
  files: ["a folder, with its whole path", (value) => typeof value === "string" && isAbsolute(value)],
};

/** Programs come from a hand-written config file, so mistakes are reported here, before a pod fails on them. */
function checkProgram(image: string, program: Program): void {
  const refuse = (problem: string): never => {
    throw new ClusterError("bad-option", `images: ${image}: ${problem}.`);
  };
  if (typeof program !== "object" || program === null) refuse("is not a program; give at least its command");
  if (program.command === undefined && program.files === undefined) refuse("has no command");
  for (const [name, value] of Object.entries(program)) {
    const field = Object.hasOwn(programFields, name) ? programFields[name] : undefined;
    if (field === undefined) refuse(`has no setting ${name}; there are ${Object.keys(programFields).join(", ")}`);
    else if (value !== undefined && !field[1](value)) refuse(`${name} must be ${field[0]}`);
  }
}
