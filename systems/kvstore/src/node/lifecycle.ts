/** How a member's process ends: while it still waits to start, and when its data must be opened anew. */
import type { Phase } from "@coracle/pod";
import type { Replica } from "./running-replica.ts";

/** For a long wait before `runPod` handles signals. A container's first process ignores one that has no listener. */
export async function exitingOnSigterm<T>(wait: () => Promise<T>): Promise<T> {
  const exit = (): never => process.exit(0);
  process.on("SIGTERM", exit);
  try {
    return await wait();
  } finally {
    process.off("SIGTERM", exit);
  }
}

/** The exit code is that of a failure, since supervisors other than the kubelet restart a process only then. */
export const replicaPhase = ({ mustRestart, stop }: Pick<Replica, "mustRestart" | "stop">): Phase => ({
  name: "replica",
  start: (pod) => {
    const exit = (): void => void pod.stop(`the process must be started again, ${mustRestart.reason}`, 1);
    if (mustRestart.aborted) exit();
    else mustRestart.addEventListener("abort", exit);
  },
  stop,
});
