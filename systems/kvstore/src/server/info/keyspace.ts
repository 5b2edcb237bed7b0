/** INFO's section about keys. */
import { DATABASES } from "../../store/databases/directory.ts";
import type { ReadableDatabase, ReadableKeyspace, Row } from "../../store/keyspace.ts";
import type { Store } from "../../store/store.ts";
import { expiryIn } from "../../store/value.ts";
import type { ServerContext } from "../session/context.ts";
import type { Fields } from "./fields.ts";

/** Up to this many expiries are all read. With more, the average is estimated from a sample, as in Redis. */
const MAX_LOOKED_AT = 1000;
const SAMPLES = 64;

export function keyspace({ backend: { store } }: ServerContext): Fields {
  const all = store.reader();
  const databases = Array.from({ length: all.hasDatabases ? DATABASES : 1 }, (_, index) => all.database(index));
  return Object.fromEntries(
    databases.flatMap((space) => {
      const { index } = space;
      const { size, expiring } = store.count(index);
      if (size === 0) return [];
      const [ttl, hashes] = [averageTtl(store, space, expiring), store.countExpiringHashes(index)];
      return [[`db${index}`, `keys=${size},expires=${expiring},avg_ttl=${ttl},subexpiry=${hashes}`]];
    }),
  );
}

function averageTtl(store: Pick<Store, "expiries">, space: ReadableDatabase, expiring: number): number {
  if (expiring === 0) return 0;
  const sampled = expiring > MAX_LOOKED_AT ? sampleOf(space) : [];
  const expiries = sampled.length > 0 ? sampled : store.expiries(MAX_LOOKED_AT, space.index);
  const sum = expiries.reduce((total, expiresAt) => total + Math.max(0, expiresAt - space.now), 0);
  return expiries.length === 0 ? 0 : Math.round(sum / expiries.length);
}

/** The expiries of keys after random positions between the first and the last key. */
function sampleOf(space: ReadableKeyspace): number[] {
  const [first, last] = [one(space, {}), one(space, { isReverse: true })];
  if (!first || !last) return [];
  let same = 0;
  while (same < first.key.length && first.key[same] === last.key[same]) same++;
  const [low, high] = [first.key[same] ?? 0, last.key[same] ?? 0];
  const random = (below: number): number => Math.floor(Math.random() * below);
  const indexes = Array.from({ length: SAMPLES }, () =>
    Buffer.concat([last.key.subarray(0, same), Buffer.of(low + random(high - low + 1), random(256), random(256))]),
  );
  return indexes.flatMap((start) => {
    const row = one(space, { start });
    return (row && expiryIn(row.stored)) ?? [];
  });
}

function one(
  space: ReadableKeyspace,
  query: { readonly start?: Buffer; readonly isReverse?: boolean },
): Row | undefined {
  for (const row of space.range({ ...query, limit: 1 })) return row;
  return undefined;
}
