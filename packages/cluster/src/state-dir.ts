/** The cluster's folder. A given folder is kept between runs; a temporary one is removed with the cluster. */

import { chmod, mkdir, mkdtemp, readFile, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { replaceFile } from "@coracle/base/files";
import { lockFolder } from "@coracle/wal";
import { ClusterError } from "./errors.ts";
import { claimNetwork, type NetworkClaim } from "./network/claim.ts";
import { removeFolder } from "./reaper/remove-folder.ts";

export interface StateDir {
  readonly path: string;
  /** Whether the objects are kept after the cluster has ended. */
  readonly isKept: boolean;
  /** Removes a temporary folder. A given folder is kept, and other clusters can use it again. */
  release(): Promise<void>;
}

/**
 * Opens the folder. Only one cluster at a time can use a given folder. Rejects with WalError `locked` if another one
 * uses it.
 */
export async function openStateDir(given: string | undefined): Promise<StateDir> {
  if (given === undefined) {
    const path = await mkdtemp(join(tmpdir(), "coracle-"));
    return { path, isKept: false, release: () => removeFolder(path) };
  }
  const path = resolve(given);
  await mkdir(path, { recursive: true, mode: 0o700 });
  await makePrivate(path);
  return { path, isKept: true, release: await lockFolder(path) };
}

const STICKY = 0o1000;

/**
 * Denies other users of this machine access to the folder. It contains secrets, keys, and volumes to which any user
 * could write. Pods that run as other users access their volumes through mounts, not through this folder. A folder that
 * is shared on purpose, such as /tmp, is not changed.
 */
async function makePrivate(path: string): Promise<void> {
  const { mode, uid } = await stat(path);
  const isOurs = uid === process.getuid?.();
  if (isOurs && (mode & 0o077) !== 0 && (mode & STICKY) === 0) await chmod(path, mode & 0o700);
}

/**
 * Claims the network of this cluster. An existing cluster needs the same network as before, since its stored objects
 * contain addresses. A new cluster gets a free one.
 * @throws ClusterError `network-taken`
 */
export async function claimClusterNetwork(
  dir: StateDir,
  wanted: number | undefined,
  isSingleAddress = false,
): Promise<NetworkClaim> {
  const file = join(dir.path, "network.json");
  const stored = await storedNetwork(file);
  const claim = await claimNetwork({ preferred: stored ?? wanted, isSingleAddress });
  if (stored !== undefined && claim.net !== stored) {
    await claim.release();
    throw new ClusterError(
      "network-taken",
      `The addresses 127.${stored}.0.0/16 of the cluster in ${dir.path} are used by another cluster. Nothing was changed. Stop that one first.`,
    );
  }
  if (stored === undefined) await replaceFile(file, JSON.stringify({ net: claim.net }));
  return claim;
}

async function storedNetwork(file: string): Promise<number | undefined> {
  const text = await readFile(file, "utf8").catch(() => undefined);
  if (text === undefined) return undefined;
  const net = netOf(text);
  if (net === undefined)
    throw new ClusterError("unreadable-state", `${file} is not readable. Move the folder away to begin anew.`);
  return net;
}

function netOf(text: string): number | undefined {
  try {
    const { net } = JSON.parse(text) as { net?: unknown };
    return typeof net === "number" && Number.isInteger(net) && net >= 1 && net <= 254 ? net : undefined;
  } catch {
    return undefined;
  }
}
