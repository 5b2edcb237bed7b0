/** Commands on a hash whose fields have times to live, as in Redis 7.4 and Valkey 9. */
import type { Prediction } from "../commands.ts";
import { sum } from "./collections.ts";
import { type Draw, drawExpiry, type Expiry, exists, expiryHolds, type Rows, secondsOf, type Words } from "./draw.ts";

/** `ttl` is in units, and 0 for none. */
export type ExpiringFields = Record<string, { number: number; ttl: number }>;

const NO_FIELD = -2;
const NO_TTL = -1;
const REMOVED = 2;

const textOf = (hash: ExpiringFields, field: string): string | null => hash[field]?.number.toString() ?? null;
const textsIn = ({ value, fields }: Draw<ExpiringFields>) => fields.map((field) => textOf(value, field));
const listed = ({ fields }: Draw<ExpiringFields>) => ["FIELDS", fields.length, ...fields];
const pairsIn = ({ fields, number }: Draw<ExpiringFields>) => fields.flatMap((field) => [field, number]);

/** Returns how many of the fields there were. */
const remove = ({ value, fields }: Draw<ExpiringFields>): number =>
  sum(fields.map((field) => Number(field in value && delete value[field])));

/**
 * Versions differ in what they answer for a key that does not exist. And Redis 7.4 and 8 give a new time to a field that
 * has expired, unless they have removed it yet.
 */
const mayGetTime = ({ value, fields, mayBeExpired }: Draw<ExpiringFields>): boolean =>
  exists(value) && (!mayBeExpired || fields.every((field) => field in value));

function setEx(draw: Draw<ExpiringFields>, { words, ttlAfter }: Expiry): Prediction<Words> {
  const { key, value, fields, number, random } = draw;
  const condition = random.pick([[], [], ["FNX"], ["FXX"]]);
  const isSet = fields.every((field) => condition[0] !== (value[field] ? "FNX" : "FXX"));
  for (const field of isSet ? fields : []) value[field] = { number, ttl: ttlAfter(value[field]?.ttl ?? 0) };
  return [["HSETEX", key, ...condition, ...words, "FIELDS", fields.length, ...pairsIn(draw)], Number(isSet)];
}

/** An operation of its own, so that it can be left out for the versions that get it wrong. */
export const HSETEX_KEEPTTL = "HSETEX with KEEPTTL";

export const expiringHashes: Rows<ExpiringFields> = {
  HSET(draw) {
    const { key, value, fields, number } = draw;
    const added = fields.filter((field) => !value[field]).length;
    for (const field of fields) value[field] = { number, ttl: 0 };
    return [["HSET", key, ...pairsIn(draw)], added];
  },
  HSETNX({ key, value, field, number }) {
    const isNew = !value[field];
    value[field] ??= { number, ttl: 0 };
    return [["HSETNX", key, field, number], Number(isNew)];
  },
  HINCRBY({ key, value, field, number }) {
    value[field] ??= { number: 0, ttl: 0 };
    value[field].number += number;
    return [["HINCRBY", key, field, number], value[field].number];
  },
  HGET: ({ key, value, field }) => [["HGET", key, field], textOf(value, field)],
  HMGET: (draw) => [["HMGET", draw.key, ...draw.fields], textsIn(draw)],
  HEXISTS: ({ key, value, field }) => [["HEXISTS", key, field], Number(field in value)],
  HDEL: (draw) => [["HDEL", draw.key, ...draw.fields], remove(draw)],
  HEXPIRE(draw) {
    const { key, value, fields, ttl, random } = draw;
    const condition = random.pick([[], [], [], ["NX"], ["XX"], ["GT"], ["LT"]] as const);
    const holds = fields.map((field) => expiryHolds(condition[0], value[field]?.ttl ?? 0, ttl));
    if (!mayGetTime(draw) || holds.includes(undefined)) return undefined;
    const codes = fields.map((field, n) => {
      if (value[field] && holds[n]) value[field].ttl = ttl;
      return value[field] ? Number(holds[n]) : NO_FIELD;
    });
    return [["HEXPIRE", key, secondsOf(ttl), ...condition, ...listed(draw)], codes];
  },
  HEXPIREAT(draw) {
    if (!mayGetTime(draw)) return undefined;
    const codes = draw.fields.map((field) => (draw.value[field] ? REMOVED : NO_FIELD));
    remove(draw);
    return [["HEXPIREAT", draw.key, 1, ...listed(draw)], codes];
  },
  HPERSIST(draw) {
    const { key, value, fields } = draw;
    if (!exists(value)) return undefined;
    const codes = fields.map((field) => (value[field] ? (value[field].ttl > 0 ? 1 : NO_TTL) : NO_FIELD));
    for (const field of fields) if (value[field]) value[field].ttl = 0;
    return [["HPERSIST", key, ...listed(draw)], codes];
  },
  HSETEX(draw) {
    const expiry = drawExpiry(draw, "KEEPTTL");
    return expiry.words[0] === "KEEPTTL" ? undefined : setEx(draw, expiry);
  },
  [HSETEX_KEEPTTL]: (draw) => setEx(draw, { words: ["KEEPTTL"], ttlAfter: (old) => old }),
  HGETEX(draw) {
    const { key, value, fields } = draw;
    if (!exists(value)) return undefined;
    const expiry = drawExpiry(draw, "PERSIST");
    for (const field of fields) if (value[field]) value[field].ttl = expiry.ttlAfter(value[field].ttl);
    return [["HGETEX", key, ...expiry.words, ...listed(draw)], textsIn(draw)];
  },
  HGETDEL(draw) {
    const texts = textsIn(draw);
    remove(draw);
    return [["HGETDEL", draw.key, ...listed(draw)], texts];
  },
};
