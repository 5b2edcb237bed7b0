/** One power failure for each isolation, with a folder for each way to write. */
import { describe, expect, test } from "vitest";
import { hasProc } from "../../src/kubelet/process/proc.ts";
import { isolationLevels } from "../kubelet/cluster-fixture.ts";
import { agentContainer, openCluster, restarted, startAgent, whileArmed } from "./agent.ts";

const OLD = { file: "old" };
const SYNC = `fs.fsyncSync(fs.openSync(file))`;
const DRAFT = `fs.writeFileSync(draft, "new", { flush: true })`;
const inWorker = (code: string) => `await require("events").once(new (require("worker_threads").Worker)(
  'const fs = require("fs"), file = require("worker_threads").workerData; ${code}', { eval: true, workerData: file }), "exit")`;

/** What is done to a folder whose `file` contains "old", and what it holds afterwards. */
const cases: Record<string, [code: string, expected: Record<string, string>]> = {
  "rename without a sync of the content": [
    `fs.writeFileSync(draft, "new"); fs.renameSync(draft, file); fs.fsyncSync(fs.openSync(dir))`,
    { file: "" },
  ],
  "rename with both syncs": [
    `${DRAFT}; await fs.promises.rename(draft, file); await (kept.folder = await fs.promises.open(dir)).sync()`,
    { file: "new" },
  ],
  "new file that is synced": [`await fs.promises.writeFile(draft, "new", { flush: true })`, { ...OLD, draft: "new" }],
  "new file that native code continues": [
    `fs.writeFileSync(draft, "a"); sh("printf b >> draft")`,
    { ...OLD, draft: "ab" },
  ],
  "new file in a used inode": [
    `fs.appendFileSync(file, "+"); fs.unlinkSync(file); fs.writeFileSync(draft, "other"); fs.fsyncSync(fs.openSync(dir))`,
    { draft: "" },
  ],
  "native write between two others": [
    `fs.appendFileSync(file, "a"); sh("printf b >> file"); fs.appendFileSync(file, "c")`,
    { file: "oldab" },
  ],
  writeFileSync: [`fs.writeFileSync(file, "longer")`, OLD],
  callback: [`await promisify(fs.appendFile)(file, "+")`, OLD],
  promise: [`await fs.promises.writeFile(file, "n")`, OLD],
  stream: [`await require("stream/promises").pipeline(["a", "b"], fs.createWriteStream(file))`, OLD],
  "stream with flush": [
    `await require("stream/promises").pipeline(["a", "b"], fs.createWriteStream(file, { flush: true }))`,
    { file: "ab" },
  ],
  writev: [
    `await (kept.file = await fs.promises.open(file, "r+")).writev([Buffer.from("x"), Buffer.from("yz")], 1)`,
    OLD,
  ],
  truncate: [`await fs.promises.truncate(file, 1)`, OLD],
  copyFile: [`fs.copyFileSync("/etc/hosts", file)`, OLD],
  "write after a sync": [
    `const fd = fs.openSync(file, "r+"); fs.writeSync(fd, "A"); await promisify(fs.fdatasync)(fd); fs.writeSync(fd, "B")`,
    { file: "Ald" },
  ],
  "write during a sync": [
    `const fd = fs.openSync(file, "a"), sync = promisify(fs.fsync)(fd); fs.writeSync(fd, "+"); await sync`,
    OLD,
  ],
  "sync by another descriptor": [`fs.appendFileSync(file, "+"); ${SYNC}`, { file: "old+" }],
  O_DSYNC: [`await kept.log.write("new", 0)`, { file: "new" }],
  "O_SYNC with a callback": [`await promisify(fs.appendFile)(file, "+", { flag: "as" })`, { file: "old+" }],
  "O_SYNC with a promise": [`await fs.promises.appendFile(file, "+", { flag: "as" })`, { file: "old+" }],
  "synced append": [`await fs.promises.appendFile(file, "2b", "hex"); ${SYNC}`, { file: "old+" }],
  "write of a worker": [inWorker(`fs.appendFileSync(file, "+")`), OLD],
  "sync of a worker": [`fs.appendFileSync(file, "+"); ${inWorker(SYNC)}`, { file: "old+" }],
  blocked: [
    `fs.appendFileSync(file, "+"); Atomics.store(kept.gate, 0, 1); Atomics.notify(kept.gate, 0); await require("events").once(kept.worker, "exit")`,
    { file: "old+" },
  ],
  // A durable change of a name makes all earlier ones durable, so these come last.
  "rename without a sync of the folder": [`${DRAFT}; fs.renameSync(draft, file)`, { ...OLD, draft: "new" }],
  "repeated renames without any sync": [
    `for (const text of "abcd") { await fs.promises.writeFile(draft, text); await fs.promises.rename(draft, file) }`,
    OLD,
  ],
  "failed rename": [`await fs.promises.rename(draft, file).catch(() => {})`, OLD],
  link: [`fs.linkSync(file, draft); fs.unlinkSync(file)`, OLD],
  removal: [`fs.appendFileSync(file, "+"); fs.rmSync(file)`, OLD],
};

