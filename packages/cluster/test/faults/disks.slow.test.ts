/**
 * Tests how programs in pods experience full, slow and broken disks. Runs at both isolation levels, because paths
 * differ between them.
 */
import { poll } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Cluster } from "../../src/index.ts";
import { hasProc } from "../../src/kubelet/process/proc.ts";
import { isolationLevels } from "../kubelet/cluster-fixture.ts";
import { type Agent, openCluster, startAgent } from "./agent.ts";

const untilCode = (agent: Agent, code: string, wanted: string | undefined) =>
  poll(
    () => agent.codeOf(code),
    (found) => found === wanted,
  );

describe.each(isolationLevels)("disk faults with isolation %s", (isolation) => {
  let cluster: Cluster;
  let first: Agent;
  let second: Agent;

  beforeAll(async () => {
    cluster = await openCluster({ isolation });
    [first, second] = await Promise.all([startAgent(cluster, "first"), startAgent(cluster, "second")]);
  });

  afterAll(() => cluster?.stop());

  const write = (
    form: string,
    folder: string,
  ) => `const fs = require("fs"); const file = process.env.${folder} + "/file";
  ${form}`;
  const writes: Record<string, string> = {
    sync: `fs.writeFileSync(file, "x")`,
    "by descriptor": `const fd = fs.openSync(file, "a"); try { fs.writeSync(fd, "x") } finally { fs.closeSync(fd) }`,
    callback: `await require("util").promisify(fs.appendFile)(file, "x")`,
    promise: `await fs.promises.writeFile(file, "x")`,
    handle: `const handle = await fs.promises.open(file, "a"); try { await handle.write("x") } finally { await handle.close() }`,
    stream: `await require("stream/promises").pipeline(["x"], fs.createWriteStream(file))`,
  };

  test.runIf(hasProc)("volume-full fails every kind of write with ENOSPC, and only on that volume", async () => {
    for (const form of Object.values(writes)) expect(await first.codeOf(write(form, "DATA"))).toBeUndefined();
    await first.run(`require("fs").writeFileSync(process.env.DATA + "/old", "kept")`);
    const { id } = await cluster.faults.add({ kind: "volume-full", pods: ["first"], volume: "data" });
    await untilCode(first, write(writes.sync as string, "DATA"), "ENOSPC");
    for (const [name, form] of Object.entries(writes)) {
      expect(await first.codeOf(write(form, "DATA")), name).toBe("ENOSPC");
      expect(await first.codeOf(write(form, "OTHER")), name).toBeUndefined();
    }
    expect(await first.run(`return require("fs").readFileSync(process.env.DATA + "/old", "utf8")`)).toBe("kept");
    await cluster.faults.clear(id);
    await untilCode(first, write(writes.sync as string, "DATA"), undefined);
  });

  test("volume-full without a volume name applies to any volume, but not to stdout and stderr", async () => {
    const { id } = await cluster.faults.add({ kind: "volume-full", pods: ["first"] });
    await untilCode(first, write(writes.sync as string, "OTHER"), "ENOSPC");
    for (const fd of [1, 2]) expect(await first.codeOf(`require("fs").writeSync(${fd}, "printed\\n")`)).toBeUndefined();
    await cluster.faults.clear(id);
  });

  const syncs: Record<string, string> = {
    sync: `const fd = fs.openSync(file, "a"); try { fs.fsyncSync(fd) } finally { fs.closeSync(fd) }`,
    "kept callback": `const fd = fs.openSync(file, "a");
    try { await new Promise((resolve, reject) => kept.fdatasync(fd, (error) => (error ? reject(error) : resolve()))) }
    finally { fs.closeSync(fd) }`,
    handle: `const handle = await fs.promises.open(file, "a"); try { await handle.datasync() } finally { await handle.close() }`,
    "flush, synchronous": `fs.writeFileSync(file, "x", { flush: true })`,
    "O_DSYNC by descriptor": `const fd = fs.openSync(file, fs.constants.O_WRONLY | fs.constants.O_DSYNC);
    try { fs.writeSync(fd, "x") } finally { fs.closeSync(fd) }`,
    "O_SYNC by handle": `const handle = await fs.promises.open(file, "as"); try { await handle.write("x") } finally { await handle.close() }`,
    "O_SYNC by stream": `await require("stream/promises").pipeline(["x"], fs.createWriteStream(file, { flags: "as" }))`,
  };

  test.runIf(hasProc)("fsync-error fails syncs with EIO, while writes succeed", async () => {
    const { id } = await cluster.faults.add({ kind: "fsync-error", pods: ["second"], volume: "data" });
    await untilCode(second, write(syncs.sync as string, "DATA"), "EIO");
    for (const [name, form] of Object.entries(syncs)) {
      expect(await second.codeOf(write(form, "DATA")), name).toBe("EIO");
      expect(await second.codeOf(write(form, "OTHER")), name).toBeUndefined();
    }
    expect(await second.codeOf(write(writes.handle as string, "DATA"))).toBeUndefined();
    await cluster.faults.clear(id);
  });

  test.runIf(hasProc)("fsync-delay slows syncs down", async () => {
    const { id } = await cluster.faults.add({ kind: "fsync-delay", pods: ["second"], volume: "data", delayMs: 200 });
    for (const form of Object.values(syncs)) {
      const timed = `const began = performance.now(); ${write(form, "DATA")}; return performance.now() - began`;
      await poll(
        () => second.run(timed) as Promise<number>,
        (tookMs) => tookMs >= 199,
      );
    }
    await cluster.faults.clear(id);
  });
});
