/**
 * Plans a container's private root: a tmpfs that shows the host's programs through overlays, so that the container's
 * changes stay private and disappear with it. /tmp, /run, /var and /dev are new, and volumes are mounted where
 * Kubernetes puts them. Each process that the setup starts takes a millisecond, more than the mounts themselves. So
 * everything that is the same for all containers is in a template folder, which is copied at once, and all mounts are
 * in one fstab for a single run of mount(8).
 */
import { chmodSync, existsSync, lstatSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { tryReadDir } from "../host-files.ts";
import { type Entry, isHidden, resolveInRoot } from "./host-tree.ts";
import { SHIM_SCRIPT } from "./shim.ts";
import type { ContainerSpec, Mount } from "./types.ts";

export interface RootPlan {
  readonly fstab: string;
  /** Folders to create in the staging folder, in addition to those of the template. */
  readonly folders: readonly string[];
  /** Empty files to create, on which files are mounted. */
  readonly files: readonly string[];
}

export interface RootOptions {
  /** The folder on which the tmpfs is mounted. */
  readonly stagingDir: string;
  readonly entries: readonly Entry[];
  /** If so, overlays must keep their metadata in `user.` attributes: the mounting user is not the host's root. */
  readonly inUserNamespace: boolean;
  readonly hasPidNamespace: boolean;
}

const devices = ["null", "zero", "full", "random", "urandom", "tty", "ptmx"].filter((name) =>
  existsSync(`/dev/${name}`),
);
const freshFolders = [
  "proc",
  "sys",
  "dev/pts",
  "dev/shm",
  "dev/mqueue",
  "run",
  "var/log",
  "var/cache",
  "var/lib",
  "mnt",
  "media",
];
const worldWritableFolders = ["tmp", "var/tmp"];
/**
 * Packages make folders in /run for sockets and locks, such as /run/postgresql, and so do their images. Containers get
 * them empty, and open to any user. Root's folders are left out: programs detect systemd and the like by them.
 */
const runFolders = (): string[] =>
  tryReadDir("/run")
    .map((name) => `run/${name}`)
    .filter((path) => {
      const stat = lstatSync(`/${path}`, { throwIfNoEntry: false });
      return stat?.isDirectory() && stat.uid !== 0;
    })
    .concat("run/lock", "run/postgresql");
const freshLinks = {
  "var/run": "/run",
  "dev/fd": "/proc/self/fd",
  "dev/stdin": "/proc/self/fd/0",
  "dev/stdout": "/proc/self/fd/1",
  "dev/stderr": "/proc/self/fd/2",
};

/** The shim's path inside the container. It is a file, so that the output of `ps` in the container stays readable. */
export const SHIM_PATH = "/dev/init";

/** Creates the template: the folder `root`, and the folders `upper` and `work` for the overlays. */
export function writeTemplate(folder: string, entries: readonly Entry[]): void {
  rmSync(folder, { recursive: true, force: true });
  const make = (path: string) => mkdirSync(join(folder, path), { recursive: true });
  const openFolders = [...worldWritableFolders, ...runFolders()];
  for (const path of [...freshFolders, ...openFolders]) make(`root/${path}`);
  for (const path of openFolders) chmodSync(join(folder, "root", path), 0o1777);
  for (const device of devices) writeFileSync(join(folder, "root/dev", device), "");
  writeFileSync(join(folder, "root", SHIM_PATH), SHIM_SCRIPT);
  for (const [path, target] of Object.entries(freshLinks)) symlinkSync(target, join(folder, "root", path));
  for (const entry of entries) {
    if (entry.type === "link") symlinkSync(entry.target, join(folder, "root", entry.path));
    else make(`root${entry.path}`);
    if (entry.type === "overlay") for (const side of ["upper", "work"]) make(`${side}${entry.path}`);
  }
}

export function planRoot(spec: ContainerSpec, options: RootOptions): RootPlan {
  const builder = new RootBuilder(options, spec.isRootReadOnly);
  builder.mountHostTree();
  builder.mountSystemFolders();
  for (const mount of allMounts(spec)) builder.mount(mount);
  return builder.plan();
}

/**
 * Sorts by depth, so that inner mounts come last. For example, a checkout below /tmp stays visible in a container that
 * mounts a volume at /tmp.
 */
function allMounts({ hostDirs, mounts }: ContainerSpec): Mount[] {
  const depth = ({ mountPath }: Mount): number => mountPath.split("/").filter(Boolean).length;
  const hostDirMounts = hostDirs
    .filter((path) => isHidden(path) || mounts.some(({ mountPath }) => isWithin(path, mountPath)))
    .map((path) => ({ hostPath: path, mountPath: path, isReadOnly: true, isFile: false }));
  return [...hostDirMounts, ...mounts].sort((a, b) => depth(a) - depth(b));
}

class RootBuilder {
  readonly #options: RootOptions;
  readonly #isReadOnly: boolean;
  readonly #fstabLines: string[] = [];
  readonly #folders = new Set<string>();
  readonly #files: string[] = [];
  /** The host folder behind each mount, by its path in the container. Empty for read-only mounts. */
  readonly #hostPathByMount = new Map<string, string>();

  constructor(options: RootOptions, isReadOnly: boolean) {
    this.#options = options;
    this.#isReadOnly = isReadOnly;
  }

  mountHostTree(): void {
    const { stagingDir, inUserNamespace, entries } = this.#options;
    this.#addFstabLine(`${stagingDir}/root`, "/", "none", "bind");
    const flags = `${inUserNamespace ? ",userxattr" : ""}${this.#isReadOnly ? ",ro" : ""}`;
    for (const { type, path } of entries) {
      if (type === "bind") this.#addFstabLine(path, path, "none", "rbind");
      if (type !== "overlay") continue;
      const [upper, work] = [escapeLayer(`${stagingDir}/upper${path}`), escapeLayer(`${stagingDir}/work${path}`)];
      this.#addFstabLine(
        "overlay",
        path,
        "overlay",
        `lowerdir=${escapeLayer(path)},upperdir=${upper},workdir=${work}${flags}`,
      );
    }
  }

  mountSystemFolders(): void {
    if (this.#options.hasPidNamespace) this.#addFstabLine("proc", "/proc", "proc", "defaults");
    else this.#addFstabLine("/proc", "/proc", "none", "rbind");
    this.#addFstabLine("/sys", "/sys", "none", "rbind");
    this.#addFstabLine("/dev/pts", "/dev/pts", "none", "rbind");
    this.#addFstabLine("tmpfs", "/dev/shm", "tmpfs", "mode=1777");
    for (const device of devices) this.#addFstabLine(`/dev/${device}`, `/dev/${device}`, "none", "bind");
  }

  mount({ hostPath, mountPath, isReadOnly, isFile }: Mount): void {
    const target = resolveInRoot(mountPath);
    this.#makeMountPoint(target, isFile);
    this.#addFstabLine(hostPath, target, "none", isReadOnly ? "bind,ro" : "bind");
    this.#hostPathByMount.set(target, isReadOnly ? "" : hostPath);
  }

  /**
   * Creates the file or folder on which something is mounted: in the volume that surrounds it, in an overlay's upper
   * layer, or in the tmpfs.
   */
  #makeMountPoint(target: string, isFile: boolean): void {
    const enclosingMount = [...this.#hostPathByMount.keys()].filter((path) => isWithin(target, path)).at(-1);
    if (enclosingMount !== undefined) {
      const enclosingHostPath = this.#hostPathByMount.get(enclosingMount);
      if (enclosingHostPath) makeOnHost(join(enclosingHostPath, target.slice(enclosingMount.length)), isFile);
      return;
    }
    const isOverlaid = this.#options.entries.some(({ type, path }) => type === "overlay" && isWithin(target, path));
    const path = `${this.#options.stagingDir}/${isOverlaid ? "upper" : "root"}${target}`;
    this.#folders.add(isFile ? dirname(path) : path);
    if (isFile) this.#files.push(path);
  }

  #addFstabLine(source: string, target: string, type: string, options: string): void {
    const path = `${this.#options.stagingDir}/root${target === "/" ? "" : target}`;
    this.#fstabLines.push(`${[source, path, type, options].map(escapeField).join(" ")} 0 0\n`);
  }

  plan(): RootPlan {
    return { fstab: this.#fstabLines.join(""), folders: [...this.#folders], files: this.#files };
  }
}

const isWithin = (path: string, folder: string): boolean => path === folder || path.startsWith(`${folder}/`);

function makeOnHost(path: string, isFile: boolean): void {
  if (existsSync(path)) return;
  mkdirSync(isFile ? dirname(path) : path, { recursive: true });
  if (isFile) writeFileSync(path, "");
}

/** fstab separates fields by white space. */
const escapeField = (field: string): string =>
  field.replace(/[\s\\]/g, (char) => `\\${char.charCodeAt(0).toString(8).padStart(3, "0")}`);

/** Overlay options are separated by commas and colons. */
const escapeLayer = (path: string): string => path.replace(/[\\:,]/g, "\\$&");
