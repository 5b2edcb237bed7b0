/** Vitest says only "Worker exited unexpectedly". This adds how the process ended, and what it wrote last. */
import type { ChildProcess } from "node:child_process";
import { subscribe } from "node:diagnostics_channel";

const SHOWN_CHARACTERS = 3000;

/** Vitest's `globalSetup`. The teardown prints the reports, so that they stand beside the run's summary. */
export function setup(): () => void {
  const reports: string[] = [];
  subscribe("child_process", (message) => {
    const child = (message as { process: ChildProcess }).process;
    let stderr = "";
    child.once("spawn", () => {
      if (!child.spawnargs.at(-1)?.endsWith("forks.js")) return;
      child.stderr?.on("data", (chunk) => {
        stderr = `${stderr}${chunk}`.slice(-SHOWN_CHARACTERS);
      });
      child.once("close", (code, signal) => {
        if (!child.killed) reports.push(`${stderr}\nFAILED: a test process ended with ${signal ?? `code ${code}`}.`);
      });
    });
  });
  return () => {
    for (const report of reports) console.error(report);
  };
}
