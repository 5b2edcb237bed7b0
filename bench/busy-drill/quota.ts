/** Keeps a CPU quota on each member of a store in the embedded cluster, through restarts and new pods. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { limitCpu } from "@coracle/testing";
import { processTree } from "../harness/processes.ts";

const POLL_MS = 100;

/** A process that starts runs without its quota until the next poll. */
export function limitMembers(home: string, store: string, cores: number): Disposable {
  const { pid: daemon } = JSON.parse(readFileSync(join(home, "daemon.json"), "utf8")) as { pid: number };
  const quotas = new Map<string, ReturnType<typeof limitCpu>>();
  const limited = new Set<number>();
  const limit = (pid: number): void => {
    const environment = readFileSync(`/proc/${pid}/environ`, "utf8");
    const pod = new RegExp(`(?:^|\0)HOSTNAME=(${store}-\\d+)\0`).exec(environment)?.[1];
    if (pod === undefined) return;
    const quota = quotas.get(pod) ?? limitCpu(cores);
    quotas.set(pod, quota);
    quota.add(pid);
    limited.add(pid);
  };
  const poll = (): void => {
    for (const pid of processTree(daemon).filter((each) => !limited.has(each)))
      try {
        limit(pid);
      } catch (error) {
        if (!["ENOENT", "ESRCH"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
      }
  };
  poll();
  if (quotas.size === 0) throw new TypeError(`No process of ${store} was found, so none has a quota.`);
  const timer = setInterval(poll, POLL_MS);
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      for (const quota of quotas.values()) quota[Symbol.dispose]();
    },
  };
}
