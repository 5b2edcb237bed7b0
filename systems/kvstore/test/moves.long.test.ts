/** Moves between replicated shards, whose primaries are replaced in the middle of each step while clients write. */
import { until } from "@coracle/testing";
import { expect, it } from "vitest";
import { messageOf } from "../src/errors.ts";
import type { ShardRecord } from "../src/shards/record.ts";
import type { Group, Member } from "./support/group.ts";
import { callOn, connectTo, ShardedStore, shardsOf } from "./support/shards.ts";

/** In slots of both shards. */
const COUNTERS = ["{a}count", "{b}count"];
const KEYS = 9000;

/** Raises a counter until it is told to stop. Returns the lowest and the highest value that it may have by then. */
async function raise(store: ShardedStore, key: string, stop: AbortSignal): Promise<readonly [number, number]> {
  let [lowest, highest] = [0, 0];
  while (!stop.aborted) {
    const reply = await callOn(await store.ownerOf(key), "INCR", key).catch(messageOf);
    if (typeof reply === "string") highest += /^(TRYAGAIN|MOVED|CLUSTERDOWN)/.test(reply) ? 0 : 1;
    else {
      expect(Number(reply)).toBeGreaterThan(lowest);
      expect(Number(reply)).toBeLessThanOrEqual(highest + 1);
      [lowest, highest] = [Number(reply), Number(reply)];
    }
  }
  return [lowest, highest];
}

/** Stops the primary as soon as it has applied such a record, and starts it again once another leads. */
async function replaceAt(store: ShardedStore, shard: number, isDue: (record: ShardRecord) => boolean): Promise<void> {
  const group = store.groups[shard] as Group;
  const primary = await group.settled();
  const { store: data } = primary.replica;
  const { onRecord } = data;
  await new Promise<void>((resolve) => {
    data.onRecord = () => {
      onRecord?.();
      if (!isDue(data.ownership.record as ShardRecord)) return;
      data.onRecord = onRecord;
      resolve(primary.stop());
    };
  });
  await group.primary();
  await store.start(shard, primary.id);
}

const STEPS: readonly (readonly [role: "source" | "target", isDue: (record: ShardRecord) => boolean])[] = [
  ["target", ({ incoming }) => incoming?.batches === 1],
  ["source", ({ outgoing }) => outgoing?.stage === "frozen"],
  ["target", ({ incoming }) => incoming?.isSealed === true],
  ["source", ({ outgoing }) => outgoing?.stage === "released"],
];

it("a slot migration loses no write if a primary is replaced in any of its four phases", async () => {
  await using store = await ShardedStore.create({ shards: 2, members: 2, wanted: 1 });
  await store.balanced();
  await using client = await connectTo(await store.primary(0));
  await client.callAll(Array.from({ length: KEYS }, (_, i) => ["SET", `key-${i}`, "v"]));
  const stop = new AbortController();
  const raised = Promise.all(COUNTERS.map((key) => raise(store, key, stop.signal)));
  for (const [round, [role, isDue]] of STEPS.entries()) {
    const [source, target] = round % 2 === 0 ? [0, 1] : [1, 0];
    await Promise.all(store.groups.map((group) => group.settled()));
    const replaced = replaceAt(store, role === "source" ? source : target, isDue);
    store.want(round % 2 === 0 ? 2 : 1);
    await replaced;
    await store.balanced();
  }
  stop.abort();
  for (const [i, [lowest, highest]] of (await raised).entries()) {
    const value = Number(await callOn(await store.primary(0), "GET", COUNTERS[i] as string));
    expect([value > 0, value >= lowest, value <= highest]).toEqual([true, true, true]);
  }
  const sizes = (): number[] => store.groups.flatMap(({ members }) => members.map(storedKeys));
  await until(() => sizes().join() === [KEYS + 2, KEYS + 2, 0, 0].join(), "each replica to have its shard's keys");
}, 240_000);

it("a slot migration moves no more keys to a shard than its maxmemory allows under noeviction", async () => {
  await using store = await ShardedStore.create({ shards: 2, wanted: 1 });
  await store.balanced();
  const [source, target] = [await store.primary(0), await store.primary(1)];
  await callOn(source, "SET", "{a}long", Buffer.alloc(200_000));
  await callOn(target, "CONFIG", "SET", "maxmemory", "100000");
  store.want(2);
  await until(() => /gave up its last move: .* maxmemory/.test(shardsOf(source).progress().waitsFor.join()));
  expect(shardsOf(target).ownedSlots).toBe(0);
  await callOn(target, "CONFIG", "SET", "maxmemory", "1000000");
  await store.balanced();
});

const storedKeys = ({ replica }: Member): number => replica.store.ownership.keys.size;

it("a slot migration is aborted, reported and cleaned up when the target's disk fills", async () => {
  await using store = await ShardedStore.create({ shards: 2, wanted: 1 });
  await store.balanced();
  const [source, target] = [await store.primary(0), await store.primary(1)];
  await callOn(source, "SET", "{a}long", Buffer.alloc(3_000_000));
  await callOn(source, "SET", "{a}first", "v");
  let isFull = false;
  const refusal = (): string | undefined => {
    isFull ||= (target.replica.store.ownership.record?.incoming?.batches ?? 0) >= 2;
    return isFull ? "the disk is full" : undefined;
  };
  Object.assign(target.replica.disk, { refusal });
  store.want(2);
  const sentence = "shard 0 gave up its last move: shard 1 takes no slots: the disk is full";
  await until(() => shardsOf(source).progress().waitsFor.includes(sentence));
  await until(() =>
    shardsOf(source)
      .progress()
      .shards.every(({ isBusy }) => !isBusy),
  );
  const { parts } = target.replica.store.ownership.space;
  await expect
    .poll(() => [storedKeys(target), [...parts.rows({})].filter(({ stored }) => stored.length > 1000)])
    .toEqual([0, []]);
  expect(await callOn(source, "STRLEN", "{a}long")).toBe(3_000_000);
});
