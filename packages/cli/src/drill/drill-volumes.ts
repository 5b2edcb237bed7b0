/**
 * Keeps a copy of a service's volumes during the default drill. A bug that the drill brings out can destroy the data at
 * every member, such as an empty leader that the others follow.
 */
import { constants, cp, lstat, mkdir, mkdtemp, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { type DrillContext, DrillError, injectFault } from "@coracle/drill";
import { nameOf, resource, resources } from "@coracle/kube";
import type { PersistentVolume, Pod, Volume } from "kubernetes-types/core/v1.js";
import type { ClusterRef } from "../hints.ts";

const persistentVolumes = resource<PersistentVolume>("v1", "persistentvolumes", { namespaced: false });
/**
 * @limit drills: the total size of the volumes that the default drill copies before it starts | the drill makes no
 * copy, and skips the faults that delete or damage disks
 */
const MAX_BYTES = 2 ** 30;
const MAX_PAUSE_MS = 60_000;

/** What can't be read shows no write. */
export async function hasNewerFile(path: string, sinceMs: number): Promise<boolean> {
  const stats = await lstat(path).catch(() => undefined);
  if (!stats?.isDirectory()) return stats?.isFile() === true && stats.mtimeMs >= sinceMs;
  for (const name of await readdir(path).catch(() => []))
    if (await hasNewerFile(join(path, name), sinceMs)) return true;
  return false;
}

export class VolumeCopy {
  readonly #cluster: ClusterRef;
  #sizeBytes = 0;
  /** Has a folder POD/VOLUME for each volume. Undefined while there is no copy. */
  dir: string | undefined;

  constructor(cluster: ClusterRef) {
    this.#cluster = cluster;
  }

  /** Rejects with `impossible` if there is no complete copy. */
  async take(context: DrillContext, pods: readonly Pod[]): Promise<void> {
    const refusal = (why: string) => new DrillError("impossible", `the volumes could not be copied first (${why})`);
    if (this.#cluster.context !== undefined) throw refusal("with --context, they may be on another machine");
    try {
      for (const pod of pods) await this.#copyPod(context, pod);
    } catch (error) {
      await this.discard();
      throw refusal((error as Error).message);
    }
  }

  /** Whether a file of the pod's volumes has changed since that time of day. Undefined if they are not on this machine. */
  async hasChangedSince(context: DrillContext, pod: Pod, sinceMs: number): Promise<boolean | undefined> {
    if (this.#cluster.context !== undefined) return undefined;
    for (const volume of pod.spec?.volumes ?? []) {
      const folder = await this.#folderOf(context, pod, volume);
      if (folder && (await hasNewerFile(folder, sinceMs))) return true;
    }
    return false;
  }

  async discard(): Promise<void> {
    if (this.dir) await rm(this.dir, { recursive: true, force: true });
    this.dir = undefined;
  }

  /** The pod is frozen meanwhile, so the copy is what a crash would have left. */
  async #copyPod(context: DrillContext, pod: Pod): Promise<void> {
    const spec = { kind: "pause", namespace: context.namespace, pods: [nameOf(pod)] };
    const options = { recursive: true, verbatimSymlinks: true, mode: constants.COPYFILE_FICLONE, filter: this.#admit };
    const thaw = await injectFault(context, "copy", spec, MAX_PAUSE_MS);
    try {
      for (const volume of pod.spec?.volumes ?? []) {
        const folder = await this.#folderOf(context, pod, volume);
        if (folder) await cp(folder, join(await this.#makeDir(context), nameOf(pod), volume.name), options);
      }
    } finally {
      await thaw();
    }
  }

  async #makeDir({ statefulSet }: DrillContext): Promise<string> {
    const parent = join(this.#cluster.home.dir, "drills");
    await mkdir(parent, { recursive: true, mode: 0o700 });
    this.dir ??= await mkdtemp(join(parent, `${statefulSet}-volumes-`));
    return this.dir;
  }

  /** Undefined for a volume that the pod can't have written. */
  async #folderOf({ kube, namespace }: DrillContext, pod: Pod, volume: Volume): Promise<string | undefined> {
    const mounts = pod.spec?.containers.flatMap(({ volumeMounts = [] }) => volumeMounts) ?? [];
    if (!mounts.some(({ name, readOnly }) => name === volume.name && !readOnly)) return undefined;
    const podDir = join(this.#cluster.home.clusterDir, "pods", `${namespace}_${nameOf(pod)}_${pod.metadata?.uid}`);
    if (volume.emptyDir) return join(podDir, "volumes", volume.name);
    const claimName = volume.ephemeral ? `${nameOf(pod)}-${volume.name}` : volume.persistentVolumeClaim?.claimName;
    if (claimName === undefined) return volume.hostPath?.path;
    const claim = await kube.get(resources.persistentVolumeClaims, claimName, { namespace });
    const { spec } = await kube.get(persistentVolumes, claim.spec?.volumeName ?? "");
    return spec?.hostPath?.path ?? spec?.local?.path;
  }

  /** Leaves out sockets and pipes. */
  readonly #admit = async (path: string): Promise<boolean> => {
    const stats = await lstat(path);
    this.#sizeBytes += stats.size;
    if (this.#sizeBytes > MAX_BYTES) throw new DrillError("impossible", "they hold more than 1 GiB");
    return stats.isFile() || stats.isDirectory() || stats.isSymbolicLink();
  };
}