const inFolder = (name: string, code: string) => `const fs = require("fs"), { promisify } = require("util");
  const dir = process.env.DATA + "/${name}", file = dir + "/file", draft = dir + "/draft";
  const sh = (line) => require("child_process").execSync(line, { cwd: dir });
  ${code}`;

/** A worker that syncs without ever returning to its event loop. */
const BLOCKED_WORKER = `kept.gate = new Int32Array(new SharedArrayBuffer(4));
  kept.worker = new (require("worker_threads").Worker)(\`const fs = require("fs");
    const { workerData: { gate, file }, parentPort } = require("worker_threads");
    ${SYNC}; parentPort.postMessage(0); Atomics.wait(gate, 0, 0); ${SYNC}\`, { eval: true, workerData: { gate: kept.gate, file } });
  await require("events").once(kept.worker, "message")`;

describe.runIf(hasProc).each(isolationLevels)("power-loss with isolation %s", (isolation) => {
  test("drops what was not synced, and nothing that was", async ({ onTestFinished }) => {
    const cluster = await openCluster({ isolation });
    onTestFinished(() => cluster.stop());
    const container = agentContainer();
    // With these, a warning about `process.binding` would end the program.
    container.command.splice(1, 0, "--pending-deprecation", "--throw-deprecation");
    const securityContext = { runAsUser: 1000, fsGroup: 1000 };
    const agent = await startAgent(cluster, "db", { securityContext, containers: [container] });
    for (const name of Object.keys(cases))
      await agent.run(inFolder(name, `fs.mkdirSync(dir); fs.writeFileSync(file, "old")`));
    await agent.run(
      inFolder("O_DSYNC", "kept.log = await fs.promises.open(file, fs.constants.O_WRONLY | fs.constants.O_DSYNC)"),
    );
    await agent.run(inFolder("blocked", BLOCKED_WORKER));
    const { status } = await whileArmed(cluster, { kind: "power-loss", pods: ["db"], tear: false }, async () => {
      for (const [name, [code]] of Object.entries(cases)) await agent.run(inFolder(name, code));
    });
    await restarted(cluster, agent, 1);
    const read = `return Object.fromEntries(fs.readdirSync(dir).map((name) => [name, fs.readFileSync(dir + "/" + name, "utf8")]))`;
    for (const [name, [, expected]] of Object.entries(cases))
      expect.soft(await agent.run(inFolder(name, read)), name).toEqual(expected);
    expect(status.damage).toContainEqual({
      pod: "db",
      file: "data/callback/file",
      offset: 3,
      change: "1 unsynced change dropped",
    });
  });
});

test.runIf(hasProc)("power-loss catches a sync under way, and tears its record", async ({ onTestFinished }) => {
  const cluster = await openCluster();
  onTestFinished(() => cluster.stop());
  const agent = await startAgent(cluster, "db");
  const appends = {
    callback: `await promisify(fs.appendFile)(file, "record;", { flush: true })`,
    promise: `await fs.promises.appendFile(file, "record;", { flag: "as" })`,
  };
  for (const name of Object.keys(appends)) await agent.run(inFolder(name, "fs.mkdirSync(dir)"));
  await whileArmed(cluster, { kind: "power-loss", pods: ["db"] }, async () => {
    const pause = `await require("timers/promises").setTimeout(10)`;
    for (const [name, append] of Object.entries(appends))
      await agent.run(inFolder(name, `${append}; (async () => { for (;;) { ${pause}; ${append} } })()`));
  });
  await restarted(cluster, agent, 1);
  for (const name of Object.keys(appends))
    expect(await agent.run(inFolder(name, `return fs.readFileSync(file, "utf8")`))).toMatch(/^(record;)+r[a-z]*$/);
});
