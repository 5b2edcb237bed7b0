import { expect, it, vi } from "vitest";
import { silentLogger } from "../src/driver/clock.ts";
import { staleAnnotationRemover } from "../src/driver/stale-annotations.ts";

it.each([
  ["in-sync-without", 1],
  ["coracle.dev/skip-entry", 0],
])("%s is removed only by a serving primary", (key, writesAtOnce) => {
  let now = 0;
  const annotate = vi.fn(async (_: () => object) => {});
  const election = { term: {}, observed: { annotations: { [key]: "x" } }, annotate };
  const tick = staleAnnotationRemover({
    election,
    annotation: "in-sync",
    clock: { now: () => now },
    logger: silentLogger,
  } as never);
  for (now of [0, 60_000]) tick(false);
  expect(annotate).not.toHaveBeenCalled();
  tick(true);
  expect(annotate).toHaveBeenCalledTimes(writesAtOnce);
  now += 10_000;
  tick(true);
  expect(annotate.mock.calls.map(([change]) => change())).toEqual([{ [key]: null }]);
});
