/** Reads what a member holds now. */
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { memoryBytes } from "../harness/processes.ts";
import type { Reading } from "./journal.ts";
import { ARCHIVE_CLAIM } from "./manifests.ts";
import { type Member, memoryLimitBytes, stallLimitSeconds, type Volume } from "./members.ts";

type Amount = Omit<Reading, "process">;

/** The files below `dir`, with the space that they take. Those that go meanwhile are left out. */
export async function filesIn(dir: string): Promise<{ readonly path: string; readonly sizeBytes: number }[]> {
  const files = [];
  for (const entry of await readdir(dir, { withFileTypes: true }).catch(() => [])) {
    const path = join(dir, entry.name);
    const stats = entry.isFile() ? await stat(path).catch(() => undefined) : undefined;
    if (stats) files.push({ path, sizeBytes: stats.blocks * 512 });
    else if (entry.isDirectory()) files.push(...(await filesIn(path)));
  }
  return files;
}

/** Returns nothing if the member has just ended. With `hasOwnLog`, the files of its log are counted apart. */
export async function sample(member: Member, hasOwnLog: boolean): Promise<Reading[]> {
  const ofProcess = await processAmounts(member).catch(() => []);
  // A member that still fills its new disk has no size to judge.
  const volumes = member.isReady ? member.volumes : [];
  const ofVolumes = await Promise.all(volumes.map((volume) => volumeAmounts(volume, hasOwnLog)));
  const process = member.id.slice(-8);
  return [...ofProcess, ...ofVolumes.flat()]
    .filter(({ value }) => !Number.isNaN(value))
    .map((amount) => ({ ...amount, process }));
}

async function processAmounts(own: Member): Promise<Amount[]> {
  const { name: member, pid, container, stallSeconds } = own;
  own.stallSeconds = 0;
  return [
    { member, resource: "longest stall", value: stallSeconds, limit: stallLimitSeconds(container) },
    { member, resource: "memory", value: memoryBytes(pid, "RssAnon"), limit: memoryLimitBytes(container) },
    { member, resource: "open files", value: (await readdir(`/proc/${pid}/fd`)).length },
  ];
}

async function volumeAmounts({ claim: member, dir, limitBytes: limit }: Volume, hasOwnLog: boolean): Promise<Amount[]> {
  const files = await filesIn(dir);
  const sizeOf = (some: typeof files): number => some.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  if (member === ARCHIVE_CLAIM)
    return [
      { member, resource: "archive", value: sizeOf(files) },
      { member, resource: "objects in the archive", value: files.length },
    ];
  const logBytes = hasOwnLog ? sizeOf(files.filter(({ path }) => path.endsWith(".wal"))) : 0;
  const rest: Amount = { member, resource: "files", value: sizeOf(files) - logBytes, limit };
  return logBytes > 0 ? [rest, { member, resource: "log", value: logBytes, limit }] : [rest];
}
