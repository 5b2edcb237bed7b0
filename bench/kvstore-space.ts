/**
 * Measures kvstore's data file without a server: small commits around a mass deletion, and compactions at two sizes.
 *
 *     npm run bench -- kvstore-space [--keys 250000] [--gigabytes 0.5,5] [--bytes 4000]
 *
 * It reads /proc, so it needs Linux.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { operation } from "../systems/kvstore/dist/store/apply/operations.js";
import { encodeEntry, type Operation } from "../systems/kvstore/dist/store/encoding/entry.js";
import { storedValue } from "../systems/kvstore/dist/store/encoding/value.js";
import { openStore, type Store } from "../systems/kvstore/dist/store/store.js";
import { parseOptions } from "./harness/options.ts";
import { benchmark, fixed, mib, type Row, table } from "./harness/report.ts";

const { keys, gigabytes, bytes: valueBytes } = parseOptions({ keys: 250_000, gigabytes: [0.5, 5], bytes: 4000 });
const SMALL_VALUE = storedValue(Buffer.alloc(400, "v"));
const LOADED_BATCH = 4096;
const BATCH = 16_384;
const COMMITS = 100;

const keyOf = (index: number): string => `key:${String(index).padStart(9, "0")}`;
/** Visits all keys in a scattered order, since the factor is a prime. */
const scattered = (index: number, count: number): string => keyOf((index * 102_947) % count);
const procValue = (file: string, name: string): number =>
  Number(new RegExp(`${name}:\\s+(\\d+)`).exec(readFileSync(`/proc/self/${file}`, "utf8"))?.[1]);

function commit(store: Store, count: number, operationAt: (index: number) => Operation): Promise<void> {
  const operations = Array.from({ length: count }, (_, index) => operationAt(index));
  store.apply([{ epoch: 1, index: store.applied().index + 1, command: encodeEntry(0, operations) }]);
  return store.flush();
}

async function withLoadedStore<T>(count: number, value: Buffer, use: (store: Store) => Promise<T>): Promise<T> {
  const dir = mkdtempSync(join(tmpdir(), "kvstore-space-"));
  try {
    const store = await openStore({ dir });
    for (let from = 0; from < count; from += LOADED_BATCH)
      await commit(store, Math.min(LOADED_BATCH, count - from), (index) =>
        operation("put", keyOf(from + index), value),
      );
    return await use(store).finally(() => store.close());
  } finally {
    rmSync(dir, { recursive: true });
  }
}

async function smallCommits(store: Store, when: string): Promise<Row> {
  const [cpu, written] = [process.cpuUsage(), procValue("io", "wchar")];
  for (let round = 0; round < COMMITS; round++)
    await commit(store, 10, (index) => operation("put", scattered(7 * (10 * round + index), keys), SMALL_VALUE));
  const { user, system } = process.cpuUsage(cpu);
  return [
    when,
    fixed((user + system) / 1000 / COMMITS, 1),
    fixed((procValue("io", "wchar") - written) / 1024 / COMMITS),
  ];
}

async function aroundDeletion(store: Store): Promise<Row[]> {
  const before = await smallCommits(store, "before the deletion");
  for (let from = 0; from < keys / 2; from += BATCH)
    await commit(store, BATCH, (index) => operation("remove", scattered(from + index, keys)));
  return [before, await smallCommits(store, "right after it"), await smallCommits(store, "the next ones")];
}

async function compaction(store: Store): Promise<Row> {
  const delays = monitorEventLoopDelay();
  const startKib = procValue("status", "RssAnon");
  let peakKib = startKib;
  const onProgress = (): void => {
    peakKib = Math.max(peakKib, procValue("status", "RssAnon"));
  };
  const [startedAt, cpu] = [performance.now(), process.cpuUsage()];
  delays.enable();
  const { afterBytes } = await store.compact({ disk: { freeBytes: Infinity, fits: () => true }, onProgress });
  delays.disable();
  const seconds = (performance.now() - startedAt) / 1000;
  const { user, system } = process.cpuUsage(cpu);
  const times = [fixed(seconds, 1), fixed((user + system) / 1e6, 1)];
  return [mib(afterBytes), ...times, mib(startKib * 1024), mib(peakKib * 1024), fixed(delays.max / 1e6)];
}

await benchmark(async () => {
  const commits = await withLoadedStore(keys, SMALL_VALUE, aroundDeletion);
  const compactions: Row[] = [];
  for (const size of gigabytes) {
    const count = Math.round((size * 1e9) / valueBytes);
    compactions.push(await withLoadedStore(count, storedValue(Buffer.alloc(valueBytes, "v")), compaction));
  }
  return [
    `${fixed(keys)} keys of 400 bytes, of which a scattered half is deleted. Each row is the mean of ${COMMITS} commits of ten keys.`,
    table(["small commits", "CPU ms", "KiB written"], commits),
    `Compactions of keys with ${fixed(valueBytes)} bytes. The memory is without the pages that cache the file.`,
    table(
      ["new file", "seconds", "CPU seconds", "memory before", "peak memory", "longest stall of the main thread, ms"],
      compactions,
    ),
  ];
});
