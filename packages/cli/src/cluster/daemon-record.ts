/** The PID file of the embedded cluster's daemon, by which later commands find it. */
import { execFileSync } from "node:child_process";
import { readFile } from "node:fs/promises";
import { isAlive, type ProcessIdentity } from "@coracle/cluster/identity";
import type { Home } from "../home.ts";

export interface DaemonRecord {
  readonly pid: number;
  readonly url: string;
  /** In ISO 8601. */
  readonly startedAt: string;
  readonly nodes: readonly string[];
  readonly isolation: string;
  /** Only set if the cluster's addresses are names for ports of 127.0.0.1. */
  readonly isSingleAddress?: true;
  /** The address of the dashboard, with its key. Absent in records of earlier versions. */
  readonly dashboard?: string;
  /** What the user should know about a change of `config.yaml` since the start. */
  readonly settings?: string;
}

/** The record as stored on disk. The identity is needed because pids are reused. */
export interface SavedDaemon extends DaemonRecord {
  /** Absent in records of earlier versions. */
  readonly identity?: ProcessIdentity;
}

/**
 * The record of the running cluster. Undefined if none is running. The record of a cluster that crashed stays until the
 * next one replaces it: removing it here could remove that of a cluster which has just started.
 */
export async function runningDaemon(home: Home): Promise<DaemonRecord | undefined> {
  const saved = parse(await readFile(home.daemonFile, "utf8").catch(() => ""));
  if (saved === undefined) return undefined;
  const { identity, ...record } = saved;
  return (identity ? isAlive(identity) : await isDaemonOf(home, record.pid)) ? record : undefined;
}

function parse(text: string): SavedDaemon | undefined {
  try {
    return JSON.parse(text) as SavedDaemon;
  } catch {
    return undefined;
  }
}

const PROGRAM = "/cli/dist/daemon.js";

/**
 * For records without an identity: whether the process is Coracle's daemon and, if the system can tell, uses this
 * folder.
 */
async function isDaemonOf({ dir }: Home, pid: number): Promise<boolean> {
  if (!Number.isInteger(pid) || pid <= 0) return false;
  if (process.platform !== "linux") return commandOf(pid).includes(PROGRAM);
  const [words, variables] = await Promise.all(
    ["cmdline", "environ"].map(async (file) =>
      (await readFile(`/proc/${pid}/${file}`, "utf8").catch(() => "")).split("\0"),
    ),
  );
  return (words?.[1]?.endsWith(PROGRAM) && variables?.includes(`CORACLE_HOME=${dir}`)) ?? false;
}

function commandOf(pid: number): string {
  try {
    return execFileSync("ps", ["-o", "command=", "-p", String(pid)], { encoding: "utf8" });
  } catch {
    return "";
  }
}
