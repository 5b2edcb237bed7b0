import { buffer } from "node:stream/consumers";
import { setImmediate as nextTurn } from "node:timers/promises";
import { unpaced } from "@coracle/base/integrity";
import { describe, expect, it, onTestFinished } from "vitest";
import { operation } from "../src/store/apply/operations.ts";
import { restoreOperation } from "../src/store/apply/staged-restore.ts";
import type { IndexLimits } from "../src/store/deferred-index/catch-up.ts";
import { encodeEntry, encodeOperation, type Operation } from "../src/store/encoding/entry.ts";
import { storedValue } from "../src/store/encoding/value.ts";
import { PAGES_FORMAT } from "../src/store/page-copy/pieces.ts";
import { openStore, type Store } from "../src/store/store.ts";
import { tempDir } from "./support/fixtures.ts";
import { seededRandom } from "./support/seeded-random.ts";

const EXPIRY = 2 ** 44;
const SMALL: IndexLimits = { minEntries: 1, windowWeight: 20_000, stepEntries: 25 };

async function open(indexLimits: IndexLimits, dir = tempDir()) {
  const store = await openStore({ dir, writeDelayMs: 60_000, transactionChanges: 60, indexLimits });
  onTestFinished(() => store.close());
  return store;
}

const apply = (store: Store, ...operations: Operation[]) =>
  store.apply([{ epoch: 1, index: store.applied().index + 1, command: encodeEntry(1000, operations) }]);
const pagesOf = async (store: Store) => buffer((await store.snapshot("a test", PAGES_FORMAT)).chunks);
const keyOf = (number: number) => `é${`${number}`.padStart(5, "0")}`;
const rowOf = (number: number, expiresAt?: number) => [keyOf(number), storedValue(Buffer.from("v"), expiresAt)];

describe("the expiry index of a restore", () => {
  it("lags behind the rows, and is complete at the last step, also after a restart", async () => {
    const store = await open(SMALL);
    apply(store, restoreOperation("resume", "id"), restoreOperation("add", "id", ["0", ...rowOf(0, EXPIRY + 1)]));
    await store.flush();
    apply(store, restoreOperation("add", "id", ["1", ...rowOf(1, EXPIRY)]));
    await store.close();
    const restarted = await open(SMALL, store.dir);
    expect(restarted.stagedScratch().scratch().count()).toMatchObject({ size: 2, expiring: 1 });
    apply(restarted, restoreOperation("finish", "id", ["2"]));
    expect([restarted.expiring, restarted.expiries(9)]).toEqual([2, [EXPIRY, EXPIRY + 1]]);
  });

  it.each([1, 2, 3, 4])("ends like one that never lags, whatever comes between (seed %i)", async (seed) => {
    const random = seededRandom(seed);
    const twin = await open({ ...SMALL, minEntries: Infinity });
    let store = await open(SMALL);
    let [id, keys] = ["", 0];
    const step = (name: Parameters<typeof restoreOperation>[0], ...args: (string | Buffer)[]) => {
      const each = restoreOperation(name, id, [`${twin.staged?.parts}`, ...args]);
      expect(apply(store, each)).toEqual(apply(twin, each));
    };
    const rows = (length: number, next: () => number) =>
      Array.from({ length }, () => rowOf(next(), random(4) ? EXPIRY + random(999) : undefined)).flat();
    const recent = () => Math.max(0, keys - random(200));
    const comparePages = async () => expect((await pagesOf(store)).equals(await pagesOf(twin))).toBe(true);
    const rare = [
      comparePages,
      () => store.scrub(unpaced),
      () => store.flushStaged(),
      () => store.compact({ disk: { fits: () => true, freeBytes: Infinity } }),
      async () => {
        await store.close();
        store = await open(SMALL, store.dir);
      },
    ];
    for (const end of ["finish", "drop", "finish", "suspend", "finish"] as const) {
      [id, keys] = [`${twin.applied().index}`, 0];
      step("resume");
      for (let batch = 0; batch < 20; batch++) {
        step("add", ...rows(30, () => keys++));
        if (random(2)) step("add", ...rows(5, recent));
        if (random(2)) step("perform", encodeOperation(operation("remove", keyOf(recent()))));
        await (random(3) ? store.flush() : nextTurn());
        await rare[random(40)]?.();
      }
      step(end);
      expect([store.expiring, store.expiries(999)]).toEqual([twin.expiring, twin.expiries(999)]);
      expect(store.expiring).toBeGreaterThan(300);
    }
    await comparePages();
  });
});
