import { mkdir, readdir } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { sendRequest } from "../src/cli/client.ts";
import { ProcessGroup } from "../src/testing/process-group.ts";

const dir = tempDir(beforeAll, afterAll);

it("a member whose log can't be written exits with code 1, so that it is restarted", async () => {
  const group = new ProcessGroup({ dir, size: 1 });
  onTestFinished(() => group[Symbol.asyncDispose]());
  await group.startAll();
  const [member] = group.members;
  // The open segment still takes writes, but the next one can't be created.
  const log = join(group.dirOf(member.name), "raft", "log");
  const { length } = (await readdir(log)).find((name) => name.endsWith(".wal"));
  for (let index = 2; index < 200; index++) await mkdir(join(log, `${index.toString(16)}.wal`.padStart(length, "0")));
  const put = { method: "PUT", path: "/v1/kv/a", body: Buffer.alloc(1 << 20) };
  const fillSegment = async () => {
    for (let mib = 0; mib < 40; mib++) await sendRequest({ endpoints: [member.address], timeoutMs: 0 }, put);
  };
  await expect(fillSegment()).rejects.toThrow();
  await expect.poll(() => member.child.exitCode, { timeout: 40_000 }).toBe(1);
  expect(member.output()).toMatch(/EISDIR|EEXIST/);
}, 120_000);
