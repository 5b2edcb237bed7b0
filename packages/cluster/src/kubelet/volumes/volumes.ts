/** Creates a pod's volumes on the host, and updates those whose content comes from the API. */
import { chmod, mkdir, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { messageOf } from "@coracle/base";
import type { HostPathVolumeSource, Pod, Volume } from "kubernetes-types/core/v1.js";
import { controllerOf } from "../../controllers/harness/owners.ts";
import { ContainerError } from "../errors.ts";
import { writeAtomically } from "./atomic-writer.ts";
import { applyFsGroup } from "./ownership.ts";
import { safeRelativePath } from "./paths.ts";
import { project } from "./projections.ts";
import type { MountedVolume, VolumeContext } from "./types.ts";

export interface PodVolumes {
  readonly volumes: readonly MountedVolume[];
  /** When tokens must be renewed. Infinity if the pod has none. */
  readonly refreshAt: number;
}

/**
 * Creates or updates all volumes of the pod below `folder`. Throws FailedMount with the messages of Kubernetes. Never
 * changes the content of existing folders, so an emptyDir survives a restart of the cluster.
 */
export async function mountVolumes(folder: string, context: VolumeContext): Promise<PodVolumes> {
  const volumes: MountedVolume[] = [];
  let refreshAt = Number.POSITIVE_INFINITY;
  for (const volume of context.pod.spec?.volumes ?? []) {
    const made = await mountVolume(join(folder, safeRelativePath(volume.name, "volume name")), volume, context);
    volumes.push(made.volume);
    refreshAt = Math.min(refreshAt, made.refreshAt);
  }
  return { volumes, refreshAt };
}

/** The installed kubernetes-types lack this. */
interface ImageVolume {
  readonly reference?: string;
}

interface PreparedVolume {
  readonly volume: MountedVolume;
  readonly refreshAt: number;
}

async function mountVolume(path: string, volume: Volume, context: VolumeContext): Promise<PreparedVolume> {
  try {
    return await makeVolume(path, volume, context);
  } catch (error) {
    const message = `MountVolume.SetUp failed for volume "${volume.name}" : ${messageOf(error)}`;
    throw new ContainerError("FailedMount", message, { cause: error });
  }
}

async function makeVolume(path: string, volume: Volume, context: VolumeContext): Promise<PreparedVolume> {
  const { name, hostPath, emptyDir, image } = volume as Volume & { readonly image?: ImageVolume };
  const claim = claimOf(context.pod, volume);
  const projection = await project(volume, context);
  const fsGroup = context.pod.spec?.securityContext?.fsGroup;
  if (projection !== undefined) {
    await writeAtomically(path, projection.files, () => applyFsGroup(path, fsGroup, "always", "readable"));
    return { volume: { name, hostPath: path, isFile: false, isReadOnly: true }, refreshAt: projection.refreshAt };
  }
  const refreshAt = Number.POSITIVE_INFINITY;
  if (hostPath) {
    const isFile = await prepareHostPath(hostPath);
    return { volume: { name, hostPath: hostPath.path, isFile, isReadOnly: false }, refreshAt };
  }
  if (image) {
    const path = context.sources.imageFiles(image.reference ?? "");
    if (await isDirectory(path))
      return { volume: { name, hostPath: path, isFile: false, isReadOnly: true }, refreshAt };
    throw new ContainerError("FailedMount", `${path} is not a folder`);
  }
  if (claim) {
    const path = claimPath(context, claim.claimName, volume.ephemeral !== undefined);
    await makeWorldWritable(path);
    if (path.startsWith(`${context.sources.clusterDir}/`)) await applyFsGroup(path, fsGroup, "onMismatch");
    return { volume: { name, hostPath: path, isFile: false, isReadOnly: claim.readOnly ?? false }, refreshAt };
  }
  if (emptyDir === undefined && Object.keys(volume).length > 1) {
    const kind = Object.keys(volume).find((key) => key !== "name");
    throw new ContainerError("FailedMount", `volumes of kind ${kind} are not supported on this cluster`);
  }
  await makeWorldWritable(path);
  await applyFsGroup(path, fsGroup, "onMismatch");
  return { volume: { name, hostPath: path, isFile: false, isReadOnly: false }, refreshAt };
}

/**
 * Makes a new folder accessible to all users, since containers can run as any user. Others still can't access the
 * cluster's folder around it.
 */
async function makeWorldWritable(path: string): Promise<void> {
  const made = await mkdir(path, { recursive: true });
  if (made !== undefined) await chmod(path, 0o777);
}

/** An ephemeral volume has a claim of its own, which is named after the pod and the volume. */
const claimOf = ({ metadata }: Pod, { name, ephemeral, persistentVolumeClaim }: Volume) =>
  ephemeral ? { claimName: `${metadata?.name}-${name}`, readOnly: false } : persistentVolumeClaim;

function claimPath({ pod, sources }: VolumeContext, claimName: string, isEphemeral: boolean): string {
  const claim = sources.claim(pod.metadata?.namespace ?? "", claimName);
  if (claim === undefined) throw new ContainerError("FailedMount", `persistentvolumeclaim "${claimName}" not found`);
  if (isEphemeral && controllerOf(claim)?.uid !== pod.metadata?.uid)
    throw new ContainerError("FailedMount", `PVC ${claimName} was not created for this pod (pod is not owner)`);
  const volume = claim.spec?.volumeName ? sources.volume(claim.spec.volumeName) : undefined;
  if (volume === undefined) throw new ContainerError("FailedMount", `PVC ${claimName} is not bound`);
  const path = sources.pathOf(volume);
  if (!path)
    throw new ContainerError("FailedMount", `PersistentVolume ${volume.metadata?.name} is neither hostPath nor local`);
  return path;
}

type HostPathCheck = (path: string) => Promise<boolean>;

const isDirectory: HostPathCheck = async (path) => (await stat(path)).isDirectory();

/** For each type of hostPath volume, creates or checks the path. Resolves with false for a folder, else true. */
const hostPathTypes: Readonly<Record<string, HostPathCheck>> = {
  "": async (path) => {
    await mkdir(path, { recursive: true }).catch(() => undefined);
    return !(await isDirectory(path));
  },
  DirectoryOrCreate: async (path) => {
    await mkdir(path, { recursive: true });
    return false;
  },
  Directory: async (path) => {
    if (await isDirectory(path)) return false;
    throw new ContainerError("FailedMount", `hostPath type check failed: ${path} is not a directory`);
  },
  FileOrCreate: async (path) => {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, "", { flag: "a" });
    return true;
  },
  File: async (path) => {
    if ((await stat(path)).isFile()) return true;
    throw new ContainerError("FailedMount", `hostPath type check failed: ${path} is not a file`);
  },
};

const prepareHostPath = async ({ path, type = "" }: HostPathVolumeSource): Promise<boolean> =>
  (hostPathTypes[type] ?? (async (other) => !(await isDirectory(other))))(path);

/** The config maps and secrets that the pod's volumes use, in the form `ConfigMap/name` and `Secret/name`. */
export function volumeReferences(pod: Pod): ReadonlySet<string> {
  const found = new Set<string>();
  for (const { configMap, secret, projected } of pod.spec?.volumes ?? []) {
    if (configMap) found.add(`ConfigMap/${configMap.name}`);
    if (secret) found.add(`Secret/${secret.secretName}`);
    for (const source of projected?.sources ?? []) {
      if (source.configMap) found.add(`ConfigMap/${source.configMap.name}`);
      if (source.secret) found.add(`Secret/${source.secret.name}`);
    }
  }
  return found;
}
