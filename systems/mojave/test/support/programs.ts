import { spawn } from "node:child_process";
import { once } from "node:events";
import { ownProgram } from "@coracle/testing";
import { onTestFailed, onTestFinished } from "vitest";

const SHOWN_CHARACTERS = 8000;

/** Runs `mojave-NAME` in the foreground until the test ends, or kills it. A test that fails prints the end of its log. */
export function startProgram(name: string, argv: readonly unknown[], env: NodeJS.ProcessEnv) {
  const words = [ownProgram(`systems/mojave/bin/mojave-${name}.js`), "--no-daemon", ...argv];
  const child = spawn(process.execPath, words.map(String), { env, stdio: ["ignore", "pipe", "pipe"] });
  let log = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (text) => {
      log = (log + text).slice(-SHOWN_CHARACTERS);
    });
  const ended = once(child, "exit");
  const kill = async () => {
    child.kill("SIGKILL");
    await ended;
  };
  onTestFinished(kill);
  onTestFailed(() => console.error(`mojave-${name} ended with ${child.exitCode ?? child.signalCode}:\n${log}`));
  return { kill };
}
