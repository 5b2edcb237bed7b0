import { expect, it } from "vitest";
import { upTo } from "../src/store/collections/bounds.ts";
import { SortedIds } from "../src/store/memtable/sorted-ids.ts";
import { seededRandom } from "./support/seeded-random.ts";

it.each([0, 3000])("walks agree with a sorted array, from %i ids on, also while another walk is open", (count) => {
  const random = seededRandom(count);
  const anyId = (): string => String(random(20_000)).slice(random(20) === 0 ? 5 : 0);
  const all = new Set(Array.from({ length: count }, anyId));
  const ids = new SortedIds([...all]);
  for (let round = 0; round < 20; round++) {
    const [sorted, from, to] = [[...all].sort(), anyId(), anyId()];
    const open = upTo(600, ids.upwards(from));
    const first = open.next();
    expect([...upTo(600, ids.downwards(to))]).toEqual(
      sorted
        .filter((id) => id <= to)
        .reverse()
        .slice(0, 600),
    );
    expect(first.done ? [] : [first.value, ...open]).toEqual(sorted.filter((id) => id >= from).slice(0, 600));
    for (const id of Array.from({ length: 150 }, anyId)) if (!all.has(id) && all.add(id)) ids.add(id);
  }
  expect([...ids.downwards()].reverse()).toEqual([...all].sort());
});
