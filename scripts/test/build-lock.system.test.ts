import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { withBuildLock } from "../build/lock.mjs";

let dir = "";
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "alone-"));
});
afterEach(() => rmSync(dir, { recursive: true }));

const module = new URL("../build/lock.mjs", import.meta.url).href;
const lock = () => join(dir, "lock");
const log = () => join(dir, "log");
const said = () => (existsSync(log()) ? readFileSync(log(), "utf8").trim().split("\n") : []);

/** A process that works alone. Its program reports when it begins and ends, and ends once the file `until` exists. */
function contender(name: string, until: string) {
  const program = `echo ${name} begins >> log; while [ ! -e ${until} ]; do sleep 0.02; done; echo ${name} ends >> log`;
  const script = `import { withBuildLock } from ${JSON.stringify(module)};
    await withBuildLock("lock", (run) => run("sh", ["-c", ${JSON.stringify(program)}], { stdio: ["ignore", "ignore"] }));`;
  return spawn(process.execPath, ["--input-type=module", "-e", script], { cwd: dir, stdio: ["ignore", "ignore", 2] });
}

it("the lock stays held while the program of a killed holder still runs", async () => {
  const killed = contender("first", "go");
  await expect.poll(said).toEqual(["first begins"]);
  killed.kill("SIGKILL");
  await once(killed, "exit");
  const rest = ["second", "third", "fourth"].map((name) => contender(name, "go"));
  const ends = rest.map((child) => once(child, "exit"));
  let isMine = false;
  const mine = withBuildLock(lock(), async () => {
    isMine = true;
    appendFileSync(log(), "mine begins\nmine ends\n");
  });
  // By now it has looked for others, and waits.
  await new Promise(setImmediate);
  expect([said(), isMine]).toEqual([["first begins"], false]);
  writeFileSync(join(dir, "go"), "");
  await Promise.all([...ends, mine]);
  const lines = said();
  expect(lines).toHaveLength(10);
  for (let at = 0; at < lines.length; at += 2) expect(lines[at + 1]).toBe(lines[at]?.replace("begins", "ends"));
  expect(readdirSync(lock())).toEqual([]);
});

it("the lock stays held while a child process of a killed program still runs", async () => {
  const left =
    "(while [ ! -e go ]; do sleep 0.02; done; echo left ends >> log) & echo $$ > pid; echo first begins >> log; wait";
  const script = `import { withBuildLock } from ${JSON.stringify(module)};
    await withBuildLock("lock", (run) => run("sh", ["-c", ${JSON.stringify(left)}], { stdio: ["ignore", "ignore"] }));`;
  const parent = spawn(process.execPath, ["--input-type=module", "-e", script], { cwd: dir, stdio: "ignore" });
  await expect.poll(said).toEqual(["first begins"]);
  parent.kill("SIGKILL");
  await once(parent, "exit");
  process.kill(Number(readFileSync(join(dir, "pid"), "utf8")), "SIGKILL");
  const mine = withBuildLock(lock(), async () => said());
  await new Promise(setImmediate);
  writeFileSync(join(dir, "go"), "");
  expect(await mine).toEqual(["first begins", "left ends"]);
});

it("the lock ignores an old-format or corrupt lock file, and a reused pid", async () => {
  writeFileSync(lock(), "1");
  expect(await withBuildLock(lock(), async () => "done")).toBe("done");
  writeFileSync(join(lock(), "broken"), "");
  writeFileSync(join(lock(), "reused"), JSON.stringify([{ pid: process.pid, start: "1" }]));
  expect(await withBuildLock(lock(), async () => "done")).toBe("done");
  expect(readdirSync(lock())).toEqual([]);
});

it("SIGTERM to the lock's holder ends its program and frees the lock", async () => {
  const child = contender("only", "never");
  await expect.poll(said).toEqual(["only begins"]);
  child.kill("SIGTERM");
  await once(child, "exit");
  expect(await withBuildLock(lock(), async () => said())).toEqual(["only begins"]);
});
