import { spawn } from "node:child_process";
import { rm } from "node:fs/promises";
import type { Socket } from "node:net";

/** The pipe ends when this process does, in whatever way. Images have no shell. */
const WATCHER = `process.stdin.resume().on("close", () =>
  require("node:fs").rmSync(process.argv[1], { recursive: true, force: true, maxRetries: 3 }))`;

/**
 * Has a second process delete the folder when this one ends, even by SIGKILL. That does not cover the end of the whole
 * machine or container, so sweep at the next start too. Disposing deletes the folder at once.
 */
export function removeAtExit(folder: string): AsyncDisposable {
  // In a group of its own, it is spared a signal to this one's.
  const watcher = spawn(process.execPath, ["-e", WATCHER, "--", folder], {
    detached: true,
    windowsHide: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  const ended = new Promise((resolve) => watcher.once("exit", resolve).on("error", resolve));
  watcher.unref();
  (watcher.stdin as Socket | null)?.unref();
  return {
    async [Symbol.asyncDispose]() {
      await rm(folder, { recursive: true, force: true });
      watcher.ref();
      watcher.kill("SIGKILL");
      await ended;
    },
  };
}
