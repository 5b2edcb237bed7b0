/** How fast the log replays, and the time and memory of a large restore. */
import { randomBytes } from "node:crypto";
import { Client } from "../../systems/kvstore/dist/client/client.js";
import { tempDir, withCleanup } from "../harness/cleanup.ts";
import { alternate, pluck, ratios } from "../harness/measure.ts";
import { memoryBytes, trackMemory } from "../harness/processes.ts";
import { fixed, mib, spread, table, times } from "../harness/report.ts";
import { HOST, startKvstore } from "../kvstore/systems.ts";
import { callRedis, redisBenchmark } from "../parts/redis.ts";
import { type Archive, type Bucket, newArchive, setRandomKeys, startAgent, startBackups } from "./agent.ts";

const VALUE_BYTES = 1000;
const KEYS_PER_REQUEST = 500;
const REPLAY = "replay the log";

/** Each phase begins with the first line of progress that matches. */
const PHASES = [
  ["load the base backup", /loading the base/],
  [REPLAY, /replaying/],
  ["write and check the backup file", /Writing /],
  ["send it to the members, and read it back", /Sending /],
] as const;

async function timePhases(archive: Archive, port: number, args: readonly string[]) {
  const starts = new Map<string, number>([["start, and list the archive", performance.now()]]);
  const { pid, lines, closed } = startBackups(archive, port, args);
  using memory = trackMemory(() => [pid]);
  for await (const line of lines) {
    console.error(line);
    const [phase] = PHASES.find(([, pattern]) => pattern.test(line)) ?? [];
    if (phase && !starts.has(phase)) starts.set(phase, performance.now());
  }
  if ((await closed)[0] !== 0) throw new TypeError(`kvstore backups ${args[0]} has failed.`);
  const ends = [...starts.values(), performance.now()].slice(1);
  return {
    seconds: new Map([...starts].map(([phase, at], i) => [phase, (ends[i]! - at) / 1000])),
    peakBytes: memory.peakBytes(),
  };
}

export async function replaySection(bucket: Bucket, options: { rounds: number; writes: number }): Promise<string[]> {
  const { port } = await startKvstore("sync");
  const [rounds] = await alternate([undefined], options, () =>
    withCleanup(async () => {
      const archive = newArchive(bucket);
      const agent = await startAgent(archive, port);
      const { perSecond } = await setRandomKeys(port, options.writes);
      await agent.caughtUp();
      const { seconds } = await timePhases(archive, port, ["fetch", "--out", tempDir()]);
      return { written: perSecond, replayed: options.writes / seconds.get(REPLAY)! };
    }),
  );
  const [written, replayed] = [pluck(rounds, "written"), pluck(rounds, "replayed")];
  const row = [spread(written), spread(replayed), spread(ratios(replayed, written), 1)];
  return ["## Replay", table(["written per second", "replayed per second, with the download", "ratio"], [row])];
}

/** With the names that redis-benchmark makes, and values that can't be compressed. */
async function fill(port: number, keys: number): Promise<void> {
  await using client = await Client.open({ host: HOST, port, timeoutMs: 120_000 });
  for (let first = 0; first < keys; first += KEYS_PER_REQUEST) {
    const values = randomBytes(KEYS_PER_REQUEST * VALUE_BYTES);
    const pairs = Array.from({ length: Math.min(KEYS_PER_REQUEST, keys - first) }, (_, i) => [
      `key:${String(first + i).padStart(12, "0")}`,
      values.subarray(i * VALUE_BYTES, (i + 1) * VALUE_BYTES),
    ]);
    await client.call("MSET", ...pairs.flat());
  }
}

export async function largeRestoreSection(bucket: Bucket, gigabytes: number): Promise<string[]> {
  const keys = Math.round((gigabytes * 1e9) / VALUE_BYTES);
  const writes = Math.ceil(keys / 10);
  const archive = newArchive(bucket);
  const saved = await withCleanup(async () => {
    const { port } = await startKvstore("sync");
    await fill(port, keys);
    const startedAt = performance.now();
    const agent = await startAgent(archive, port);
    const baseSeconds = (performance.now() - startedAt) / 1000;
    const load = ["-t", "set", "-c", "50", "-d", VALUE_BYTES, "-r", keys, "-n", writes].map(String);
    const { perSecond } = await redisBenchmark(HOST, port, load);
    await agent.caughtUp();
    return { baseSeconds, perSecond, peakBytes: memoryBytes(agent.pid, "VmHWM") };
  });
  const { port, pids } = await startKvstore("sync");
  using members = trackMemory(() => pids);
  const { seconds, peakBytes } = await timePhases(archive, port, ["restore", "--yes"]);
  if ((await callRedis(port, "DBSIZE")) !== keys) throw new RangeError("The restored store has other keys.");
  const total = [...seconds.values()].reduce((sum, each) => sum + each);
  return [
    `## A restore of ${gigabytes} GB`,
    `${fixed(keys)} keys, whose base backup took ${fixed(saved.baseSeconds)} s. Then 50 clients overwrote ${fixed(writes)} random ones, at ${fixed(saved.perSecond)} per second. ` +
      `The replay was ${times(writes / seconds.get(REPLAY)! / saved.perSecond)} as fast. The restore goes into three new members.`,
    table(
      ["phase", "seconds"],
      [...seconds, ["all", total] as const].map(([phase, each]) => [phase, fixed(each, 1)]),
    ),
    `Peak memory: the agent ${mib(saved.peakBytes)}; without mapped files, the restore beside it ${mib(peakBytes)}, and a member ${mib(members.peakBytes())}. Each pod's limit is 1 GiB.`,
  ];
}
