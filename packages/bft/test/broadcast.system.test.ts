import { expect, it } from "vitest";
import { BroadcastBatcher, decodeBatch, encodeBatch, MAX_BROADCAST_BYTES } from "../src/driver/broadcast.ts";

const texts = async (bundle: Uint8Array): Promise<string[]> => {
  const found: string[] = [];
  await decodeBatch(bundle, (item) => found.push(Buffer.from(item).toString()));
  return found;
};
const turn = () => new Promise((resolve) => setImmediate(resolve));

it("broadcasts of one event loop turn are sent as one batch, in order", async () => {
  const bundles: Uint8Array[] = [];
  const telling = new BroadcastBatcher((bundle) => bundles.push(bundle));
  const all = Array.from({ length: 100 }, (_, index) => `item ${index}`);
  for (const text of all) telling.add(Buffer.from(text));
  await turn();
  telling.add(Buffer.from("later"));
  telling.add(Buffer.alloc(0));
  await turn();
  expect(bundles).toHaveLength(2);
  expect(await texts(bundles[0])).toEqual(all);
  expect(await texts(bundles[1])).toEqual(["later", ""]);
});

it("batches have a size limit, and a longer message is not sent", async () => {
  const sizes: number[] = [];
  const telling = new BroadcastBatcher((bundle) => sizes.push(bundle.length));
  for (let index = 0; index < 3; index++) telling.add(Buffer.alloc(MAX_BROADCAST_BYTES / 2));
  telling.add(Buffer.alloc(MAX_BROADCAST_BYTES));
  await turn();
  await turn();
  expect(sizes).toEqual(Array(3).fill(MAX_BROADCAST_BYTES / 2 + 4));
});

it("batches that are truncated or too long are refused", async () => {
  const bundle = encodeBatch([Buffer.from("one"), Buffer.from("two")]);
  for (const length of [1, 5, 9, bundle.length - 1])
    await expect(texts(bundle.subarray(0, length))).rejects.toThrow("malformed");
  await expect(texts(Buffer.alloc(MAX_BROADCAST_BYTES + 4))).rejects.toThrow("malformed");
});
