/** Checks that volumes have room for a restored chain beside the present one, before any pod is stopped. */
import { BackupError } from "../errors.ts";
import type { BackupContext } from "../module.ts";
import { formatBytes } from "../units.ts";
import { readOutput } from "./output.ts";
import type { PodFolder } from "./set-aside.ts";

/** Nodes store no more blocks below this, or below an eighth of a small disk. */
const RESERVE_BYTES = 64 << 20;
/** For an estimate that is too high. `--force` won't do: it also accepts losses. */
const SKIP_VARIABLE = "CORACLE_SKIP_ROOM_CHECK";

/** A script, so that it works with the images of all releases. The folder is missing on an empty disk. */
const SCRIPT = `
const fs = require("node:fs"), path = require("node:path");
const name = process.argv.at(-1);
let dir = path.resolve(path.isAbsolute(name) ? name : process.env[name]);
while (!fs.existsSync(dir)) dir = path.dirname(dir);
const { bavail, blocks, bsize } = fs.statfsSync(dir);
console.log(JSON.stringify({ freeBytes: bavail * bsize, totalBytes: blocks * bsize }));`;

/** Rejects with `full`. Pods that don't run are what a restore is for, so those are only named in the log. */
export async function requireRoom(
  context: BackupContext,
  folders: readonly PodFolder[],
  neededBytes: number,
): Promise<void> {
  if (process.env[SKIP_VARIABLE] === "true") return;
  const shortfalls: string[] = [];
  const unchecked: string[] = [];
  for (const folder of folders) {
    const roomBytes = await roomIn(context, folder).catch(() => undefined);
    if (roomBytes === undefined) unchecked.push(folder.pod.name);
    else if (roomBytes < neededBytes) shortfalls.push(`${folder.pod.name} by ${formatBytes(neededBytes - roomBytes)}`);
  }
  const needed = `about ${formatBytes(neededBytes)}`;
  if (unchecked.length > 0)
    context.log(`the room for ${needed} is not checked on ${unchecked.join(", ")}, for lack of a running pod`);
  if (shortfalls.length === 0) return;
  throw new BackupError(
    "full",
    `The restored chain needs ${needed} beside the present one. Nothing was changed. Enlarge the volume of ${shortfalls.join(", ")}. To try anyway, set ${SKIP_VARIABLE}=true`,
  );
}

async function roomIn(context: BackupContext, { pod, dir }: PodFolder): Promise<number> {
  const { stdout } = await readOutput(context, pod, ["node", "-e", SCRIPT, dir]);
  const { freeBytes, totalBytes } = JSON.parse(stdout);
  return freeBytes - Math.min(RESERVE_BYTES, totalBytes / 8);
}
