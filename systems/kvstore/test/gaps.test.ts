/** Walks that jump over tombstones, beside a plain set. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { hashOf } from "../src/store/encoding/key-hash.ts";
import type { RangeQuery } from "../src/store/keyspace.ts";
import { Layer, type LowerLayer } from "../src/store/memtable/layer.ts";
import { Overlay } from "../src/store/memtable/overlay.ts";
import { metered, WorkMeter } from "../src/store/meter.ts";

const VALUE = Buffer.alloc(1);
const keyOf = (n: number) => Buffer.of(n >> 8, n);
const between = (from: number, to: number) => Array.from({ length: to - from }, (_, n) => from + n);
const walk = (layer: Layer, query: RangeQuery) => Array.from(layer.rows(query), ({ key }) => key.readUInt16BE());

function layerOver(count: number): Layer {
  const lower = new Layer(new Overlay(), { rows: () => [] } as unknown as LowerLayer);
  for (const n of between(0, count)) lower.overlay.set(keyOf(n), VALUE);
  return new Layer(new Overlay(), lower);
}

it.each([false, true])(
  "a queue's deletions are not passed again, even behind a stuck entry (reverse: %s)",
  (isReverse) => {
    const layer = layerOver(2000);
    const at = (n: number) => keyOf(isReverse ? 1999 - n : n);
    for (const n of between(1, 1000)) {
      layer.overlay.set(at(n), undefined);
      const meter = new WorkMeter({ maxBytes: 1e9, maxSteps: 1e9 });
      metered(meter, () => {
        const [stuck, oldest] = layer.rows({ isReverse });
        expect([stuck.key, oldest.key]).toEqual([at(0), at(n + 1)]);
      });
      expect(meter.steps).toBeLessThan(20);
    }
  },
);

it("a walk that was suspended during a write does not hide that row from later ones", () => {
  const layer = layerOver(1);
  for (const n of between(1, 30)) layer.overlay.set(keyOf(2 * n), undefined);
  for (const _ of layer.rows({})) layer.overlay.set(keyOf(31), VALUE);
  expect(walk(layer, {})).toEqual([0, 31]);
});

it("walks find exactly the rows that exist, after any writes, rollbacks and sealed memtables", async () => {
  const kind = fc.constantFrom("remove", "remove", "set", "allocate", "allocateResizable", "absorb", "undo", "seal");
  const step = fc.tuple(kind, fc.nat(80), fc.nat(80), fc.nat(40), fc.boolean(), fc.boolean(), fc.boolean());
  const property = fc.property(fc.array(step, { minLength: 40, maxLength: 80 }), (steps) => {
    let layer = layerOver(60);
    const model = new Set(between(0, 60));
    for (const [kind, n, from, length, isReverse, afterStart, includeEnd] of steps) {
      const { overlay } = layer;
      const [key, many, other] = [keyOf(n), between(n, n + length), new Overlay()];
      if (kind === "seal") layer = new Layer(new Overlay(), layer);
      else if (kind === "remove" || kind === "undo") {
        overlay.begin();
        for (const removed of many) overlay.set(keyOf(removed), undefined);
        walk(layer, { start: keyOf(from) });
        if (kind === "undo") overlay.rollBack();
        else for (const removed of many) model.delete(removed);
        overlay.commit();
      } else {
        model.add(n);
        if (kind === "allocate" || kind === "allocateResizable") overlay[kind](key, 1, hashOf(key));
        else (kind === "set" ? overlay : other).set(key, VALUE);
        overlay.absorb(other.image);
      }
      const expected = between(from + Number(afterStart), from + length + Number(includeEnd)).filter((n) =>
        model.has(n),
      );
      const query = { start: keyOf(from), end: keyOf(from + length), isReverse, afterStart, includeEnd };
      expect(walk(layer, query)).toEqual(isReverse ? expected.reverse() : expected);
    }
  });
  await fc.assert(property);
});
