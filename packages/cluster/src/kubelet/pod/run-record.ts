/** The records of a pod on disk, with which the next run of the cluster finds its processes. */
import { join } from "node:path";
import { replaceFile } from "@coracle/base/files";
import { tryReadDir, tryReadJson } from "../host-files.ts";
import type { ContainerSpec } from "../isolation/types.ts";
import type { ProcessIdentity } from "../process/identity.ts";

export interface PodRecord {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly podIP: string;
  readonly startedAt: number;
}

/**
 * The latest run of one container.
 * @format the embedded cluster: A container's `run.json`
 * When the cluster restarts, it uses this record to adopt a container that is still running.
 * @since 0.2.0: it has `spec.hasOwnNetwork` if the container runs in a network namespace. Older versions can't reach
 * such a container, so stop the cluster before a downgrade.
 */
export interface RunRecord {
  readonly container: string;
  readonly containerID: string;
  /** 1 for the first run. */
  readonly attempt: number;
  readonly identity: ProcessIdentity;
  readonly startedAt: number;
  readonly spec: ContainerSpec;
}

/**
 * Writes the record completely or not at all. Only its owner can read the file, since environment variables may contain
 * secrets. It is not synced, because no process survives a power failure.
 */
export async function writeRecord(path: string, record: PodRecord | RunRecord): Promise<void> {
  await replaceFile(path, JSON.stringify(record), { durable: false });
}

export interface SavedPod {
  readonly folder: string;
  readonly pod: PodRecord;
  readonly runs: readonly RunRecord[];
}

/**
 * Reads the records of all pod folders. If a record is missing or broken, the folder was never completed, so it has no
 * processes.
 */
export function readSavedPods(podsFolder: string): { readonly saved: SavedPod[]; readonly broken: string[] } {
  const saved: SavedPod[] = [];
  const broken: string[] = [];
  for (const entry of tryReadDir(podsFolder)) {
    const folder = join(podsFolder, entry);
    const pod = tryReadJson<PodRecord>(join(folder, "pod.json"));
    const runs = tryReadDir(join(folder, "containers")).map((name) =>
      tryReadJson<RunRecord>(join(folder, "containers", name, "run.json")),
    );
    if (pod === undefined) broken.push(folder);
    else saved.push({ folder, pod, runs: runs.filter((run) => run !== undefined) });
  }
  return { saved, broken };
}
