import { expect, test } from "vitest";
import { merged, reduce } from "../../pages/src/api/live.tsx";
import { blockView, fakeBackend } from "./support/fake-backend.ts";

const before = {
  isReady: true,
  isConnected: true,
  isReconnect: false,
  chain: undefined,
  blocks: [],
  generation: 3,
  payments: 1,
  revision: "",
  watch: () => undefined,
};

test("a page reloads its data when its event stream reconnects", () => {
  const first = reduce(before, "hello", "{}");
  expect(first).toMatchObject({ generation: 3, payments: 1 });
  expect(reduce(first, "hello", "{}")).toMatchObject({ generation: 4, payments: 2 });
});

test("a block event does not change the page's chain state if that already includes the block", () => {
  const chain = fakeBackend(30).chain();
  expect(reduce({ ...before, chain }, "block", JSON.stringify({ block: blockView(29) })).chain).toEqual(chain);
});

test("the list of blocks includes loaded ones whose events were missed", () => {
  const blocks = merged([33, 31].map(blockView), [34, 33, 32, 31, 30].map(blockView));
  expect(blocks.map(({ height }) => height)).toEqual([34, 33, 32, 31, 30]);
});
