/** Keeps a stopped member's data on its volume, as `DIR.kept-TIME`, when a restore has no other copy of it. */
import { extname } from "node:path";
import { BackupError } from "../errors.ts";
import type { BackupContext } from "../module.ts";
import { readOutput } from "./output.ts";

export interface PodFolder {
  readonly pod: Parameters<BackupContext["pipe"]>[0];
  /** An absolute path, or the name of the container's variable that has one. */
  readonly dir: string;
}

export interface SetAside {
  /** Undefined if there was no data. */
  readonly created?: string;
  /** Includes those of earlier attempts, which may have ended before they reported them. */
  readonly all: readonly string[];
}

/** A script, so that it works with the images of all releases. */
const SCRIPT = `
const fs = require("node:fs"), path = require("node:path");
const [action, name, suffix] = process.argv.slice(-3);
const dir = path.resolve(path.isAbsolute(name) ? name : process.env[name]), parent = path.dirname(dir);
const remove = (folder) => fs.rmSync(folder, { recursive: true, force: true });
function sync(file) {
  const fd = fs.openSync(file, "r");
  fs.fsyncSync(fd);
  fs.closeSync(fd);
}
function link(from, to) {
  fs.mkdirSync(to, { mode: 0o700 });
  for (const entry of fs.readdirSync(from, { withFileTypes: true })) {
    const source = path.join(from, entry.name), target = path.join(to, entry.name);
    if (entry.isDirectory()) link(source, target);
    else if (entry.isFile())
      try { fs.linkSync(source, target); } catch { fs.copyFileSync(source, target); sync(target); }
  }
  sync(to);
}
const kept = dir + suffix;
const isShared = (file) => {
  const ours = fs.statSync(path.join(kept, file));
  return ours.isDirectory() || ours.ino === fs.statSync(path.join(dir, file), { throwIfNoEntry: false })?.ino;
};
let created;
if (action === "remove") remove(dir);
else if (action === "unlink") {
  if (fs.readdirSync(kept, { recursive: true }).every(isShared)) remove(kept);
} else if (fs.existsSync(dir) && fs.readdirSync(dir).length > 0) {
  const draft = dir + ".keeping";
  remove(draft);
  if (action === "link") link(dir, draft);
  created = kept;
  fs.renameSync(action === "link" ? draft : dir, created);
}
sync(parent);
const all = fs.readdirSync(parent).map((each) => path.join(parent, each));
console.log(JSON.stringify({ created, all: all.filter((each) => each.startsWith(dir + ".kept-")) }));`;

/**
 * For a folder that is about to be replaced as a whole. Hard links take no space, and leave it in place in case the
 * restore is refused.
 */
export const linkAside = (context: BackupContext, folder: PodFolder): Promise<SetAside> => run(context, folder, "link");

/** Undoes `linkAside` after a refused restore, provided that the folder still has all the same files. */
export const unlinkAside = (context: BackupContext, folder: PodFolder, created: string): Promise<unknown> =>
  run(context, folder, "unlink", extname(created)).catch(() => context.log(`${created} could not be removed`));

export const moveAside = (context: BackupContext, folder: PodFolder): Promise<SetAside> => run(context, folder, "move");

export const removeFolder = (context: BackupContext, folder: PodFolder): Promise<SetAside> =>
  run(context, folder, "remove");

async function run(
  context: BackupContext,
  { pod, dir }: PodFolder,
  action: string,
  suffix = `.kept-${Date.now()}`,
): Promise<SetAside> {
  const { code, stdout, stderr } = await readOutput(context, pod, ["node", "-e", SCRIPT, action, dir, suffix]);
  if (code === 0) return JSON.parse(stdout);
  const reason = /^\w*Error.*/m.exec(stderr)?.[0] ?? (stderr.trim() || `exit code ${code}`);
  const advice = action === "remove" ? "" : " To restore without keeping it, add --no-backup.";
  throw new BackupError("unavailable", `${pod.name} could not ${action} the former data (${reason}).${advice}`);
}
