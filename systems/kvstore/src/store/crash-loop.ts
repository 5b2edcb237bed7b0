/**
 * LMDB follows its pages without checking them. Damage inside the file can therefore end the process by a signal,
 * without any message, at every start. So this counts crashes soon after a start. After the second one in a row, a
 * separate process reads the whole file before this process opens it.
 */

import { spawn } from "node:child_process";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { compiledPath } from "@coracle/base/threads";
import { corrupt } from "./datafile.ts";

const FILE = "early-ends";
/** A crash after this much uptime does not count. */
const STEADY_MS = 30_000;
/** After this many early crashes in a row, the file is suspected to be damaged. */
const MAX_EARLY_CRASHES = 2;
const READER = compiledPath("./read-all.js", import.meta.url);

/**
 * Call this before opening the file. Rejects with `damaged` when reading the file crashes a process. Call the returned
 * function after a clean close.
 */
export async function detectCrashLoop(dir: string): Promise<() => Promise<void>> {
  const path = join(dir, FILE);
  const crashes = Number(await readFile(path, "utf8").catch(() => 0)) || 0;
  if (crashes >= MAX_EARLY_CRASHES) await readThrough(dir);
  // On a full disk this start is not counted.
  await writeFile(path, String(crashes + 1)).catch(() => {});
  const resetCount = (): Promise<void> => rm(path, { force: true });
  const timer = setTimeout(() => void resetCount().catch(() => {}), STEADY_MS);
  timer.unref();
  return async () => {
    clearTimeout(timer);
    await resetCount();
  };
}

async function readThrough(dir: string): Promise<void> {
  const child = spawn(process.execPath, [READER, dir], { stdio: ["ignore", "ignore", "pipe"] });
  let stderr = "";
  child.stderr.on("data", (chunk: Buffer) => {
    if (stderr.length < 4096) stderr += chunk;
  });
  const [code, signal] = await new Promise<[number | null, string | null]>((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (...ended) => resolve(ended));
  });
  if (code === 0) return;
  throw corrupt(dir, signal ? `reading it ends a process by ${signal}` : stderr.trim() || `reading it fails (${code})`);
}
