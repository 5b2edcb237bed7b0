/** INFO's section about keys. */
import { DATABASES } from "../../store/databases/directory.ts";
import type { RangeQuery, ReadableDatabase, ReadableKeyspace, Row } from "../../store/keyspace.ts";
import type { Store } from "../../store/store.ts";
import { expiryIn } from "../../store/value.ts";
import { randomPositionBetween } from "../cursors.ts";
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
  const [first, last] = [firstRow(space, {}), firstRow(space, { isReverse: true })];
  if (!first || !last) return [];
  const starts = Array.from({ length: SAMPLES }, () => randomPositionBetween(first.key, last.key));
  return starts.flatMap((start) => {
    const row = firstRow(space, { start });
    return (row && expiryIn(row.stored)) ?? [];
  });
}

function firstRow(space: ReadableKeyspace, query: RangeQuery): Row | undefined {
  for (const row of space.range({ ...query, limit: 1 })) return row;
  return undefined;
}
