/** Private folders for decrypted data. They are in the home folder, since /tmp is often too small. */
import { rmSync } from "node:fs";
import { mkdir, mkdtemp, readdir, rm } from "node:fs/promises";
import { constants, hostname } from "node:os";
import { join } from "node:path";
import { writeErr } from "@coracle/base/terminal";
import type { Home } from "../home.ts";

const STOP_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

const scratchDir = ({ dir }: Pick<Home, "dir">): string => join(dir, "scratch");
/** Every command loads this file, and few need that one. */
const loadIdentity = () => import("@coracle/cluster/identity");

/** It is removed when the command ends, also by SIGKILL. Its name says which process owns it. */
export async function scratchFolder(home: Pick<Home, "dir">): Promise<string> {
  const { pid, startTicks } = (await loadIdentity()).identityOf(process.pid);
  await mkdir(scratchDir(home), { recursive: true, mode: 0o700 });
  const folder = await mkdtemp(join(scratchDir(home), `${hostname()}+${pid}+${startTicks}+`));
  (await import("@coracle/backup")).removeAtExit(folder);
  process.once("exit", () => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }));
  for (const signal of STOP_SIGNALS) process.on(signal, () => process.exit(128 + constants.signals[signal]));
  return folder;
}

/** Removes what a crash of the machine has left. Those of other machines that share the home may still run. Never rejects. */
export async function removeAbandonedScratch(home: Pick<Home, "dir">): Promise<void> {
  for (const name of await readdir(scratchDir(home)).catch(() => [])) {
    const [host, pid, startTicks] = name.split("+");
    if (host !== hostname() || startTicks === undefined) continue;
    if ((await loadIdentity()).isAlive({ pid: Number(pid), startTicks })) continue;
    await rm(join(scratchDir(home), name), { recursive: true, force: true }).catch((error: Error) =>
      writeErr(`A killed command has left decrypted data that can't be removed: ${error.message}\n`),
    );
  }
}
