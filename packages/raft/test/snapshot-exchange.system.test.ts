import { createReadStream } from "node:fs";
import { readdir } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { Readable } from "node:stream";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { EMPTY_MEMBERSHIP } from "../src/core/membership.ts";
import { SnapshotExchange } from "../src/driver/snapshot-exchange.ts";
import { SnapshotStore } from "../src/driver/snapshot-store.ts";

const dir = tempDir(beforeEach, afterEach);

it("a snapshot that was received but is not needed leaves no file", async () => {
  const store = await new SnapshotStore(dir, "blue").load();
  const { path, sizeBytes } = await store.write({ index: 5, term: 1, membership: EMPTY_MEMBERSHIP }, Readable.from([]));
  const hooks = { term: () => 1, now: () => 0, received: async () => {} };
  const exchange = new SnapshotExchange(store, hooks, {}, { debug: () => {} });
  const offer = Buffer.from(JSON.stringify({ term: 1, name: "again", sizeBytes }));
  await exchange.receive("a", offer, createReadStream(path));
  expect(await readdir(dirname(path))).toEqual([basename(path)]);
});

it("the rest of an interrupted transfer is removed once the member has a newer snapshot of its own", async () => {
  const store = await new SnapshotStore(dir, "blue").load();
  const write = (index: number) => store.write({ index, term: 1, membership: EMPTY_MEMBERSHIP }, Readable.from([]));
  const part = await store.incoming("7-1-100-ab", 100);
  await store.receive(part.path, Readable.from([Buffer.alloc(10)]));
  expect(await readdir(dirname((await write(5)).path))).toContain(basename(part.path));
  const { path } = await write(9);
  expect(await readdir(dirname(path))).toEqual([basename(path)]);
});
