/** How often idle watches report their revision, with etcd's bounds. */
import { expect, it } from "vitest";
import { progressInterval } from "../src/node/progress-interval.ts";

it.each([
  [0, 600_000],
  [1, 100],
  [5000, 5000],
])("a configured watch progress interval of %i ms becomes %i ms", (configured, used) => {
  expect(progressInterval(configured)).toBe(used);
});
