/** Ends the processes of pods whose cluster was killed. They would otherwise run until a new cluster adopts them. */
import { isAlive, signalGroup } from "../process/identity.ts";
import { killAllProcesses } from "../process/kill-all.ts";
import { bareID, processesOf } from "../process/proc.ts";
import { type RunRecord, readSavedPods, type SavedPod } from "./run-record.ts";

/** Ends all remaining processes of the pod. */
export async function killSavedPod({ runs }: SavedPod): Promise<void> {
  await Promise.all(
    runs.map(async ({ identity, containerID }) => {
      // Signal the process group too: without /proc, processes can't be found by their environment.
      if (isAlive(identity)) signalGroup(identity, "SIGKILL");
      await killAllProcesses(bareID(containerID));
    }),
  );
}

/** Ends all pods in the folder, which no kubelet may be using. Returns how many of them had running processes. */
export async function endPodsIn(podsFolder: string): Promise<number> {
  const running = readSavedPods(podsFolder).saved.filter(({ runs }) => runs.some(isRunning));
  await Promise.all(running.map(killSavedPod));
  return running.length;
}

const isRunning = ({ identity, containerID }: RunRecord): boolean =>
  isAlive(identity) || processesOf(bareID(containerID)).length > 0;
