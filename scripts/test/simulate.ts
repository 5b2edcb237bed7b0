/** The simulation replaces the clock and the timers of its process, so it runs as a command. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { root } from "@coracle/testing";

export const TIMEOUT = { timeout: 900_000 };

/** Rejects unless it exits with 0. */
export const simulate = async (...args: string[]) =>
  (await promisify(execFile)(process.execPath, ["scripts/simulate.mjs", ...args], { cwd: root })).stdout;
