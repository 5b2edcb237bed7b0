/** The CLI's `readrange` and `batchput` for a sharded store, where their keys may be in several shards. */

import { callOnce, followRedirects, type Target } from "../../client/client.ts";
import { KvStoreError, messageOf } from "../../errors.ts";
import { allSettledOrThrow, coverAllSlots, jsonIn, primaryTarget, withAllSlots } from "../../find-shards.ts";
import { itemsOf, OK, type Reply } from "../../reply.ts";
import type { Layout } from "../../server/cluster/layout.ts";
import { slotOf } from "../../shards/slot.ts";

const LAYOUT = ["CLUSTER", "LAYOUT"];

const pairsOf = <T>(items: readonly T[]): (readonly [T, T])[] =>
  items.flatMap((key, index) => (index % 2 === 0 ? [[key, items[index + 1] as T] as const] : []));

/** READRANGE on every shard, merged in key order. Each shard's part is of one moment, and no slot is missed or read twice. */
export function readRange(target: Target, words: readonly string[]): Promise<Reply> {
  return withAllSlots(target, async (owners) => {
    const primaries = owners.map((shard) => primaryTarget(target, shard));
    const answers = await allSettledOrThrow(
      primaries.map((primary) => followRedirects(primary, (client) => client.callAll([LAYOUT, words, LAYOUT]))),
    );
    const servedAt = (index: number) => answers.map((replies) => jsonIn<Layout>(replies[index]).served);
    const [before, after] = [servedAt(0), servedAt(2)];
    if (!coverAllSlots(before) || JSON.stringify(before) !== JSON.stringify(after)) return undefined;
    const pairs = answers.flatMap(([, range]) => pairsOf(itemsOf(range ?? null) as readonly Uint8Array[]));
    return pairs.sort(([a], [b]) => Buffer.compare(a, b)).flat();
  });
}

/** MSET for one slot after another. Only the keys of one slot are written together. */
export async function putBatch(target: Target, [, ...words]: readonly string[]): Promise<Reply> {
  const bySlot = new Map<number, (readonly [string, string])[]>();
  for (const pair of pairsOf(words)) {
    const slot = slotOf(Buffer.from(pair[0]));
    bySlot.set(slot, [...(bySlot.get(slot) ?? []), pair]);
  }
  const written: string[] = [];
  for (const pairs of bySlot.values()) {
    const keys = pairs.map(([key]) => key);
    await callOnce(target, "MSET", ...pairs.flat()).catch((cause: unknown) => {
      if (written.length === 0 || !(cause instanceof KvStoreError)) throw cause;
      const text = `Wrote ${written.join(",")}, but stopped at ${keys.join(",")}: ${messageOf(cause)}`;
      throw new KvStoreError(cause.code, text, { cause });
    });
    written.push(...keys);
  }
  return OK;
}
