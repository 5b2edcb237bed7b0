/** Intersections and differences give the same result whether collections are merged, searched or read into a table. */
import { expect, it, onTestFinished } from "vitest";
import { operation } from "../src/store/apply/operations.ts";
import { MEMBERS, readMembers } from "../src/store/collections/members.ts";
import { commonMembers, ownMembers } from "../src/store/collections/members-join.ts";
import { CollectionParts } from "../src/store/collections/parts.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { LONG, metered, NO_LIMITS, unlessLong, WorkMeter } from "../src/store/meter.ts";
import { openStore } from "../src/store/store.ts";
import { tempDir } from "./support/fixtures.ts";
import { seededRandom } from "./support/seeded-random.ts";

/** Hashes stand for sets here, since their values show which collection a member came from. */
async function openHashes() {
  const store = await openStore({ dir: tempDir(), writeDelayMs: 1e9 });
  onTestFinished(() => store.close());
  let index = 0;
  const edit = (...args) =>
    store.apply([{ epoch: 1, index: ++index, command: encodeEntry(1, [operation("edit", ...args)]) }]);
  const add = (key, names) => edit("hset", key, ...names.flatMap((name) => [name, `${key}:${name.length}`]));
  const hashes = (keys, space = store.reader()) => keys.map((key) => readMembers(space, Buffer.from(key), "hash"));
  return { store, edit, add, hashes };
}

const numbers = (count, step = 1) => Array.from({ length: count }, (_, n) => String(n * step));

it.each([1, 2, 3, 4])("agrees with plain sets, on disk, in memory and cached (seed %i)", async (seed) => {
  const { store, edit, add, hashes } = await openHashes();
  const random = seededRandom(seed);
  const pick = (items) => items[random(items.length)];
  const pool = numbers(1500).map((name) => name.padEnd(pick([0, 0, 0, 0, 0, 0, 200, 201, 1025]), "x"));
  const sizes = { tiny: 5, packed: 60, small: 300, large: 900, larger: 1500, largest: 5000, none: 0 };
  const model = Object.fromEntries(Object.keys(sizes).map((key) => [key, new Set()]));
  for (let round = 0; round < 4; round++) {
    for (const [key, size] of Object.entries(sizes).filter(([, size]) => size > 0)) {
      const choices = size < 100 ? pool.filter((name) => name.length < 10).slice(0, 100) : pool;
      const added = Array.from({ length: Math.ceil(size / 4) }, () => pick(choices));
      add(key, added);
      edit("hdel", key, added[0]);
      for (const name of added) model[key].add(name);
      model[key].delete(added[0]);
    }
    if (round % 2 === 1) await store.flush();
    for (let call = 0; call < 25; call++) {
      const keys = Array.from({ length: pick([1, 2, 2, 3, 4]) }, () => pick(Object.keys(sizes)));
      const [[walked, ...others], [first, ...rest]] = [hashes(keys), keys];
      const common = Array.from(commonMembers(walked, others, false), ([name, value, valueAt]) =>
        [name, value, ...rest.map((_, i) => valueAt(i))].join(),
      );
      const wanted = [...model[first]].filter((name) => rest.every((key) => model[key].has(name)));
      expect(common.sort()).toEqual(
        wanted.map((name) => [name, ...keys.map((key) => `${key}:${name.length}`)].join()).sort(),
      );
      const own = [...model[first]].filter((name) => !rest.some((key) => model[key].has(name)));
      expect(Array.from(ownMembers(walked, others), ([name]) => String(name)).sort()).toEqual(own.sort());
    }
  }
});

it("a merge finds a long member that an earlier version stored with the checksum 0", async () => {
  const { store, add, hashes } = await openHashes();
  const long = "x".repeat(201);
  for (const key of ["old", "new"]) add(key, [long, ...numbers(20)]);
  const space = store.scratch(0);
  const parts = new CollectionParts(space.parts, 1);
  const part = [...parts.range(MEMBERS)].find(({ key }) => key.length > 200);
  parts.put(MEMBERS, Buffer.from(part.key).fill(0, 0, 4), Buffer.from(part.value));
  parts.remove(MEMBERS, part.key);
  const [a, b] = hashes(["old", "new"], space);
  expect([[...commonMembers(a, [b], false)].length, [...commonMembers(b, [a], false)].length]).toEqual([21, 21]);
});

it("comparing two large collections costs less than reading both, and is not begun if it would be given up", async () => {
  const { store, add, hashes } = await openHashes();
  add("a", numbers(3000));
  add("b", numbers(3000, 2));
  await store.flush();
  const [a, b] = hashes(["a", "b"]);
  const [reading, comparing, refused] = [1, 2, 3].map(() => new WorkMeter(NO_LIMITS));
  const compare = () => [...commonMembers(a, [b], false)];
  metered(reading, () => [...a.all(), ...b.all()]);
  expect(metered(comparing, compare)).toHaveLength(1500);
  expect(comparing.steps).toBeLessThan(reading.steps);
  expect(comparing.bytes).toBeLessThan(0.6 * reading.bytes);
  expect(unlessLong({ ...NO_LIMITS, longSteps: 2 * 11_000 }, () => metered(refused, compare))).toBe(LONG);
  expect(refused.steps).toBe(0);
});
