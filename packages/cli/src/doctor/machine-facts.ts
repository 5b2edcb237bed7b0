/** Collects facts about this machine without changing it. */
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { createServer } from "node:net";
import { freemem } from "node:os";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { freeBytesOn } from "@coracle/base/disk";
import { hasProc, isSingleAddress } from "@coracle/cluster/ports";
import type { DaemonRecord } from "../cluster/daemon-record.ts";
import { CliError } from "../errors.ts";
import type { Home } from "../home.ts";
import type { MachineFacts } from "./types.ts";

const run = promisify(execFile);
const PROGRAM_TIMEOUT_MS = 10_000;
const APPARMOR_SYSCTL = "/proc/sys/kernel/apparmor_restrict_unprivileged_userns";

/**
 * `balancerPorts` are the ports on 127.0.0.1 on which the systems' load balancers also listen. `running` is the record of
 * the cluster, if one runs: it has decided about its addresses already.
 */
export async function inspectMachine(
  { dir }: Home,
  balancerPorts: readonly number[],
  running?: DaemonRecord,
): Promise<MachineFacts> {
  const [kubectl, freeBytes, isSingle, hasLoopback, hasNamespaces, taken] = await Promise.all([
    outputOf("kubectl", "version", "--client"),
    freeBytesOf(dir),
    running ? running.isSingleAddress : isSingleAddress().catch(throwAsCliError),
    canListen("127.0.0.1", 0),
    outputOf("unshare", "--user", "--map-root-user", "--mount", "true").then((text) => text !== undefined),
    Promise.all(balancerPorts.map(async (port) => ((await canListen("127.0.0.1", port)) ? [] : [port]))),
  ]);
  return {
    nodeVersion: process.version,
    platform: process.platform,
    kubectl,
    home: dir,
    freeBytes,
    // `availableMemory` returns 0 without /proc.
    freeMemoryBytes: process.availableMemory() || freemem(),
    hasLoopbackRange: !isSingle,
    hasLoopback,
    hasProc,
    hasNamespaces,
    isRestrictedByAppArmor: (await readFile(APPARMOR_SYSCTL, "utf8").catch(() => "")).trim() === "1",
    takenPorts: hasLoopback ? taken.flat() : [],
  };
}

function throwAsCliError(cause: Error): never {
  throw new CliError(cause.message, { cause });
}

const outputOf = (program: string, ...args: readonly string[]): Promise<string | undefined> =>
  run(program, args, { timeout: PROGRAM_TIMEOUT_MS }).then(
    ({ stdout }) => stdout.trim(),
    () => undefined,
  );

/** The free space in the folder or, if it does not exist, in its nearest existing ancestor. */
async function freeBytesOf(dir: string): Promise<number> {
  try {
    return await freeBytesOn(dir);
  } catch (error) {
    if (dir === dirname(dir)) throw error;
    return freeBytesOf(dirname(dir));
  }
}

const canListen = (host: string, port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, host, () => server.close(() => resolve(true)));
  });
