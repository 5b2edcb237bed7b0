/** Commands on keys of any type. */
import { type Draw, exists, expiryHolds, type Rows, secondsOf, store } from "./draw.ts";

const removing =
  (name: string, ...args: readonly number[]): Rows<unknown>[string] =>
  (draw) => {
    store(draw, draw.key, draw.empty);
    return [[name, draw.key, ...args], Number(exists(draw.value))];
  };

function move(draw: Draw<unknown>): void {
  store(draw, draw.other, draw.value, draw.ttls[draw.key]);
  store(draw, draw.key, draw.empty);
}

export const anyType: Rows<unknown> = {
  EXPIRE({ ttls, key, value, ttl }) {
    ttls[key] = ttl;
    return [["EXPIRE", key, secondsOf(ttl)], Number(exists(value))];
  },
  PERSIST({ ttls, key }) {
    const hadTtl = ttls[key] > 0;
    ttls[key] = 0;
    return [["PERSIST", key], Number(hadTtl)];
  },
  "EXPIRE with a condition"({ ttls, key, value, ttl, random }) {
    const condition = random.pick(["NX", "XX", "GT", "LT"] as const);
    const holds = expiryHolds(condition, ttls[key], ttl);
    if (holds === undefined) return undefined;
    if (holds) ttls[key] = ttl;
    return [["EXPIRE", key, secondsOf(ttl), condition], Number(holds && exists(value))];
  },
  EXPIREAT: removing("EXPIREAT", 1),
  DEL: removing("DEL"),
  UNLINK: removing("UNLINK"),
  EXISTS: ({ values, key, other }) => [
    ["EXISTS", key, other, key],
    2 * Number(exists(values[key])) + Number(exists(values[other])),
  ],
  TYPE: ({ key, value, typeName }) => [["TYPE", key], exists(value) ? typeName : "none"],
  RENAME(draw) {
    const { key, value, random } = draw;
    if (!exists(value)) return undefined;
    if (random.chance(0.1)) return [["RENAME", key, key], "OK"];
    move(draw);
    return [["RENAME", key, draw.other], "OK"];
  },
  RENAMENX(draw) {
    if (!exists(draw.value)) return undefined;
    const isFree = !exists(draw.values[draw.other]);
    if (isFree) move(draw);
    return [["RENAMENX", draw.key, draw.other], Number(isFree)];
  },
  COPY(draw) {
    const { key, other, value, random } = draw;
    const options = random.chance(0.7) ? ["REPLACE"] : [];
    const isCopied = exists(value) && (options.length > 0 || !exists(draw.values[other]));
    if (isCopied) store(draw, other, value, draw.ttls[key]);
    return [["COPY", key, other, ...options], Number(isCopied)];
  },
};
