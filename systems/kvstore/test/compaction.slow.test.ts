/** A compaction returns the data file's free pages, and loses nothing, whatever happens meanwhile. */
import { createHash } from "node:crypto";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { type CompactionReport, unpaced } from "@coracle/base/integrity";
import { freePort } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { Client, formatReply } from "../src/client/client.ts";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry, type Operation } from "../src/store/encoding/entry.ts";
import { storedValue } from "../src/store/encoding/value.ts";
import { openStore, type Store } from "../src/store/store.ts";
import { many } from "./support/every-type.ts";
import { tempDir } from "./support/fixtures.ts";
import { flipInRow, hideRow } from "./support/pages.ts";
import { seededRandom } from "./support/seeded-random.ts";
import { startProcess } from "./support/server-process.ts";
import { startSolo } from "./support/solo-server.ts";

const SOON = { timeout: 30_000, interval: 5 };
const disk = { freeBytes: 2 ** 40, fits: () => true };
const EXPIRY = 2 ** 44;
/** With long keys, the expiry index takes several steps too. */
const KEYS = 24_000;
const keyOf = (i: number) => `${i}.`.padEnd(800, "k");

const put = (key: string, value: string, expiresAt?: number) =>
  operation("put", key, storedValue(Buffer.from(value), expiresAt));

const apply = (store: Store, operations: Operation[]) =>
  store.apply([{ epoch: 1, index: store.applied().index + 1, command: encodeEntry(1000, operations) }]);

async function open(dir = tempDir()): Promise<Store> {
  const store = await openStore({ dir, now: () => 1000 });
  onTestFinished(() => store.close());
  return store;
}

/** A store whose file is mostly free. */
async function sparse(keys = 300): Promise<Store> {
  const store = await open();
  const garbage = Array.from({ length: 16 }, (_, i) => `garbage${i}`);
  apply(store, [
    ...Array.from({ length: keys }, (_, i) => put(keyOf(i), `value${i}.`, EXPIRY + i)),
    ...garbage.map((key) => put(key, "x".repeat(2 ** 20))),
    put("", "the empty key"),
    put("large", "y".repeat(300_000)),
    operation("edit", "hset", "hash", ...many(300, (i) => [`field${i}`, "v".repeat(80)])),
  ]);
  await store.flush();
  apply(store, [operation("remove", ...garbage)]);
  await store.flush();
  return store;
}

async function hashOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const hash = createHash("sha256");
  for await (const chunk of chunks) hash.update(chunk);
  return hash.digest("hex");
}

const contentOf = async (store: Store) => [await hashOf((await store.snapshot()).chunks), store.written];
const fileBytes = ({ dir }: Store) => statSync(join(dir, "data.mdb")).size;
const hasCopy = (dir: string) => readdirSync(dir).includes("compacting");

it.each([
  ["random writes", -1],
  ["a FLUSHALL", 3],
])("after %s between its steps, the data equals that of a store that was not compacted", async (_, flushAt) => {
  const [store, twin] = [await sparse(KEYS), await sparse(KEYS)];
  const below = seededRandom(1);
  const change = (): Operation => {
    const [key, kind] = [keyOf(below(1.1 * KEYS)), below(100)];
    if (kind < 30) return operation("remove", key);
    if (kind < 40) return operation("edit", "hset", "hash", `field${below(600)}`, `${kind}`);
    return put(key, `${kind}`, kind < 80 ? EXPIRY + below(KEYS) : undefined);
  };
  let steps = 0;
  const write = (): void => {
    const operations = [...(steps++ === flushAt ? [operation("clear")] : []), ...Array.from({ length: 500 }, change)];
    for (const each of [store, twin]) apply(each, operations);
    void store.flush();
  };
  const { beforeBytes, afterBytes } = await store.compact({ disk, onProgress: write });
  expect(steps).toBeGreaterThan(4);
  expect(afterBytes).toBeLessThan(beforeBytes);
  write();
  const expected = await contentOf(twin);
  expect(await contentOf(store)).toEqual(expected);
  await store.scrub(unpaced);
  await store.close();
  expect(hasCopy(store.dir)).toBe(false);
  expect(await contentOf(await open(store.dir))).toEqual(expected);
});

it("shrinks the file to its data, again and again", async () => {
  const store = await sparse();
  const [content, beforeBytes] = [await contentOf(store), fileBytes(store)];
  expect(await store.compact({ disk })).toEqual({ beforeBytes, afterBytes: fileBytes(store) });
  expect(fileBytes(store)).toBeLessThan(beforeBytes / 8);
  await store.compact({ disk });
  expect(await contentOf(store)).toEqual(content);
});

it("a snapshot that began before it stays whole, and the former file is kept until its end", async () => {
  const store = await sparse();
  const [[expected], { chunks }] = [await contentOf(store), await store.snapshot()];
  let phase = "";
  const compacted = store.compact({ disk, onProgress: (progress) => (phase = progress.phase) });
  await expect.poll(() => phase, SOON).toBe("releasing");
  apply(store, [operation("clear")]);
  await store.flush();
  await expect(store.compact({ disk })).rejects.toMatchObject({ code: "busy" });
  expect(await hashOf(chunks)).toBe(expected);
  await compacted;
});

