/** Collects everything that is needed to start a container. */
import { mkdir, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Container, Pod } from "kubernetes-types/core/v1.js";
import { TOKEN_MOUNT_PATH } from "../../machinery/kinds/pod/service-account.ts";
import { readEnvFiles } from "../env/env-file.ts";
import { containerEnvironment } from "../env/environment.ts";
import { ContainerError } from "../errors.ts";
import { expand } from "../expand.ts";
import { environmentSources, type KubeletHost } from "../host.ts";
import { commandLine, resolveImage } from "../images/resolve.ts";
import type { Program } from "../images/types.ts";
import { CONTAINER_MARK } from "../isolation/container-mark.ts";
import { linkParents } from "../isolation/parents.ts";
import type { ContainerSpec, Mount } from "../isolation/types.ts";
import { containerMounts } from "../volumes/mounts.ts";
import type { MountedVolume } from "../volumes/types.ts";
import { hostnameOf } from "./etc-files.ts";
import type { ContainerFolder, PodFolder } from "./folders.ts";
import { heapOption, memoryLimitOf } from "./memory-limit.ts";
import { asUser, wantedUser } from "./security.ts";

export interface SpecContext {
  readonly host: KubeletHost;
  readonly pod: Pod;
  readonly podIP: string;
  readonly volumes: readonly MountedVolume[];
  readonly podFolder: PodFolder;
  readonly folder: ContainerFolder;
  readonly containerID: string;
  readonly hasOwnNetwork: boolean;
}

/** The folder of Node.js, not only its `bin`: some distributions, such as conda-forge, put libraries beside it. */
const nodeFolder = (program: string): string => dirname(program).replace(/(?<=.)\/bin$/, "");

/**
 * Folders that every container needs. The module that Node.js preloads (`network/preload`) is a file of this package
 * that may import others, and Node programs run with the same Node as the cluster.
 */
const runtimeFolders = [fileURLToPath(new URL("../../../../..", import.meta.url)), nodeFolder(process.execPath)];

const homeOf = (): string => process.env.HOME ?? "/";

/** Throws ContainerError with the reason ErrImagePull or CreateContainerConfigError. */
export async function containerSpec(container: Container, context: SpecContext): Promise<ContainerSpec> {
  const { host, pod, podIP, volumes } = context;
  const { program: wanted, standIn } = resolveFor(container, host);
  await host.options.images.pull?.(standIn?.program ?? wanted);
  if (standIn) {
    const { namespace = "", name = "", uid = "" } = pod.metadata ?? {};
    const about = { apiVersion: "v1", kind: "Pod", namespace, name, uid };
    host.options.recordEvent(about, "Normal", "StandIn", standIn.message, "kubelet");
  }
  const { program, path } = resolveFor(container, host);
  const addresses = { podIP, hostIP: host.hostIP(pod) };
  const files = await readEnvFiles(container, volumes);
  const sources = environmentSources(host.options, pod.metadata?.namespace ?? "", files);
  const declared = containerEnvironment(pod, container, addresses, sources);
  const env: Record<string, string> = {
    PATH: path,
    HOME: homeOf(),
    HOSTNAME: hostnameOf(pod),
    ...(container.tty && { TERM: "xterm" }),
    ...program.env,
    ...declared,
    ...(context.hasOwnNetwork && { CORACLE_OWN_NETWORK: "1" }),
    [CONTAINER_MARK]: context.containerID,
  };
  Object.assign(env, withPreload(env, host.options.preload?.environment(podIP, pod) ?? {}));
  const heap = heapOption(memoryLimitOf(pod, container.name), env.NODE_OPTIONS ?? "");
  if (heap) env.NODE_OPTIONS = [env.NODE_OPTIONS, heap].filter(Boolean).join(" ");
  const mounts = await withImageFolders(await containerMounts(container, volumes, env), program, context);
  Object.assign(env, await kubeconfigVariables(mounts, env, context));
  const parents =
    host.isolation.level === "plain" ? await linkParents(mounts, (top) => context.folder.mountParent(top)) : [];
  const spec: ContainerSpec = {
    hostname: hostnameOf(pod),
    command: commandLine(container, program).map((word) => expand(word, env)),
    env,
    workingDir: container.workingDir || program.workingDir || "/",
    mounts: [...parents, ...mounts, ...(await kubeletFileMounts(container, mounts, context)), ...liveDirMount(host)],
    hostDirs: await existingFolders([...(program.hostDirs ?? []), ...runtimeFolders]),
    isRootReadOnly: container.securityContext?.readOnlyRootFilesystem ?? false,
    hasTty: container.tty ?? false,
    ...(context.hasOwnNetwork && { hasOwnNetwork: true }),
  };
  const user = wantedUser(pod, container, program);
  // The isolation either can't change users, maps them in a user namespace, or switches them as root.
  const { users } = host.isolation;
  if (user === undefined || users === "ignored") return spec;
  if (users === "mapped") return { ...spec, user };
  return asUser(spec, user, host.options.dir) ?? spec;
}

