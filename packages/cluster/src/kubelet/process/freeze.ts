/** Pauses and resumes all processes of a container. */
import { hasProc, processesOf, signal, treeOf } from "./proc.ts";

/** Processes can fork while being paused, so the search for new ones is repeated, at most this many times. */
const MAX_ATTEMPTS = 20;

/**
 * Sends SIGSTOP to the process, to all its descendants, and to processes of the container that are no longer
 * descendants. Without /proc, only its process group can be found.
 */
export function freeze(containerID: string, root: number): void {
  if (!hasProc) return void signal(-root, "SIGSTOP");
  const stopped = new Set<number>();
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const stillRunning = membersOf(containerID, root).filter((pid) => !stopped.has(pid));
    if (stillRunning.length === 0) return;
    for (const pid of stillRunning) {
      signal(pid, "SIGSTOP");
      stopped.add(pid);
    }
  }
}

/**
 * Sends SIGCONT to all processes, whatever their state. One that has waited for a CPU or a disk since its SIGSTOP has
 * not stopped yet, and would later stop and never resume. SIGCONT discards the pending signal.
 */
export function thaw(containerID: string, root: number): void {
  if (!hasProc) signal(-root, "SIGCONT");
  for (const pid of membersOf(containerID, root)) signal(pid, "SIGCONT");
}

const membersOf = (containerID: string, root: number): number[] => [
  ...new Set([...treeOf(root).map(({ pid }) => pid), ...processesOf(containerID)]),
];
