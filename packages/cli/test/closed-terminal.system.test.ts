import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Duplex, Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { program } from "@coracle/testing";
import { expect, it } from "vitest";
import { tempDir } from "./temp-dir.ts";

const hasScript = process.platform === "linux" && program("script") !== undefined;

it.runIf(hasScript)("a command that outlives its terminal ends with its own exit code", async () => {
  // Like a drill, this goes on after the terminal has closed: until descriptor 3 ends.
  const COMMAND = `
    import { readFileSync } from "node:fs";
    process.argv.push("cluster", "stop");
    await import("${new URL("../dist/main.js", import.meta.url)}");
    readFileSync(3);
    process.exitCode = 130;`;
  const line = `trap "" HUP; ulimit -c 0; "$NODE" --input-type=module -e "$COMMAND"; echo $? >&3`;
  const terminal = spawn("script", ["--quiet", "--command", line, "/dev/null"], {
    env: { ...process.env, SHELL: "/bin/sh", NODE: process.execPath, COMMAND, CORACLE_HOME: tempDir() },
    stdio: ["pipe", "pipe", "ignore", "pipe"],
  });
  const channel = terminal.stdio[3] as Duplex;
  const exitCode = text(channel);
  await once(terminal.stdout as Readable, "data");
  terminal.kill("SIGKILL");
  await once(terminal, "exit");
  channel.end();
  expect(await exitCode).toBe("130\n");
});
