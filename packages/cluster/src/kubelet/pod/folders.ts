/** The paths of a pod's files. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { Pod } from "kubernetes-types/core/v1.js";

/**
 * Removes a pod's folder. Retries because a process that was just killed may still finish writing to it. Anything that
 * remains is removed at the next start of the kubelet, which deletes the folders of pods that no longer exist.
 */
export const removeFolder = (path: string): Promise<void> =>
  rm(path, { recursive: true, force: true, maxRetries: 5, retryDelay: 20 }).catch(() => undefined);

/** Makes a text safe for use in a path. Valid names and uids don't change. */
const pathSafe = (text: string | undefined): string => (text ?? "").replace(/[^\w.-]/g, "-").replace(/^\.+/, "-");

export class PodFolder {
  readonly path: string;

  constructor(podsFolder: string, { metadata }: Pod) {
    this.path = join(podsFolder, [metadata?.namespace, metadata?.name, metadata?.uid].map(pathSafe).join("_"));
  }

  get record(): string {
    return join(this.path, "pod.json");
  }

  get volumes(): string {
    return join(this.path, "volumes");
  }

  /** Files that replace those in /etc. */
  etc(name: string): string {
    return join(this.path, "etc", name);
  }

  container(name: string): ContainerFolder {
    return new ContainerFolder(join(this.path, "containers", pathSafe(name)));
  }
}

export class ContainerFolder {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  get record(): string {
    return join(this.path, "run.json");
  }

  /** `attempt` starts at 1. */
  log(attempt: number): string {
    return join(this.path, `${attempt - 1}.log`);
  }

  exitRecord(attempt: number): string {
    return join(this.path, `${attempt - 1}.exit`);
  }

  /** The host location of a writable folder of the image, such as redis's /data. */
  imageFolder(mountPath: string): string {
    return join(this.path, "own", mountPath);
  }

  /** The host location of a parent folder of mount paths, which holds links to the volumes (isolation/parents.ts). */
  mountParent(path: string): string {
    return join(this.path, "parents", path);
  }

  get terminationMessage(): string {
    return join(this.path, "termination-log");
  }
}
