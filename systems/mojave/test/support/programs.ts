import { spawn } from "node:child_process";
import { once } from "node:events";
import { ownProgram } from "@coracle/testing";
import { onTestFinished } from "vitest";

/** Runs `mojave-NAME` in the foreground until the test ends, or kills it. */
export function startProgram(name: string, argv: readonly unknown[], env: NodeJS.ProcessEnv) {
  const words = [ownProgram(`systems/mojave/bin/mojave-${name}.js`), "--no-daemon", ...argv];
  const child = spawn(process.execPath, words.map(String), { env, stdio: "ignore" });
  const ended = once(child, "exit");
  const kill = async () => {
    child.kill("SIGKILL");
    await ended;
  };
  onTestFinished(kill);
  return { kill };
}
