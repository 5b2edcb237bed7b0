import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { rebuild } from "../src/archive/rebuild.ts";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";

const [scratch, folder] = [tempDir(beforeEach, afterEach), tempDir(beforeEach, afterEach)];
afterEach(() => void vi.restoreAllMocks());

it("a rebuild shows its share and rate while it writes and checks the backup file", async () => {
  const writes = Array.from({ length: 5000 }, (_, i) => operation("append", `key:${i}`, "v".repeat(200)));
  const entries = [{ epoch: 1, index: 1, timeMs: 1, data: encodeEntry(1, writes) }];
  const history = { shard: 0, base: { position: { epoch: 0, index: 0 } }, entries: () => [entries] };
  let nowMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => (nowMs += 2000));
  const lines: string[] = [];
  const context = { scratch, signal: new AbortController().signal, log: (line) => lines.push(line) };
  expect(await rebuild(context, [history], { folder, timeMs: 1 })).toBe("5,000 keys");
  for (const step of ["Writing", "Checking"]) {
    const shares = lines.flatMap((line) => line.match(`^${step} the backup file: (\\d+) % of .+, .+/s\\.$`)?.[1] ?? []);
    expect(Number(shares[0]), step).toBeLessThan(50);
    expect(Number(shares.at(-1)), step).toBeGreaterThan(75);
  }
});
