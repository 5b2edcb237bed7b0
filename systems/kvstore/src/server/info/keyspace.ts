/** INFO's section about keys. */
import { DATABASES } from "../../store/databases/directory.ts";
import { expiryIn } from "../../store/encoding/value.ts";
import type { RangeQuery, ReadableDatabase, ReadableKeyspace, Row } from "../../store/keyspace.ts";
import type { Store } from "../../store/store.ts";
import { randomPositionBetween } from "../cursors.ts";
import type { ServerContext } from "../session/context.ts";
import type { Fields } from "./fields.ts";

/** Up to this many expiries are all read. With more, the average is estimated from a sample, as in Redis. */
const MAX_LOOKED_AT = 1000;
const SAMPLES = 64;
/** The average of more keys than this is reused for a while. */
const FEW = 16;
const MAX_AGE_MS = 5000;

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

/** The mean expiry of each database, with the time and the count of expiring keys at which it was found. */
const MEANS = new WeakMap<object, { readonly expiresAt: number; readonly now: number; readonly expiring: number }[]>();

/** Like that of Redis, the average of many keys lags a little. It takes longer to find than the rest of INFO. */
function averageTtl(store: Pick<Store, "expiries">, space: ReadableDatabase, expiring: number): number {
  if (expiring === 0) return 0;
  const { timeMs: now, index } = space;
  const means = MEANS.get(store) ?? [];
  let mean = expiring > FEW ? means[index] : undefined;
  if (!mean || Math.abs(now - mean.now) > MAX_AGE_MS || Math.abs(expiring - mean.expiring) > expiring / 2)
    mean = { expiresAt: now + measureTtl(store, space, expiring), now, expiring };
  means[index] = mean;
  MEANS.set(store, means);
  return Math.max(0, mean.expiresAt - now);
}

function measureTtl(store: Pick<Store, "expiries">, space: ReadableDatabase, expiring: number): number {
  const sampled = expiring > MAX_LOOKED_AT ? sampleOf(space) : [];
  const expiries = sampled.length > 0 ? sampled : store.expiries(MAX_LOOKED_AT, space.index);
  const sum = expiries.reduce((total, expiresAt) => total + Math.max(0, expiresAt - space.timeMs), 0);
  return expiries.length === 0 ? 0 : Math.round(sum / expiries.length);
}

/** The expiries of keys after random positions between the first and the last key. */
function sampleOf(space: ReadableKeyspace): number[] {
  const [first, last] = [firstRow(space, {}), firstRow(space, { isReverse: true })];
  if (!first || !last) return [];
  const starts = Array.from({ length: SAMPLES }, () => randomPositionBetween(first.key, last.key));
  return starts.flatMap((start) => {
    const row = firstRow(space, { start });
    return (row && expiryIn(row.stored)) ?? [];
  });
}

function firstRow(space: ReadableKeyspace, query: RangeQuery): Row | undefined {
  for (const row of space.range(query)) return row;
  return undefined;
}
