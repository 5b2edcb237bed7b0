import { expect, test } from "vitest";
import { decodeLog, encodeLog } from "../../src/install/protocol.ts";
import { InstallReport } from "../../src/install/report.ts";
import { collect } from "../../src/prefetch.ts";

const entries = [0, 40, 1].map((size, i) => ({ epoch: 7, index: 2 ** 40 + i, timeMs: i, data: Buffer.alloc(size, i) }));
const encode = async (...batches) => Buffer.concat(await collect(encodeLog(batches)));
const decode = async (...chunks) => (await collect(decodeLog(chunks))).flat();

test("the log's stream has the same entries however it is batched and cut", async () => {
  const bytes = await encode(entries);
  expect(await encode(entries.slice(0, 1), entries.slice(1))).toEqual(bytes);
  for (let at = 0; at < bytes.length; at++)
    for (const to of [at + 1, at + 30])
      expect(await decode(bytes.subarray(0, at), bytes.subarray(at, to), bytes.subarray(to))).toEqual(entries);
});

test("a stream that ends inside an entry is refused", async () => {
  const bytes = await encode([entries[1]]);
  for (let end = 1; end < bytes.length; end++) await expect(decode(bytes.subarray(0, end))).rejects.toThrow("inside");
});

test("the progress is that of each shard's slowest member, in the earliest step", () => {
  const member = (shard, phase, done) => ({ shard, status: { headway: { phase, done } } });
  const shards = [0, 1].map((shard) => ({ shard, storedBytes: 1024, logBytes: 0, entries: 50 }));
  const report = new InstallReport();
  report.staging([member(0, "base", 512), member(0, "base", 900), member(1, "log", 1)], shards);
  expect(report.progress.line).toMatch(/^step 1 of 4, installing the base backup: 75 % of 2.0 KiB, .*\/s$/);
  report.staging([{ ...member(0, "base", 0), id: "a" }, member(1, "log", 1)], shards);
  expect(report.progress.line).toBe("waiting for the members: a opens its copy");
  report.staging([member(0, "check", 0), member(1, "log", 10)], shards);
  expect(report.progress.line).toMatch(/^step 2 of 4, replaying the log: 60 % of 100 entries/);
});
