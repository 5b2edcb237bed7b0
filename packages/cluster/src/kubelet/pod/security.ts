/** The user that runs a container's processes. Pure, except that it reads the permissions of folders. */
import { statSync } from "node:fs";
import { basename, dirname } from "node:path";
import type { Container, Pod } from "kubernetes-types/core/v1.js";
import { ContainerError } from "../errors.ts";
import type { Program } from "../images/types.ts";
import { mapPaths } from "../isolation/plain.ts";
import type { ContainerSpec, ProcessUser } from "../isolation/types.ts";

/**
 * The user that the security contexts ask for. Undefined if they don't ask for any.
 * @throws ContainerError CreateContainerConfigError if `runAsNonRoot` is set and the user is root
 */
export function wantedUser(pod: Pod, container: Container, program: Program): ProcessUser | undefined {
  const [podContext, containerContext] = [pod.spec?.securityContext ?? {}, container.securityContext ?? {}];
  const uid = containerContext.runAsUser ?? podContext.runAsUser;
  const gid = containerContext.runAsGroup ?? podContext.runAsGroup;
  if (containerContext.runAsNonRoot ?? podContext.runAsNonRoot) refuseRoot(pod, container, uid, program.user);
  const groups = [
    ...(podContext.supplementalGroups ?? []),
    ...(podContext.fsGroup === undefined ? [] : [podContext.fsGroup]),
  ];
  if (uid === undefined && gid === undefined && groups.length === 0) return undefined;
  // Include the primary group, as container runtimes do since CVE-2022-36109.
  return { uid: uid ?? 0, gid: gid ?? 0, groups: [...new Set([gid ?? 0, ...groups])] };
}

function refuseRoot(
  { metadata }: Pod,
  container: Container,
  uid: number | undefined,
  imageUser: number | undefined,
): void {
  const where = `(pod: "${metadata?.name}_${metadata?.namespace}(${metadata?.uid})", container: ${container.name})`;
  if (uid === 0) {
    const message = `container's runAsUser breaks non-root policy ${where}`;
    throw new ContainerError("CreateContainerConfigError", message);
  }
  if (uid === undefined && imageUser === 0) {
    const message = `container has runAsNonRoot and image will run as root ${where}`;
    throw new ContainerError("CreateContainerConfigError", message);
  }
}

/**
 * The container's spec for running as that user. Undefined if the user can't access the program, for example in a
 * checkout below /root; running it as root is better than not at all. Other users can't access the cluster's own
 * folder, so the parts that the container needs are mounted elsewhere.
 */
export function asUser(spec: ContainerSpec, user: ProcessUser, clusterDir: string): ContainerSpec | undefined {
  const isInClusterDir = (path: string): boolean => path.startsWith(`${clusterDir}/`);
  const clusterPaths = [...spec.hostDirs, ...spec.mounts.map(({ mountPath }) => mountPath)].filter(isInClusterDir);
  if (!spec.hostDirs.every((path) => isInClusterDir(path) || isOpenToAll(path))) return undefined;
  // A folder inside another one stays there, so that relative paths between them hold.
  const relocate = (path: string): string =>
    `${clusterPaths.includes(dirname(path)) ? relocate(dirname(path)) : "/run/coracle"}/${basename(path)}`;
  const relocatedMounts = clusterPaths.map((path) => ({
    hostPath: path,
    mountPath: relocate(path),
    isReadOnly: spec.mounts.find(({ mountPath }) => mountPath === path)?.isReadOnly ?? true,
    isFile: false,
  }));
  // `mapPaths` replaces `mountPath` by `hostPath`. Here it must go the other way, so swap the two.
  const pathMappings = relocatedMounts.map((mount) => ({
    ...mount,
    mountPath: mount.hostPath,
    hostPath: mount.mountPath,
  }));
  const mappedEnv = Object.entries(spec.env).map(([name, value]) => [name, mapPaths(value, pathMappings)] as const);
  return {
    ...spec,
    user,
    env: {
      ...Object.fromEntries(mappedEnv),
      ...(user.uid !== 0 && spec.env.HOME === process.env.HOME && { HOME: "/" }),
    },
    hostDirs: spec.hostDirs.filter((path) => !isInClusterDir(path)),
    mounts: [...spec.mounts.filter(({ mountPath }) => !isInClusterDir(mountPath)), ...relocatedMounts],
  };
}

function isOpenToAll(path: string): boolean {
  const mode = statSync(path, { throwIfNoEntry: false })?.mode ?? 0;
  return (mode & 0o001) !== 0 && (path === "/" || isOpenToAll(dirname(path)));
}
