/**
 * Decides which parts of the host's file system a container's private root file system shows, and how. Pure, except
 * that it reads the file system.
 */
import { lstatSync, readFileSync, readlinkSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { tryReadDir } from "../host-files.ts";

export type Entry =
  /** Writable: an overlay with the host's folder below and the container's changes above. */
  | { readonly type: "overlay"; readonly path: string }
  /** The host's own folder, unchanged. */
  | { readonly type: "bind"; readonly path: string }
  | { readonly type: "folder"; readonly path: string }
  | { readonly type: "link"; readonly path: string; readonly target: string };

/** Folders that each container gets empty and private, or does not need. */
const hidden = new Set([
  "/proc",
  "/sys",
  "/dev",
  "/tmp",
  "/run",
  "/var",
  "/boot",
  "/lost+found",
  "/snap",
  "/media",
  "/mnt",
]);

const overlayable = new Set(["ext4", "ext3", "ext2", "xfs", "btrfs", "tmpfs", "overlay", "zfs", "f2fs"]);

const MAX_DEPTH = 4;
const MAX_ENTRIES = 64;

interface MountPoint {
  readonly path: string;
  readonly type: string;
}

/** The host's mount points, read from /proc/self/mountinfo. */
function mountPoints(): MountPoint[] {
  const lines = readFileSync("/proc/self/mountinfo", "utf8").trimEnd().split("\n");
  return lines.map((line) => {
    const [mountFields = "", fileSystemFields = ""] = line.split(" - ");
    const path = (mountFields.split(" ")[4] ?? "").replace(/\\(\d{3})/g, (_, octal) =>
      String.fromCharCode(Number.parseInt(octal, 8)),
    );
    return { path, type: fileSystemFields.split(" ")[0] ?? "" };
  });
}

/**
 * The entries of the private root. In a user namespace, an overlay can't cover a folder that contains mounts. Such a
 * folder is created new, and its children are handled one by one. Below `MAX_DEPTH`, it is bind-mounted unchanged.
 */
export function hostTree(mounts: readonly MountPoint[] = mountPoints()): Entry[] {
  const paths = mounts.map(({ path }) => path);
  const typeAt = (path: string) => typeOf(path, mounts);
  const walk = (path: string, depth: number): Entry[] => {
    const stat = lstatSync(path, { throwIfNoEntry: false });
    if (stat?.isSymbolicLink()) return [{ type: "link", path, target: readlinkSync(path) }];
    if (!stat?.isDirectory()) return [];
    if (!paths.some((each) => each.startsWith(`${path}/`))) return [leaf(path, typeAt(path))];
    const children = tryReadDir(path);
    if (depth >= MAX_DEPTH || children.length > MAX_ENTRIES) return [{ type: "bind", path }];
    return [{ type: "folder", path }, ...children.flatMap((name) => walk(join(path, name), depth + 1))];
  };
  return tryReadDir("/")
    .map((name) => `/${name}`)
    .filter((path) => !hidden.has(path))
    .flatMap((path) => walk(path, 1));
}

const leaf = (path: string, type: string): Entry => ({ type: overlayable.has(type) ? "overlay" : "bind", path });

function typeOf(path: string, mounts: readonly MountPoint[]): string {
  const enclosingMounts = mounts.filter(
    (each) => each.path === "/" || path === each.path || path.startsWith(`${each.path}/`),
  );
  return enclosingMounts.reduce((best, each) => (each.path.length >= best.path.length ? each : best), {
    path: "",
    type: "",
  }).type;
}

/** Whether containers don't see the host's file at `path`. */
export const isHidden = (path: string): boolean => hidden.has(`/${path.split("/")[1] ?? ""}`);

/**
 * The real location of a container's path. Follows the host's links that also exist in the private root, such as
 * `/var/run` to `/run`.
 */
export function resolveInRoot(path: string): string {
  if (path === "/var/run" || path.startsWith("/var/run/")) return path.replace("/var/run", "/run");
  return isHidden(path) ? path : resolveExisting(path);
}

function resolveExisting(path: string): string {
  if (path === "/") return path;
  const parent = resolveExisting(dirname(path));
  const joined = join(parent, path.slice(path.lastIndexOf("/") + 1));
  try {
    return realpathSync(joined);
  } catch {
    return joined;
  }
}
