import { getEventListeners } from "node:events";
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text as textOf } from "node:stream/consumers";
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { ContainerLog } from "../../src/kubelet/logs/container-log.ts";
import { followBytes } from "../../src/kubelet/logs/follow-bytes.ts";
import { LogTimes } from "../../src/kubelet/logs/log-times.ts";
import { readLog } from "../../src/kubelet/logs/read-log.ts";
import type { LogOptions } from "../../src/kubelet/types.ts";
import { tempDir } from "../temp-dir.ts";
import { openFixture, sh } from "./cluster-fixture.ts";

const start = Date.parse("2026-01-01T00:00:00Z");

describe("the index of a log's timestamps", () => {
  it("gives a byte the time of the first sample that includes it", () => {
    const times = new LogTimes();
    times.record(10, 100);
    times.record(20, 200);
    expect([1, 10, 11, 20, 21].map((end) => times.at(end, 999))).toEqual([100, 100, 200, 200, 999]);
  });

  it("stays within its limit and keeps the newest times", () => {
    const times = new LogTimes([], 8);
    for (let size = 1; size <= 100; size++) times.record(size, size);
    expect(times.toJSON().length).toBeLessThanOrEqual(8);
    expect(times.at(100, 0)).toBe(100);
  });
});

/** A timer that fires at once, whatever the delay. */
const soon = (_: number, callback: () => void) => {
  const immediate = setImmediate(callback);
  return () => clearImmediate(immediate);
};

describe("readLog", () => {
  let folder: string;
  let log: ContainerLog;
  let now: number;
  beforeEach(() => {
    folder = tempDir();
    now = start;
    writeFileSync(join(folder, "0.log"), "");
    log = new ContainerLog(join(folder, "0.log"), { now: () => now, after: soon }, { maxBytes: 100 });
    log.open();
  });
  afterEach(() => log.close());

  /** Writes to the log like the container, but with a time that the test chooses. */
  const write = async (text: string, at: number): Promise<void> => {
    now = at;
    const noticed = log.changed(AbortSignal.timeout(5000));
    appendFileSync(log.path, text);
    await noticed;
  };
  const read = (options: LogOptions): Promise<string> =>
    textOf(readLog(log, options, now, new AbortController().signal));

  it.each([
    ["logs -f", (signal) => readLog(log, { follow: true }, now, signal)],
    ["attach", (signal) => followBytes(log, 0, signal)],
  ])("%s does not miss output that is written just before it starts to wait", async (_, follow) => {
    const changed = log.changed.bind(log);
    log.changed = async (...args) => {
      log.changed = changed;
      await write("late\n", start);
      return changed(...args);
    };
    const reader = follow(new AbortController().signal);
    expect(String((await reader.next()).value)).toBe("late\n");
    await reader.return(undefined);
  });

  it("filters by line count, time and byte limit", async () => {
    await write("one\n", start + 1000);
    await write("two\n", start + 10_000);
    await write("three\npart", start + 20_000);
    expect(await read({})).toBe("one\ntwo\nthree\npart");
    expect(await read({ tailLines: 2 })).toBe("three\npart");
    expect(await read({ tailLines: 0 })).toBe("");
    expect(await read({ sinceSeconds: 10 })).toBe("two\nthree\npart");
    expect(await read({ sinceTime: "2026-01-01T00:00:15Z" })).toBe("three\npart");
    expect(await read({ limitBytes: 6 })).toBe("one\ntw");
    expect(await read({ timestamps: true, tailLines: 2 })).toBe(
      "2026-01-01T00:00:20.000000000Z three\n2026-01-01T00:00:20.000000000Z part",
    );
  });

  it("follows until the container ends", async () => {
    await write("one\n", start + 1000);
    const following = read({ follow: true });
    await write("two\n", start + 2000);
    log.close();
    expect(await following).toBe("one\ntwo\n");
  });

  it("leaves no abort listeners on the signal of a follower", async () => {
    const { signal } = new AbortController();
    for (let change = 1; change <= 3; change++) {
      const changed = log.changed(signal);
      appendFileSync(log.path, "x\n");
      await changed;
    }
    expect(getEventListeners(signal, "abort")).toEqual([]);
  });

  it("rotates a log at its size limit, and followers keep their position", async () => {
    const following = readLog(log, { follow: true }, now, new AbortController().signal);
    const lines = Array.from({ length: 12 }, (_, index) => `line ${index} ${"x".repeat(20)}\n`);
    for (const [index, line] of lines.entries()) {
      const next = following.next();
      await write(line, start + (index + 1) * 1000);
      expect(String((await next).value)).toBe(line);
    }
    log.close();
    expect((await following.next()).done).toBe(true);
    const kept = await read({});
    expect(kept.length).toBeLessThanOrEqual(2 * 130);
    expect(lines.join("").endsWith(kept)).toBe(true);
    expect(kept).toContain(lines.at(-1));
  });

  it("keeps timestamps across a restart of the cluster", async () => {
    await write("one\n", start + 1000);
    log.close();
    const again = new ContainerLog(log.path, { now: () => start + 99_000, after: () => () => undefined });
    again.open();
    again.close();
    expect(await textOf(readLog(again, { timestamps: true }, start, new AbortController().signal))).toMatch(
      /^2026-01-01T00:00:01/,
    );
  });
});

it.each([
  ["the first run while the second is running", "exec sleep 100", "running", "first\n"],
  ["the second run while it waits for the third", "exit 1", "waiting", "second\n"],
])("a container's previous log is that of %s", async (_, ending, state, expected) => {
  const fixture = await openFixture("plain", { timing: { backoffBaseMs: 600_000 } });
  onTestFinished(() => fixture.close());
  const script = `if mkdir ${fixture.dir}/ran 2>/dev/null; then echo first; else echo second; ${ending}; fi`;
  await fixture.run("twice", { containers: [sh("main", script)] });
  await fixture.until("twice", (pod) => {
    const status = pod?.status?.containerStatuses?.[0];
    return status?.restartCount === 1 && state in status.state;
  });
  expect(await fixture.logs("twice", { previous: true })).toBe(expected);
});
