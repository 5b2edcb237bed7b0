/** Makes a folder of links to busybox's tools (applets), for images that contain them and for commands in exec. */
import { execFile } from "node:child_process";
import { mkdir, readlink, symlink, unlink } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { findProgram } from "./find-program.ts";

const run = promisify(execFile);

/** Creates a link in `folder` for each applet. The folder stays empty if busybox is not on PATH. Returns the folder. */
export async function linkApplets(folder: string): Promise<string> {
  await mkdir(folder, { recursive: true });
  const busybox = findProgram("busybox", process.env.PATH);
  if (busybox === undefined || (await targetOf(join(folder, "busybox"))) === busybox) return folder;
  const { stdout } = await run(busybox, ["--list"]);
  const names = stdout.split("\n").filter((name) => /^[\w[.+-]+$/.test(name) && name !== "busybox");
  await Promise.all(names.map((name) => replaceLink(join(folder, name), busybox)));
  // Create this link last: it marks the folder as complete.
  await replaceLink(join(folder, "busybox"), busybox);
  return folder;
}

const targetOf = (link: string): Promise<string | undefined> => readlink(link).catch(() => undefined);

async function replaceLink(link: string, target: string): Promise<void> {
  if ((await targetOf(link)) !== undefined) await unlink(link);
  await symlink(target, link);
}