function resolveFor({ image = "", imagePullPolicy }: Container, host: KubeletHost) {
  try {
    return resolveImage(image, host.images);
  } catch (error) {
    if (imagePullPolicy !== "Never" || !(error instanceof ContainerError)) throw error;
    throw new ContainerError(
      "ErrImageNeverPull",
      `Container image "${image}" is not present with pull policy of Never`,
      { cause: error },
    );
  }
}

/** Joins the NODE_OPTIONS of the preload and the container. For other variables, the container's value wins. */
function withPreload(
  env: Readonly<Record<string, string>>,
  preload: Readonly<Record<string, string>>,
): Record<string, string> {
  const { NODE_OPTIONS: preloadOptions = "", ...rest } = preload;
  const options = [preloadOptions, env.NODE_OPTIONS ?? ""].filter(Boolean).join(" ");
  return { ...rest, ...env, ...(options && { NODE_OPTIONS: options }) };
}

/** Files such as /etc/hosts, except where the container mounts something itself. */
async function kubeletFileMounts(
  container: Container,
  mounts: readonly Mount[],
  context: SpecContext,
): Promise<Mount[]> {
  const { podFolder, folder, host } = context;
  await writeFile(folder.terminationMessage, "");
  const messagePath = container.terminationMessagePath || "/dev/termination-log";
  const paths: Record<string, string> = { [messagePath]: folder.terminationMessage };
  if (host.isolation.level === "namespaces") {
    for (const name of ["hosts", "resolv.conf", "hostname"]) paths[`/etc/${name}`] = podFolder.etc(name);
  }
  return Object.entries(paths)
    .filter(([mountPath]) => mounts.every((each) => each.mountPath !== mountPath))
    .map(([mountPath, hostPath]) => ({ hostPath, mountPath, isReadOnly: false, isFile: true }));
}

/** Adds the image's own folders, which start empty. They are omitted where the container mounts something itself. */
async function withImageFolders(mounts: readonly Mount[], program: Program, { folder }: SpecContext): Promise<Mount[]> {
  const unmounted = (program.ownDirs ?? []).filter((path) => mounts.every(({ mountPath }) => mountPath !== path));
  const imageMounts = unmounted.map((path) => ({
    hostPath: folder.imageFolder(path),
    mountPath: path,
    isReadOnly: false,
    isFile: false,
  }));
  for (const { hostPath } of imageMounts) {
    await rm(hostPath, { recursive: true, force: true });
    await mkdir(hostPath, { recursive: true });
  }
  return [...imageMounts, ...mounts].sort((a, b) => a.mountPath.localeCompare(b.mountPath));
}

/**
 * The folder with the files of network policies and faults. It must be a mount: an overlay does not always show later
 * changes of the folder below it.
 */
function liveDirMount({ options }: KubeletHost): Mount[] {
  const mount = (dir: string | undefined, isReadOnly: boolean): Mount[] =>
    dir === undefined ? [] : [{ hostPath: dir, mountPath: dir, isReadOnly, isFile: false }];
  return [...mount(options.preload?.liveDir, true), ...mount(options.preload?.journalDir, false)];
}

/**
 * Without a private root, the service account's token is not at its usual path. So a kubeconfig says where it is.
 * Programs that read a kubeconfig, as kubectl does, then work without knowing about this cluster.
 */
async function kubeconfigVariables(
  mounts: readonly Mount[],
  env: Readonly<Record<string, string>>,
  { host, pod, folder }: SpecContext,
): Promise<Record<string, string>> {
  const hostPath = mounts.find(({ mountPath }) => mountPath === TOKEN_MOUNT_PATH)?.hostPath;
  if (host.isolation.level === "namespaces" || hostPath === undefined || env.KUBECONFIG !== undefined) return {};
  const { host: address, port } = host.options.apiServer;
  const kubeconfig = {
    apiVersion: "v1",
    kind: "Config",
    clusters: [
      {
        name: "cluster",
        cluster: { server: `https://${address}:${port}`, "certificate-authority": join(hostPath, "ca.crt") },
      },
    ],
    users: [{ name: "pod", user: { tokenFile: join(hostPath, "token") } }],
    contexts: [{ name: "pod", context: { cluster: "cluster", user: "pod", namespace: pod.metadata?.namespace } }],
    "current-context": "pod",
  };
  const path = join(folder.path, "kubeconfig");
  await writeFile(path, JSON.stringify(kubeconfig, null, 2), { mode: 0o600 });
  return { KUBECONFIG: path };
}

async function existingFolders(paths: readonly string[]): Promise<string[]> {
  const found: string[] = [];
  for (const path of new Set(paths)) {
    const isFolder = await stat(path).then(
      (each) => each.isDirectory(),
      () => false,
    );
    if (isFolder) found.push(path);
  }
  return found;
}
