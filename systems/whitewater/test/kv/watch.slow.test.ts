import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { prefixEnd } from "../../src/kv/keys.ts";
import type { WatchEvent } from "../../src/kv/types.ts";
import { FIRST_KEYS, TURN_KEYS } from "../../src/store/steps.ts";
import { localKv } from "./local-raft.ts";
import { Reader, turn, until } from "./reader.ts";

describe("very many watches, or very many changes", () => {
  const many = 6000;
  const mostAtOnce = FIRST_KEYS + TURN_KEYS;

  it("many watches of one key are notified over several event-loop turns, and each gets all changes in order", async () => {
    const { kv } = localKv();
    const readers = Array.from({ length: many }, () => new Reader(kv, { key: "a" }));
    const toldOf = (): number => readers.reduce((sum, { seen }) => sum + seen.length, 0);
    await kv.put({ key: "a" });
    const last = readers.at(-1)!;
    expect([last.seen.length, last.watcher.isCurrent()]).toEqual([0, false]);
    await kv.put({ key: "a" });
    const late = new Reader(kv, { key: "a" });
    let [before, max] = [toldOf(), 0];
    await until(() => {
      const now = toldOf();
      max = Math.max(max, now - before);
      before = now;
      return last.watcher.isCurrent();
    });
    expect(max).toBeLessThanOrEqual(mostAtOnce);
    expect(new Set(readers.map(({ story }) => story.join()))).toEqual(new Set(["put a@2,put a@3"]));
    expect(late.seen).toEqual([]);
    await kv.put({ key: "a" });
    await until(() => late.seen.length > 0);
    expect([late.story, last.story.at(-1)]).toEqual([["put a@4"], "put a@4"]);
  });

  it("watches that lag far behind catch up over several event-loop turns", async () => {
    const { kv } = localKv();
    for (let at = 0; at < 500; at++) await kv.put({ key: "a" });
    const readers = Array.from({ length: 100 }, () => new Reader(kv, { key: "a", startRevision: 1 }));
    const toldOf = (): number => readers.reduce((sum, { seen }) => sum + seen.length, 0);
    let [before, max] = [0, 0];
    await until(() => {
      const now = toldOf();
      max = Math.max(max, now - before);
      before = now;
      return now === 500 * readers.length;
    });
    expect(max).toBeLessThanOrEqual(mostAtOnce + 500);
  });

  it("the changes of one revision reach a watch as one batch, before those of the next", async () => {
    const { kv, store } = localKv();
    const puts = Array.from({ length: many }, (_, at) => ({ key: `k${String(at).padStart(5, "0")}` }));
    for (const put of puts) await kv.put(put);
    const reader = new Reader(kv, { key: "k", rangeEnd: "l" });
    await kv.deleteRange({ key: "k", rangeEnd: "l" });
    await kv.put({ key: "k" });
    await until(() => reader.batches.length === 2);
    expect(reader.batches.map((batch) => [batch.length, new Set(batch).size])).toEqual([
      [many, 1],
      [1, 1],
    ]);
    expect(reader.batches[1]).toEqual([store.revision]);
  });
});

const key = fc.constantFrom("a", "aa", "ab", "b", "ba", "c\xff", "c\xff\xff");
const range = fc.oneof(
  key.map((key) => ({ key, rangeEnd: "" })),
  fc.constantFrom("a", "b", "c\xff").map((key) => ({ key, rangeEnd: prefixEnd(key) })),
  fc.constantFrom("\0", "b").map((key) => ({ key, rangeEnd: "\0" })),
  fc.constant({ key: "aa", rangeEnd: "ba" }),
);
const action = fc.oneof(
  { weight: 5, arbitrary: fc.record({ put: key }) },
  { weight: 2, arbitrary: fc.record({ remove: range }) },
  { weight: 3, arbitrary: fc.record({ watch: range, back: fc.nat(5) }) },
  { weight: 3, arbitrary: fc.record({ toggle: fc.nat(9) }) },
  { weight: 2, arbitrary: fc.constant({ turn: true }) },
);

describe("watches", () => {
  it("see exactly what happened in their range, in order, however slow their readers are", async () => {
    await fc.assert(
      fc.property(fc.array(action, { minLength: 10, maxLength: 80, size: "max" }), async (actions) => {
        const { kv } = localKv();
        const all = new Reader(kv, { key: "\0", rangeEnd: "\0" });
        const readers: { reader: Reader; covers: (event: WatchEvent) => boolean }[] = [];
        for (const one of actions) {
          if ("put" in one) await kv.put({ key: one.put });
          else if ("remove" in one) await kv.deleteRange(one.remove);
          else if ("watch" in one) {
            const startRevision = Math.max(1, kv.status().revision + 1 - one.back);
            readers.push({
              reader: new Reader(kv, { ...one.watch, startRevision }),
              covers: ({ kv: { key, modRevision } }) => modRevision >= startRevision && isIn(key, one.watch),
            });
          } else if ("toggle" in one) toggle(readers[one.toggle % Math.max(1, readers.length)]?.reader);
          else await turn();
        }
        for (const { reader } of readers) reader.resume();
        await until(() => readers.every(({ reader }) => reader.watcher.isCurrent()));
        for (const { reader, covers } of readers)
          expect(reader.story).toEqual(
            all.seen.filter(covers).map(({ type, kv }) => `${type} ${kv.key}@${kv.modRevision}`),
          );
        kv.stop();
      }),
      { numRuns: 150 },
    );
  });
});

const isIn = (key: string, { key: from, rangeEnd }: { key: string; rangeEnd: string }): boolean =>
  rangeEnd === "" ? key === from : key >= from && (rangeEnd === "\0" || key < rangeEnd);

function toggle(reader: Reader | undefined): void {
  if (reader === undefined) return;
  if (reader.accepts) reader.accepts = false;
  else reader.resume();
}
