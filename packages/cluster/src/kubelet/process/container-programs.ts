/**
 * Finds out which programs run in a container, and whether they are Node.js programs that have loaded
 * `network/preload`. Network, clock and disk faults affect only those.
 */
import { execFileSync } from "node:child_process";
import { readFileSync, readlinkSync } from "node:fs";
import { basename } from "node:path";
import type { RunningProgram } from "../types.ts";
import { environmentOf, hasProc, treeOf } from "./proc.ts";

export interface ListedProcess extends RunningProgram {
  readonly pid: number;
  readonly parent: number;
  /** The name of the executed file. For a script, that is its interpreter. */
  readonly file: string;
}

/** These start other programs, wait, or pass on output. They don't count as the pod's program. */
const launchers = new Set(["sh", "ash", "bash", "dash", "zsh", "unshare", "script", "sleep", "cat", "tail", "tee"]);

/** The programs of the container whose first process is `root`. Undefined if this machine does not list processes. */
export function programsOfContainer(root: number): RunningProgram[] | undefined {
  const processes = hasProc ? treeOf(root).flatMap(describeProcess) : listedByPs();
  return processes && programsAmong(processes, root);
}

/**
 * The main programs in the process tree of `pid`: the topmost processes that are not launchers. Their children, such as
 * a database's workers, are not listed. A launcher is a shell or the like, or an ancestor of a Node.js program. Pure.
 */
export function programsAmong(processes: readonly ListedProcess[], pid: number): RunningProgram[] {
  const own = processes.find((each) => each.pid === pid);
  if (own === undefined) return [];
  const { name, file, isNodeJs } = own;
  if (isNodeJs) return [{ name, isNodeJs }];
  const below = processes.filter(({ parent }) => parent === pid).flatMap((each) => programsAmong(processes, each.pid));
  const isLauncher = launchers.has(name) || launchers.has(file) || below.some((each) => each.isNodeJs);
  return isLauncher ? below : [{ name, isNodeJs }];
}

const isNodeFile = (file: string): boolean => ["node", "nodejs", basename(process.execPath)].includes(file);

/** Empty if the process has ended. */
function describeProcess({ pid, parent }: { readonly pid: number; readonly parent: number }): ListedProcess[] {
  try {
    const name = readFileSync(`/proc/${pid}/comm`, "utf8").trim();
    const file = basename(readlinkSync(`/proc/${pid}/exe`)).replace(/ \(deleted\)$/, "");
    return [{ pid, parent, name, file, isNodeJs: isNodeFile(file) && hasPreload(pid) }];
  } catch {
    return [];
  }
}

/** A script may have cleared or replaced NODE_OPTIONS. */
const hasPreload = (pid: number): boolean =>
  environmentOf(pid)?.some((variable) => /^NODE_OPTIONS=.*--require ".*preload\.c?js"/.test(variable)) ?? false;

/** `ucomm` is the name of the executed file, whatever title the program gives itself. */
function listedByPs(): ListedProcess[] | undefined {
  try {
    const text = execFileSync("ps", ["-A", "-o", "pid=", "-o", "ppid=", "-o", "ucomm="], { stdio: "pipe" }).toString();
    const processes = [...text.matchAll(/^ *(\d+) +(\d+) +(.*?) *$/gm)].map(([, pid, parent, file = ""]) => ({
      pid: Number(pid),
      parent: Number(parent),
      name: file,
      file,
      isNodeJs: isNodeFile(file),
    }));
    return processes.length > 0 ? processes : undefined;
  } catch {
    return undefined;
  }
}
