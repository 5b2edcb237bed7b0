/** One member with more keys than it keeps in memory. */
import { execFileSync } from "node:child_process";
import { eventually } from "@coracle/testing";
import { withCleanup } from "../harness/cleanup.ts";
import { inParallel, pluck, timed } from "../harness/measure.ts";
import { memoryBytes } from "../harness/processes.ts";
import { fixed, table } from "../harness/report.ts";
import { callRedis } from "../parts/redis.ts";
import { linesOf, open, startKvstore } from "./systems.ts";

const VALUE = "x".repeat(100);
const LOAD_BATCH = 1000;
/** Several times as many as the write buffer holds. */
const OVERWRITES = 1_000_000;

const SIZE_ROWS = [
  `loading, 16 clients with ${LOAD_BATCH} SETs at once`,
  "memory after it",
  `then ${fixed(OVERWRITES)} SETs of random keys, 50 clients, pipeline of 16`,
  "memory after it",
  "on disk, the log included",
  "a whole snapshot, streamed to a client",
  "memory after it",
  "kill -9, then from the start of the process until it listens",
  "memory after it",
];

/**
 * The memory of the process itself and, separately, the pages of the data file that the system caches while it has
 * room.
 */
function memoryOf(pid: number): string {
  const mb = (field: string): number => Math.round(memoryBytes(pid, field) / 2 ** 20);
  return `${mb("RssAnon")} MB (+ ${mb("RssFile")} MB of cached files)`;
}

/**
 * Measures one member with many keys of 100 bytes: its memory, a start after kill -9, and a whole snapshot. Returns one
 * cell for each row of `SIZE_ROWS`.
 */
async function measureSize(keys: number): Promise<string[]> {
  const { group, port, pids } = await startKvstore("sync", 1);
  const scattered = (i: number): number => (i * 7_919) % keys;
  const random = (): number => Math.floor(Math.random() * keys);
  const loading = await timed(() => write(port, { count: keys, clients: 16, atOnce: LOAD_BATCH }, scattered));
  const memoryAfterLoad = memoryOf(pids[0] as number);
  const overwriting = await timed(() => write(port, { count: OVERWRITES, clients: 50, atOnce: 16 }, random));
  const memoryAfterOverwrites = memoryOf(pids[0] as number);
  const snapshot = await timed(() => readSnapshot(port));
  const memoryAfterSnapshot = memoryOf(pids[0] as number);
  const diskMb = Number.parseInt(String(execFileSync("du", ["-sm", group.dirOf("kvstore-0")])), 10);
  await group.members[0]?.kill("SIGKILL");
  const restart = await timed(() => group.start("kvstore-0"));
  const memoryAfterRestart = memoryOf(restart.result.pid);
  await eventually(async () => Number(await callRedis(restart.result.port, "DBSIZE")) === keys, Boolean);
  return [
    `${fixed(loading.seconds, 1)} s (${fixed(keys / loading.seconds)} keys/s)`,
    memoryAfterLoad,
    `${fixed(OVERWRITES / overwriting.seconds)} keys/s, the slowest in ${fixed(overwriting.result)} ms`,
    memoryAfterOverwrites,
    `${diskMb} MB`,
    `${fixed(snapshot.seconds, 1)} s`,
    memoryAfterSnapshot,
    `${fixed(restart.seconds * 1000)} ms`,
    memoryAfterRestart,
  ];
}

export async function manyKeysSection(counts: readonly number[]): Promise<string[]> {
  if (counts.length === 0) return [];
  const columns: string[][] = [];
  for (const keys of counts) columns.push(await withCleanup(() => measureSize(keys)));
  const rows = SIZE_ROWS.map((name, i) => [name, ...pluck(columns, i)]);
  return ["## Many keys of 100 bytes, one member", table(["", ...counts.map((keys) => fixed(keys))], rows)];
}

/** Sends SETs, and resolves with the longest time in milliseconds that a client waited for its replies. */
async function write(
  port: number,
  { count, clients, atOnce }: Readonly<Record<"count" | "clients" | "atOnce", number>>,
  keyNumberOf: (index: number) => number,
): Promise<number> {
  let longestMs = 0;
  let next = 0;
  const one = async (): Promise<void> => {
    const socket = await open(port);
    while (next < count) {
      const first = next;
      next = Math.min(count, first + atOnce);
      let text = "";
      for (let i = first; i < next; i++) {
        const key = `key:${keyNumberOf(i).toString().padStart(10, "0")}`;
        text += `*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$100\r\n${VALUE}\r\n`;
      }
      const sentAt = performance.now();
      socket.write(text);
      await linesOf(socket, next - first);
      longestMs = Math.max(longestMs, performance.now() - sentAt);
    }
    socket.destroy();
  };
  await inParallel(clients, one);
  return longestMs;
}

/** Reads until the empty bulk string that ends the snapshot. */
async function readSnapshot(port: number): Promise<void> {
  const socket = await open(port);
  let tail = "";
  socket.write("SNAPSHOT\r\n");
  for await (const chunk of socket) {
    tail = (tail + (chunk as Buffer).toString("latin1")).slice(-10);
    if (tail.endsWith("\r\n$0\r\n\r\n")) break;
  }
  socket.destroy();
}
