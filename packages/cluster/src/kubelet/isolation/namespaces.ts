/**
 * Isolation with Linux namespaces, using unshare(1) and nsenter(1). Containers get a mount and a UTS namespace. They
 * also get a PID namespace if /proc can be mounted again, and a user namespace if the cluster does not run as root. A
 * PID namespace makes sure that a container really ends: when its first process ends, the kernel ends all others, even
 * daemons that left the process group.
 */
import { readFile, writeFile } from "node:fs/promises";
import { programNameOf } from "../host-files.ts";
import { findProgram } from "../images/find-program.ts";
import { quote } from "../shell-quote.ts";
import { CONTAINER_MARK } from "./container-mark.ts";
import { type Entry, hostTree } from "./host-tree.ts";
import { planRoot, type RootPlan, SHIM_PATH, writeTemplate } from "./root.ts";
import { enterArgs, shellFor, shimArgs } from "./shim.ts";
import type { ContainerSpec, Isolation, ProcessUser } from "./types.ts";

export interface NamespaceOptions {
  /** An existing folder of the host, on which each container mounts its tmpfs within its own mount namespace. */
  readonly stagingDir: string;
  readonly inUserNamespace: boolean;
  readonly hasPidNamespace: boolean;
  /** Whether the user namespace can show other users than root. That takes util-linux 2.36. */
  readonly mapsUsers?: boolean;
}

export function namespaceIsolation(options: NamespaceOptions): Isolation {
  let entries: readonly Entry[] | undefined;
  const template = `${options.stagingDir}.template`;
  const prepareTemplate = (): readonly Entry[] => {
    const found = hostTree();
    writeTemplate(template, found);
    return found;
  };
  return {
    level: "namespaces",
    users: usersOf(options),
    async launch(spec, folder) {
      entries ??= prepareTemplate();
      const plan = planRoot(spec, { ...options, entries });
      await writeFile(`${folder}/fstab`, plan.fstab);
      const paths = { stagingDir: options.stagingDir, template, fstab: `${folder}/fstab` };
      const script = setupScript(spec, plan, paths, switchUserArgs(spec.user, options));
      const args = [...unshareFlags(options, spec.user), "--", ...shellFor(spec.env), "-c", script];
      return { file: hostTool("unshare"), args, env: spec.env, cwd: "/" };
    },
    async enter(spec, pid, command) {
      // script(1), which holds a container's terminal, stays outside the container's namespaces.
      const unsharePid = spec.hasTty && programNameOf(pid) === "script" ? await childOf(pid) : pid;
      const targetPid = options.hasPidNamespace ? await childOf(unsharePid) : unsharePid;
      const flags = [`--target=${targetPid}`, ...nsenterFlags(options)];
      const args = [
        ...flags,
        "--",
        ...switchUserArgs(spec.user, options),
        ...shellFor(spec.env),
        ...enterArgs(command),
      ];
      const { [CONTAINER_MARK]: _, ...unmarked } = spec.env;
      // This variable identifies processes to kill when the container ends. A PID namespace does that by itself.
      const env = options.hasPidNamespace ? unmarked : spec.env;
      return { file: hostTool("nsenter"), args, env, cwd: "/" };
    },
    hostPath: () => undefined,
  };
}

/** Don't use the container's PATH to find these tools: busybox also has an unshare, which lacks some options. */
export const hostTool = (name: string): string => findProgram(name, HOST_PATH) ?? name;
const HOST_PATH = "/usr/bin:/bin:/usr/sbin:/sbin";

function usersOf({ inUserNamespace, mapsUsers }: NamespaceOptions): Isolation["users"] {
  if (findProgram("setpriv", HOST_PATH) === undefined) return "ignored";
  if (!inUserNamespace) return "switched";
  return mapsUsers ? "mapped" : "ignored";
}

/**
 * The setpriv(1) prefix that runs a command as another user in the private root. Like other container runtimes, lets
 * that user open ports below 1024. In a user namespace the user is already mapped, and host ports can't be granted;
 * there, it only drops the capabilities that were needed to build the root.
 */
