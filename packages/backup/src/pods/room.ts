/** Checks that volumes have room for a restored chain beside the present one, before any of them is written. */
import { formatBytes, messageOf } from "@coracle/base";
import { ifFound, isPodReady, resources } from "@coracle/kube";
import { BackupError } from "../errors.ts";
import type { BackupContext, RestoreOptions } from "../module.ts";
import { readOutput } from "./output.ts";
import type { PodFolder } from "./set-aside.ts";

/** Nodes store no more blocks below this, or below an eighth of a small disk. */
const RESERVE_BYTES = 64 << 20;
/** For an estimate that is too high. `--force` won't do: it also accepts losses. */
const SKIP_VARIABLE = "CORACLE_SKIP_ROOM_CHECK";
const SKIP_ADVICE = `To try anyway, set ${SKIP_VARIABLE}=true`;

/** A script, so that it works with the images of all releases. The folder is missing on an empty disk. */
const SCRIPT = `
const fs = require("node:fs"), path = require("node:path");
const name = process.argv.at(-1);
let dir = path.resolve(path.isAbsolute(name) ? name : process.env[name]);
while (!fs.existsSync(dir)) dir = path.dirname(dir);
const { bavail, blocks, bsize } = fs.statfsSync(dir);
console.log(bavail * bsize + " " + blocks * bsize);`;

/**
 * Rejects with `full`, or with `unavailable` if a ready pod does not tell. Pods that don't run are what a restore is
 * for, so those are noted in `uncheckedRoom`, for `requireRoomOfStopped`.
 */
export async function requireRoom(
  context: BackupContext,
  folders: readonly PodFolder[],
  neededBytes: number,
  { uncheckedRoom }: Pick<RestoreOptions, "uncheckedRoom"> = {},
): Promise<void> {
  if (process.env[SKIP_VARIABLE] === "true") return;
  const rooms = new Map<string, number>();
  for (const folder of folders) {
    const { name } = folder.pod;
    try {
      rooms.set(name, await roomIn(context, folder));
    } catch (error) {
      if (await isReady(context, name)) throw error;
      uncheckedRoom?.set(name, neededBytes);
      context.log(
        `${name} is down, so its room for about ${formatBytes(neededBytes)} is checked once all have stopped`,
      );
    }
  }
  refuseShortfalls(rooms, neededBytes, " Nothing was changed.");
}

/** For a member that `requireRoom` could not ask. `withVolume` runs a temporary pod, and is called only for such a one. */
export async function requireRoomOfStopped(
  context: BackupContext,
  { uncheckedRoom }: Pick<RestoreOptions, "uncheckedRoom">,
  { pod, dir }: PodFolder,
  withVolume: (use: (name: string) => Promise<number>) => Promise<number>,
): Promise<void> {
  const neededBytes = uncheckedRoom?.get(pod.name);
  if (neededBytes === undefined) return;
  const roomBytes = await withVolume((name) => roomIn(context, { pod: { ...pod, name }, dir }));
  refuseShortfalls(new Map([[pod.name, roomBytes]]), neededBytes);
}

function refuseShortfalls(rooms: ReadonlyMap<string, number>, neededBytes: number, outcome = ""): void {
  const shortfalls = [...rooms]
    .filter(([, roomBytes]) => roomBytes < neededBytes)
    .map(([name, roomBytes]) => `${name} by ${formatBytes(neededBytes - roomBytes)}`);
  if (shortfalls.length === 0) return;
  throw new BackupError(
    "full",
    `The restored chain needs about ${formatBytes(neededBytes)} beside the present one.${outcome} Enlarge the volume of ${shortfalls.join(", ")}. ${SKIP_ADVICE}`,
  );
}

/** A container in a crash loop runs now and then, but is not ready. */
async function isReady({ kube, namespace }: BackupContext, name: string): Promise<boolean> {
  const pod = await kube.get(resources.pods, name, { namespace }).catch(ifFound);
  return pod !== undefined && isPodReady(pod) && !pod.metadata?.deletionTimestamp;
}

async function roomIn(context: BackupContext, { pod, dir }: PodFolder): Promise<number> {
  const unknown = (reason: string) =>
    new BackupError("unavailable", `The free space of ${pod.name} can't be checked: ${reason}\n${SKIP_ADVICE}`);
  const { code, stdout, stderr } = await readOutput(context, pod, ["node", "-e", SCRIPT, dir]).catch((error: unknown) =>
    Promise.reject(unknown(messageOf(error))),
  );
  const [, freeBytes, totalBytes] = /^(\d+) (\d+)$/m.exec(stdout) ?? [];
  if (code !== 0 || !freeBytes) throw unknown(stderr.trim() || `the command ended with ${code}, and named no size`);
  return Number(freeBytes) - Math.min(RESERVE_BYTES, Number(totalBytes) / 8);
}
