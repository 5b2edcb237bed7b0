/** Kills all processes of a container, including those that left its process group. */
import { setTimeout as delay } from "node:timers/promises";
import { findProcesses, signal } from "./proc.ts";

/** Try no longer than this, since a process that waits for a broken disk can't be killed. */
const TIMEOUT_MS = 2000;
/** Search at least this often before giving up: on a stalled machine, one search may take all the time. */
const MIN_SEARCHES = 10;
const PAUSE_MS = 5;

/**
 * Kills the container's processes until none is found. A single search is not enough: a process may fork just before it
 * is killed, and one that is starting another program can't be recognised at that moment.
 */
export async function killAllProcesses(containerID: string): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  for (let searches = 1; ; searches++) {
    const { members, isComplete } = findProcesses(containerID);
    for (const pid of members) signal(pid, "SIGKILL");
    if (members.length === 0 && isComplete) return;
    if (searches >= MIN_SEARCHES && performance.now() > deadline) return;
    await delay(PAUSE_MS);
  }
}
