import { expect, test } from "vitest";
import { reduce } from "../../pages/src/api/live.tsx";

const before = {
  isReady: true,
  isConnected: true,
  wasGreeted: false,
  chain: undefined,
  blocks: [],
  generation: 3,
  payments: 1,
  pace: "",
  watch: () => undefined,
};

test("a page reloads its data when its event stream reconnects", () => {
  const first = reduce(before, "hello", "{}");
  expect(first).toMatchObject({ generation: 3, payments: 1 });
  expect(reduce(first, "hello", "{}")).toMatchObject({ generation: 4, payments: 2 });
});
