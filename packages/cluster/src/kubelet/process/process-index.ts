/**
 * Finds the processes of containers cheaply enough to do it every few seconds. Besides the descendants of a container's
 * first process, these are the processes that carry its environment variable (`container-mark.ts`). Without a process
 * namespace, that variable is the only way to attribute an orphaned process.
 */
import * as proc from "./proc.ts";

interface TrackedContainer {
  readonly containerID: string;
  /** The container's first process. */
  readonly process: { readonly identity: { readonly pid: number } };
}

interface KnownProcess {
  readonly containerID: string | undefined;
  /** Distinguishes a container's process from a later one with the same pid. */
  readonly startTicks: string | undefined;
  /** Whether two refreshes saw it outside any container. A new process may still exec a container's program. */
  readonly isConfirmedOutside: boolean;
}

type Processes = Pick<typeof proc, "allPids" | "containerIdOf" | "newestPid" | "pidsBelow" | "statOf">;

export class ContainerProcessIndex {
  readonly #processes: Processes;
  #byPid = new Map<number, KnownProcess>();
  #newestPid: number | undefined;

  constructor(processes: Processes = proc) {
    this.#processes = processes;
  }

  /** Looks for new processes. Returns false if nothing can have changed since the last time. */
  refresh(): boolean {
    const { allPids, newestPid } = this.#processes;
    const newest = newestPid();
    const isAllClassified = [...this.#byPid.values()].every(
      (each) => each.isConfirmedOutside || each.containerID !== undefined,
    );
    if (newest !== undefined && newest === this.#newestPid && isAllClassified) return false;
    this.#newestPid = newest;
    const before = this.#byPid;
    this.#byPid = new Map(
      allPids().map((pid) => {
        const old = before.get(pid);
        return [
          pid,
          old && this.#isUnchanged(pid, old)
            ? old
            : this.#inspect(pid, old !== undefined && old.containerID === undefined),
        ];
      }),
    );
    return true;
  }

  #isUnchanged(pid: number, { containerID, startTicks, isConfirmedOutside }: KnownProcess): boolean {
    return containerID === undefined ? isConfirmedOutside : this.#processes.statOf(pid)?.startTicks === startTicks;
  }

  #inspect(pid: number, isConfirmedOutside: boolean): KnownProcess {
    const containerID = this.#processes.containerIdOf(pid);
    const startTicks = containerID === undefined ? undefined : this.#processes.statOf(pid)?.startTicks;
    return { containerID, startTicks, isConfirmedOutside };
  }

  /** The pids of the container, as of the last refresh. */
  pidsOf({ containerID, process }: TrackedContainer): number[] {
    const bareID = proc.bareID(containerID);
    const pidsWithVariable = [...this.#byPid].flatMap(([pid, owner]) => (owner.containerID === bareID ? [pid] : []));
    return [...new Set([...this.#processes.pidsBelow(process.identity.pid), ...pidsWithVariable])];
  }
}
