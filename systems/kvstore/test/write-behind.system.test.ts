import { expect, it, onTestFinished } from "vitest";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { openStore } from "../src/store/store.ts";
import { tempDir } from "./support/fixtures.ts";

it("a store that has flushed several entries together opens at the last of them", async () => {
  const options = { dir: tempDir(), writeDelayMs: 1e9 };
  const store = await openStore(options);
  const command = encodeEntry(Date.now(), [operation("increment", "n", "1")]);
  for (const index of [1, 2, 3]) store.apply([{ epoch: 1, index, command }]);
  await store.close();
  const reopened = await openStore(options);
  onTestFinished(() => reopened.close());
  expect(reopened.applied()).toEqual({ epoch: 1, index: 3 });
});
