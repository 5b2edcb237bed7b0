/**
 * Enforces memory limits and the size limits of emptyDir volumes, since nothing else does. Memory is measured instead
 * of limited by a cgroup, because cgroups need permissions that ordinary users lack, and they differ between machines.
 * So a container can exceed its limit until the next measurement. It is then ended as the kernel would do it.
 */
import { lstat, readdir } from "node:fs/promises";
import { join } from "node:path";
import type { Pod, Volume } from "kubernetes-types/core/v1.js";
import { quantityValue } from "../machinery/quantity.ts";
import type { Clock } from "../machinery/types.ts";
import { tryReadFile } from "./host-files.ts";
import { containerLimitOf, memoryLimitIn, type WithMemoryLimit } from "./pod/memory-limit.ts";
import type { PodWorker } from "./pod/pod-worker.ts";
import type { RunningContainer } from "./pod/running-container.ts";
import { pageBytes } from "./process/proc.ts";
import { ContainerProcessIndex } from "./process/process-index.ts";

export interface LimitTiming {
  readonly memoryCheckMs: number;
  readonly volumeCheckMs: number;
}

/**
 * The Node.js imitations in `programs/` can need more memory than the real programs. So a container is ended only if it
 * exceeds its limit by more than this.
 * @limit the embedded cluster: how far a container may exceed its memory limit | the container is `OOMKilled`
 */
const ALLOWANCE_BYTES = 32 * 1024 * 1024;

/** Checks the limits regularly until the returned function is called. */
export function watchLimits(workers: () => Iterable<PodWorker>, clock: Clock, timing: LimitTiming): () => void {
  const checkMemory = createMemoryCheck();
  const stops = [
    repeat(clock, timing.memoryCheckMs, async () => checkMemory([...workers()])),
    repeat(clock, timing.volumeCheckMs, async () => {
      for (const worker of workers()) await checkVolumes(worker);
    }),
  ];
  return () => {
    for (const stop of stops) stop();
  };
}

/** Runs `round` repeatedly. The next round is scheduled when the previous one has finished. */
function repeat(clock: Clock, everyMs: number, round: () => Promise<void>): () => void {
  let cancel: () => void;
  let isStopped = false;
  const scheduleNext = (): void => {
    cancel = clock.after(everyMs, () => round().finally(() => isStopped || scheduleNext()));
  };
  scheduleNext();
  return () => {
    isStopped = true;
    cancel();
  };
}

/**
 * Listing the processes of a container costs several times as much as measuring them. So the list is cached. It is
 * refreshed at every fifth check if a process has started since, and before a container is killed.
 */
const CHECKS_PER_LIST = 5;

/** Returns the function that checks the memory of all containers once. */
function createMemoryCheck(): (workers: readonly PodWorker[]) => void {
  const cachedPids = new WeakMap<RunningContainer, readonly number[]>();
  const processIndex = new ContainerProcessIndex();
  let checkCount = 0;

  function usedBytesOf(running: RunningContainer, shouldRelist: boolean): number {
    const pids = (shouldRelist ? undefined : cachedPids.get(running)) ?? processIndex.pidsOf(running);
    cachedPids.set(running, pids);
    return pids.reduce((sum, pid) => sum + privateResidentBytes(pid), 0);
  }

  return (workers) => {
    const shouldRelist = checkCount++ % CHECKS_PER_LIST === 0 && processIndex.refresh();
    for (const { pod, runtime } of workers) {
      const all = [...runtime.containers.values()];
      const excessive = overLimit(pod, all, (running) => usedBytesOf(running, shouldRelist));
      // Measure again with a fresh list of processes before killing anything.
      if (excessive.length > 0)
        for (const running of overLimit(pod, all, (each) => usedBytesOf(each, true))) running.killForMemory();
    }
  };
}

/** The containers that use more than their limit. If together they exceed the limit of the pod, the largest one. */
function overLimit(
  pod: Pod,
  containers: readonly RunningContainer[],
  usedBytesOf: (running: RunningContainer) => number,
): readonly RunningContainer[] {
  const podLimit = memoryLimitIn(pod.spec as WithMemoryLimit | undefined);
  const measured = containers
    .map((running) => ({ running, limit: containerLimitOf(pod, running.name) }))
    .filter(({ limit }) => limit !== undefined || podLimit !== undefined)
    .map(({ running, limit = Number.POSITIVE_INFINITY }) => ({ running, limit, used: usedBytesOf(running) }));
  const excessive = measured.filter(({ limit, used }) => used > limit + ALLOWANCE_BYTES);
  const total = measured.reduce((sum, { used }) => sum + used, 0);
  if (excessive.length === 0 && podLimit !== undefined && total > podLimit + ALLOWANCE_BYTES)
    excessive.push(...measured.sort((a, b) => b.used - a.used).slice(0, 1));
  return excessive.map(({ running }) => running);
}

/** Resident memory that does not belong to files, so that code shared by many processes is not counted. */
function privateResidentBytes(pid: number): number {
  const [, resident = 0, shared = 0] = (tryReadFile(`/proc/${pid}/statm`) ?? "").split(" ").map(Number);
  return (resident - shared) * pageBytes;
}

async function checkVolumes(worker: PodWorker): Promise<void> {
  for (const volume of worker.pod.spec?.volumes ?? []) {
    const limit = volume.emptyDir?.sizeLimit;
    if (limit === undefined || quantityValue(limit) === 0) continue;
    const used = await sizeOf(join(worker.runtime.folder.volumes, volume.name));
    if (used > quantityValue(limit)) worker.evict(evictionNote(volume, limit));
  }
}

const evictionNote = ({ name }: Volume, limit: string): string =>
  `Usage of EmptyDir volume "${name}" exceeds the limit "${limit}". `;

/** The disk space used below a folder, in bytes. Files that are deleted meanwhile are ignored. */
async function sizeOf(folder: string): Promise<number> {
  let bytes = 0;
  for (const entry of await readdir(folder, { recursive: true }).catch(() => []))
    bytes += await lstat(join(folder, entry)).then(
      ({ blocks }) => blocks * 512,
      () => 0,
    );
  return bytes;
}
