/** How a container's program runs on the host: namespaces.ts or plain.ts. Neither is a security boundary. */
import type { IsolationLevel } from "../options.ts";

/** A file or folder of the host that the container sees at `mountPath`. */
export interface Mount {
  readonly hostPath: string;
  readonly mountPath: string;
  readonly isReadOnly: boolean;
  readonly isFile: boolean;
}

export interface ProcessUser {
  readonly uid: number;
  readonly gid: number;
  /** The supplementary groups, including the primary group. */
  readonly groups: readonly number[];
}

/**
 * Everything that is needed to start a container's process. It is stored on disk, so that a later run of the cluster
 * can also start processes in the container.
 */
export interface ContainerSpec {
  readonly hostname: string;
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The absolute path inside the container. */
  readonly workingDir: string;
  /** Sorted so that a mount comes after the one that contains it. */
  readonly mounts: readonly Mount[];
  /** Host folders that keep their path in the container. Mounted read-only if the private root would hide them. */
  readonly hostDirs: readonly string[];
  readonly isRootReadOnly: boolean;
  readonly hasTty: boolean;
  /** Whether it runs in its pod's network namespace. */
  readonly hasOwnNetwork?: true;
  /** If absent, the container runs as its default user. See `Isolation.users`. */
  readonly user?: ProcessUser;
}

/** A process to start on the host. */
export interface Launch {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
}

export interface Isolation {
  readonly level: IsolationLevel;
  /**
   * What `ContainerSpec.user` does. `switched`: the processes run as that user of the machine. `mapped`: they run as
   * the cluster's user, but a user namespace shows them the requested user and group instead, also as the owner of
   * files.
   */
  readonly users: "switched" | "mapped" | "ignored";
  /**
   * The process to start as the container's main process. It follows the shim's protocol (shim.ts) on descriptors 3 and
   * 4. `folder` belongs to the container; the launch can put files there.
   */
  launch(spec: ContainerSpec, folder: string): Promise<Launch>;
  /**
   * The process to start in order to run another command in a running container. `pid` is the main process that was
   * started for the container.
   */
  enter(spec: ContainerSpec, pid: number, command: readonly string[]): Promise<Launch>;
  /** Where a container's path is on the host, for files that the kubelet itself reads. Undefined if unknown. */
  hostPath(spec: ContainerSpec, path: string): string | undefined;
}
