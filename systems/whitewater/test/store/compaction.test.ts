import { describe, expect, it } from "vitest";
import { rangeRequest } from "../../src/proto/kv.ts";
import { type CommandName, encodeCommand } from "../../src/store/commands.ts";
import { createStore } from "../../src/store/store.ts";
import { atOnce } from "./at-once.ts";

function open() {
  const store = createStore();
  let index = 0;
  const apply = <N extends CommandName>(name: N, request: Parameters<typeof encodeCommand<N>>[1]): unknown =>
    atOnce(store.apply([{ index: ++index, term: 1, command: encodeCommand(name, request) }]))[0];
  const read = (key: string, revision: number): (string | number)[] =>
    atOnce(store.range({ ...rangeRequest.decode(Buffer.alloc(0)), key, revision })).kvs.map(
      ({ value, version }) => `${Buffer.from(value)} ${version}`,
    );
  return { store, apply, read };
}

describe("a compaction", () => {
  it("keeps the value that was current at its revision, even if it was overwritten right after", async () => {
    const { store, apply, read } = open();
    apply("put", { key: "a", value: Buffer.from("1") });
    apply("put", { key: "a", value: Buffer.from("2") });
    apply("put", { key: "a", value: Buffer.from("3") });
    apply("compact", { revision: 3 });
    await store.waitForReclaim();
    expect(read("a", 3)).toEqual(["2 2"]);
    expect(read("a", 4)).toEqual(["3 3"]);
    expect(store.history(1, 10).versions.length).toBe(2);
  });

  it("does not affect a hash that is being computed at the same time", async () => {
    const { store, apply } = open();
    const keys = Array.from({ length: 1000 }, (_, at) => `k${1000 + at}`);
    for (const key of keys) apply("put", { key });
    for (const key of keys) apply("deleteRange", { key });
    const alone = await store.hash(0);
    const beside = store.hash(0);
    expect(beside).toBeInstanceOf(Promise);
    apply("compact", { revision: store.revision });
    await store.waitForReclaim();
    expect(await beside).toBe(alone);
    expect(await store.hash(0)).not.toBe(alone);
  });

  it("forgets a deleted key, whose version then starts again at 1", async () => {
    const { store, apply, read } = open();
    apply("put", { key: "a" });
    apply("deleteRange", { key: "a" });
    apply("put", { key: "b" });
    const { sizeBytes } = store;
    apply("compact", { revision: 3 });
    await store.waitForReclaim();
    // A watch that begins at the compacted revision must still be told of the deletion.
    expect(store.history(3, 10).versions.length).toBe(2);
    apply("compact", { revision: 4 });
    await store.waitForReclaim();
    expect(store.history(1, 10).versions.length).toBe(1);
    expect(store.sizeBytes).toBe(sizeBytes / 3);
    apply("put", { key: "a", value: Buffer.from("1") });
    expect(read("a", 5)).toEqual(["1 1"]);
    expect(read("a", 4)).toEqual([]);
  });

  it("keeps only the live revisions of a long history, in order", async () => {
    const { store, apply } = open();
    for (let at = 0; at < 10_000; at++) apply("put", { key: `k${at % 100 === 0 ? at : 1}` });
    apply("compact", { revision: 10_001 });
    await store.waitForReclaim();
    const { versions: found } = store.history(1, 20_000);
    expect(found.length).toBe(101);
    expect(found.map(({ modRevision }) => modRevision)).toEqual(
      found.map(({ modRevision }) => modRevision).toSorted((a, b) => a - b),
    );
  });
});
