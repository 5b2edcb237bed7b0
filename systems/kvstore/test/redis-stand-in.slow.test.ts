/** `kvstore redis-server` as a program. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePort, ownProgram } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { resp, talk } from "./support/raw.ts";

it("serves with the password, and keeps data only where Redis would", async () => {
  const dir = mkdtempSync(join(tmpdir(), "redis-stand-in-"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const port = await freePort();
  const run = async (flags: string[], ...lines: string[]): Promise<string> => {
    const argv = ["redis-server", "--port", `${port}`, "--requirepass", "secret", ...flags];
    const server = spawn(process.execPath, [ownProgram("systems/kvstore/bin/kvstore.js"), ...argv], { cwd: dir });
    onTestFinished(() => void server.kill("SIGKILL"));
    let log = "";
    for (const output of [server.stdout, server.stderr]) output.on("data", (chunk) => (log += chunk));
    await eventually(() => expect(log).toMatch(/stands in for redis-server.*Starting as MASTER/s), undefined, 30_000);
    const answers = await talk(port, Buffer.concat([...lines, "QUIT"].map((line) => resp(...line.split(" ")))));
    server.kill();
    await once(server, "exit");
    return answers;
  };
  expect(await run([], "GET a", "AUTH secret", "SET a kept")).toMatch(/^-NOAUTH.*\r\n(\+OK\r\n){3}$/);
  for (const _ of ["first", "again"]) expect(await run(["--save", ""], "AUTH secret", "INCR a")).toContain(":1\r\n");
  expect(await run([], "AUTH secret", "GET a")).toContain("kept");
}, 120_000);
