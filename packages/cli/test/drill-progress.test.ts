import { expect, it } from "vitest";
import { createProgressFormatter } from "../src/drill/drill-progress.ts";

const slice = (atMs, writes) => ({ atMs, reads: 1, writes, failures: 0 });

it("a drill's progress line shows the throughput, the leader, and how long no write has succeeded", () => {
  const line = createProgressFormatter();
  const first = { atMs: 210, slices: [slice(0, 9), slice(100, 9), slice(200, 1)], faults: [], leader: "a-0" };
  expect(line(first)).toBe("100 operations/s, a-0 leads");
  const later = { atMs: 1_500, slices: [slice(1_300, 0), slice(1_400, 0)], faults: [], leader: undefined };
  expect(line(later)).toBe("10 operations/s, nobody leads, 1.2 s without a write");
});