it("a scrub that it interrupts begins again, and finds no damage", async () => {
  const store = await sparse();
  let compacted: Promise<unknown> | undefined;
  await store.scrub(async () => {
    compacted ??= store.compact({ disk });
    await compacted;
  });
  expect(compacted).toBeDefined();
});

it("the threads for long reads and writes see what is written after it", async () => {
  await using solo = await startSolo();
  await using client = await Client.open(solo.target);
  const members = (prefix: string) => Array.from({ length: 60_000 }, (_, i) => `${prefix}${i}`);
  for (const [round, prefix] of ["a", "b"].entries()) {
    await client.call("SADD", "set", ...members(prefix));
    await solo.store.flush();
    expect(await client.call("SUNIONSTORE", "copy", "set", "none")).toBe(60_000 * (round + 1));
    expect(await client.call("SMEMBERS", "copy")).toHaveLength(60_000 * (round + 1));
    if (round === 0) await solo.store.compact({ disk });
  }
});

it("is refused before it begins if the copy does not fit", async () => {
  const store = await sparse();
  const phases: string[] = [];
  const options = { disk: { freeBytes: 2 ** 20, fits: () => false }, onProgress: ({ phase }) => phases.push(phase) };
  await expect(store.compact(options)).rejects.toThrow(/needs \d+ MiB .* 1 MiB are free. Nothing was changed/);
  expect(phases).toEqual([]);
});

it("is given up when the disk fills meanwhile, and can be repeated", async () => {
  const store = await sparse();
  const content = await contentOf(store);
  apply(store, [put("first", "x".repeat(9 * 2 ** 20))]);
  await store.flush();
  const filling = { ...disk, fits: () => !hasCopy(store.dir) };
  await expect(store.compact({ disk: filling })).rejects.toThrow("the disk has become too full");
  expect(hasCopy(store.dir)).toBe(false);
  apply(store, [operation("remove", "first")]);
  await store.compact({ disk });
  expect((await contentOf(store))[1]).toEqual(content[1]);
});

it("is given up when the member installs a snapshot, or stops", async () => {
  const [store, other] = [await sparse(), await sparse(10)];
  const { at, chunks } = await other.snapshot();
  const snapshot = await Readable.from(chunks).toArray();
  let restored: Promise<void> | undefined;
  const onProgress = () => setImmediate(() => (restored ??= store.restore(at, Readable.from(snapshot))));
  await expect(store.compact({ disk, onProgress })).rejects.toThrow("copying the primary's data");
  await restored;
  await expect(store.compact({ disk, onProgress: () => void store.close() })).rejects.toThrow("is stopping");
  expect(hasCopy(store.dir)).toBe(false);
  await expect.poll(() => open(store.dir).then(contentOf), SOON).toEqual(await contentOf(other));
});

it.each([
  ["a wrong checksum", (path: string) => flipInRow(path, "value150.")],
  ["rows were copied", (path: string) => hideRow(path, "value150.")],
])("does not pass damage off as sound: %s", async (problem, damage) => {
  const store = await sparse();
  const beforeBytes = fileBytes(store);
  damage(join(store.dir, "data.mdb"));
  await expect(store.compact({ disk })).rejects.toThrow(problem);
  expect([fileBytes(store), hasCopy(store.dir)]).toEqual([beforeBytes, false]);
});

it("a server that is killed in any phase has every acknowledged write", { timeout: 120_000 }, async () => {
  const [dir, healthPort] = [tempDir(), await freePort()];
  const ask = async (method: string) =>
    (await (await fetch(`http://127.0.0.1:${healthPort}/compaction`, { method })).json()) as CompactionReport;
  const moments = [
    ({ progress }: CompactionReport) => progress?.phase !== "copying" || progress.rows > 0,
    ({ progress }: CompactionReport) => progress?.phase !== "copying",
    ({ outcome }: CompactionReport) => outcome !== undefined && "afterBytes" in outcome,
    undefined,
  ];
  let acknowledged = 0;
  for (const isMoment of moments) {
    const server = await startProcess(dir, "--health-port", `${healthPort}`);
    onTestFinished(() => server.kill("SIGKILL"));
    const client = await Client.open({ host: "127.0.0.1", port: server.port, timeoutMs: 20_000 });
    await expect.poll(() => client.call("SET", "up", "1").then(formatReply), SOON).toBe("OK");
    if (acknowledged === 0) for (let i = 0; i < 32; i++) await client.call("SET", `large${i}`, "x".repeat(2 ** 20));
    expect(hasCopy(join(dir, "state"))).toBe(false);
    expect(await client.call("STRLEN", "large31")).toBe(2 ** 20);
    expect(await client.call("LLEN", "list")).toBeGreaterThanOrEqual(acknowledged);
    if (!isMoment) break;
    const writing = (async () => {
      for (;;) acknowledged = (await client.call("RPUSH", "list", "item")) as number;
    })().catch(() => {});
    await ask("POST");
    await expect
      .poll(() => ask("GET").then((report) => (report.progress ?? report.outcome) && isMoment(report)), SOON)
      .toBe(true);
    await server.kill("SIGKILL");
    await writing;
  }
  expect(acknowledged).toBeGreaterThan(0);
});
