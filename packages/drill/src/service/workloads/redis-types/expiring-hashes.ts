/** Commands on a hash whose fields have times to live, as in Redis 7.4 and Valkey 9. Each is about one field. */
import { type Draw, exists, type Rows, secondsOf } from "./draw.ts";

/** `ttl` is in units, and 0 for none. */
export type ExpiringFields = Record<string, { number: number; ttl: number }>;

const NO_FIELD = -2;
const NO_TTL = -1;

const textIn = ({ value, field }: Draw<ExpiringFields>): string | null => value[field]?.number.toString() ?? null;

export const expiringHashes: Rows<ExpiringFields> = {
  HSET({ key, value, field, number }) {
    const isNew = !value[field];
    value[field] = { number, ttl: 0 };
    return [["HSET", key, field, number], Number(isNew)];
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
  HGET: (draw) => [["HGET", draw.key, draw.field], textIn(draw)],
  HDEL: ({ key, value, field }) => [["HDEL", key, field], Number(field in value && delete value[field])],
  HEXPIRE({ key, value, field, ttl }) {
    // Versions differ in what they answer for a key that does not exist.
    if (!exists(value)) return undefined;
    if (value[field]) value[field].ttl = ttl;
    return [["HEXPIRE", key, secondsOf(ttl), "FIELDS", 1, field], [value[field] ? 1 : NO_FIELD]];
  },
  HPERSIST({ key, value, field }) {
    if (!exists(value)) return undefined;
    const code = value[field] ? (value[field].ttl > 0 ? 1 : NO_TTL) : NO_FIELD;
    if (value[field]) value[field].ttl = 0;
    return [["HPERSIST", key, "FIELDS", 1, field], [code]];
  },
  HSETEX({ key, value, field, number, ttl, random }) {
    const options = random.pick([["KEEPTTL"], ["EX", secondsOf(ttl)]]);
    const condition = random.pick([[], [], ["FNX"], ["FXX"]]);
    const isSet = condition[0] !== (value[field] ? "FNX" : "FXX");
    if (isSet) value[field] = { number, ttl: options[0] === "EX" ? ttl : (value[field]?.ttl ?? 0) };
    return [["HSETEX", key, ...condition, ...options, "FIELDS", 1, field, number], Number(isSet)];
  },
  HGETEX(draw) {
    const { key, value, field, ttl, random } = draw;
    if (!exists(value)) return undefined;
    const options = random.pick([["PERSIST"], ["EX", secondsOf(ttl)]]);
    if (value[field]) value[field].ttl = options[0] === "EX" ? ttl : 0;
    return [["HGETEX", key, ...options, "FIELDS", 1, field], [textIn(draw)]];
  },
};
