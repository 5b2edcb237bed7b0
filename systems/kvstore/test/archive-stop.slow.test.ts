import { eventually } from "@coracle/testing";
import { expect, it } from "vitest";
import { startArchive } from "./support/archive.ts";
import { callOn, ShardedStore } from "./support/shards.ts";

it("archives every acknowledged write when all stop: also a successor's, and those of a shard that stops later", async () => {
  await using store = await ShardedStore.create({ shards: 2, wanted: 2, members: 2 });
  await store.balanced();
  await using archive = await startArchive(store);
  for (const [shard, key] of ["b", "a"].entries()) {
    await (await store.primary(shard)).stop();
    const successor = await store.primary(shard);
    await eventually(() => callOn(successor, "SET", key, "last"));
    await successor.stop();
  }
  await archive.stopAgent();
  expect(await archive.stringsAt()).toEqual(["a=last", "b=last"]);
});