function switchUserArgs(user: ProcessUser | undefined, { inUserNamespace }: NamespaceOptions): readonly string[] {
  if (user === undefined) return [];
  if (inUserNamespace) return [hostTool("setpriv"), "--inh-caps=-all", "--ambient-caps=-all"];
  const lowPortFlags = user.uid === 0 ? [] : ["--inh-caps=+net_bind_service", "--ambient-caps=+net_bind_service"];
  return [
    hostTool("setpriv"),
    `--reuid=${user.uid}`,
    `--regid=${user.gid}`,
    `--groups=${user.groups.join(",")}`,
    ...lowPortFlags,
  ];
}

const nsenterFlags = ({ inUserNamespace, hasPidNamespace }: NamespaceOptions): readonly string[] => [
  ...(inUserNamespace ? ["--user", "--preserve-credentials"] : []),
  "--mount",
  "--uts",
  ...(hasPidNamespace ? ["--pid"] : []),
  "--root",
  "--wd",
];

/** The user is mapped before the root is built, because the kernel makes no second user namespace after chroot(2). */
const userMappingFlags = (user: ProcessUser | undefined): readonly string[] =>
  user ? [`--map-user=${user.uid}`, `--map-group=${user.gid}`, "--keep-caps"] : ["--map-root-user"];

const unshareFlags = (
  { inUserNamespace, hasPidNamespace }: NamespaceOptions,
  user?: ProcessUser,
): readonly string[] => [
  ...(inUserNamespace ? ["--user", ...userMappingFlags(user)] : []),
  "--mount",
  "--uts",
  "--propagation=private",
  ...(hasPidNamespace ? ["--pid", "--fork", "--kill-child"] : []),
];

interface SetupPaths {
  readonly stagingDir: string;
  readonly template: string;
  readonly fstab: string;
}

/**
 * Builds the private root, then execs the shim (shim.ts) inside it. Errors are written to descriptor 3, which the
 * shim's handshake uses.
 */
function setupScript(
  spec: ContainerSpec,
  plan: RootPlan,
  { stagingDir, template, fstab }: SetupPaths,
  switchUser: readonly string[],
): string {
  const root = quote(`${stagingDir}/root`);
  const shim = shimArgs(spec.workingDir, spec.hasTty, spec.command).map(quote).join(" ");
  return [
    "exec 5>&2 2>&3",
    "set -e",
    "umask 022",
    "PATH=/usr/sbin:/usr/bin:/sbin:/bin:$PATH",
    `echo ${quote(spec.hostname)} 2>/dev/null >/proc/sys/kernel/hostname || hostname ${quote(spec.hostname)}`,
    `mount -t tmpfs -o mode=755 tmpfs ${quote(stagingDir)}`,
    `cp -a ${quote(template)}/. ${quote(stagingDir)}`,
    ...(plan.folders.length > 0 ? [`mkdir -p ${plan.folders.map(quote).join(" ")}`] : []),
    ...plan.files.map((path) => `: > ${quote(path)}`),
    `mount -a -T ${quote(fstab)}`,
    ...(spec.isRootReadOnly ? [`mount -o remount,ro,bind ${root}`] : []),
    "chroot=$(command -v chroot)",
    "exec 2>&5 5>&-",
    `PATH=${quote(spec.env.PATH ?? "")}`,
    `exec "$chroot" ${root} ${[...switchUser, ...shellFor(spec.env)].map(quote).join(" ")} ${SHIM_PATH} ${shim}`,
  ].join("\n");
}

/** The host's pid of the only child. That of unshare(1) is the first process of the new PID namespace. */
async function childOf(pid: number): Promise<number> {
  const children = await readFile(`/proc/${pid}/task/${pid}/children`, "latin1").catch(() => "");
  return Number(children.trim().split(" ")[0] || pid);
}
