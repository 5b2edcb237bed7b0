/** Random commands on long strings, each with the reply that plain Buffers give. Offsets gather at the pieces' borders. */
import { createHash } from "node:crypto";
import { OK } from "../../src/reply.ts";
import { PIECE_BYTES } from "../../src/store/collections/strings.ts";

export type Words = (string | Buffer)[];
type Step = readonly [words: (string | number | bigint | Buffer)[], reply: unknown];

export const KEYS = ["a", "b", "c", "d"];
const BORDERS = [0, 1024, 4096, PIECE_BYTES, PIECE_BYTES + 1024, 2 * PIECE_BYTES, 32_768, 3 * PIECE_BYTES];
const EMPTY = Buffer.alloc(0);

export const noise = (length: number, seed = 0): Buffer =>
  createHash("shake128", { outputLength: length }).update(String(seed)).digest();

/** Replaces long buffers by their digests, which compare fast and print short. */
export function brief(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(brief);
  return Buffer.isBuffer(value) ? `${value.length} bytes, ${createHash("sha1").update(value).digest("hex")}` : value;
}

const bitAt = (value: Buffer, at: number): number => ((value[at >> 3] ?? 0) >> (7 - (at & 7))) & 1;

function setBit(value: Buffer, at: number, bit: number): number {
  const old = bitAt(value, at);
  value[at >> 3] ^= (old ^ bit) << (7 - (at & 7));
  return old;
}

export function randomStep(values: Map<string, Buffer>, random: (below: number) => number): [Words, unknown] {
  const pick = <T>(items: readonly T[]): T => items[random(items.length)];
  const size = () => Math.max(1, (random(25) === 0 ? 150_000 : pick(BORDERS)) + random(7) - 3);
  const bytes = (length: number) => (random(2) ? noise(length, random(1e6)) : Buffer.alloc(length, pick([0, 255])));
  const key = pick(KEYS);
  const other = pick(KEYS.filter((name) => name !== key));
  const old = values.get(key) ?? EMPTY;
  const store = (value: Buffer, name = key) => values.set(name, value).get(name) as Buffer;
  const padded = (length: number) => store(Buffer.concat([old], Math.max(old.length, length)));
  const [at, bitOffset, bit] = [size(), 8 * size() + random(8), random(2)];
  const patch = bytes(random(4) === 0 ? size() : 1 + random(9));
  const lastBit = bitOffset + pick([random(20), 8 * size()]);
  const endBit = Math.min(lastBit + 1, 8 * old.length);
  const creating: (() => Step)[] = [
    () => [["SET", key, store(bytes(size())), ...pick([[], ["KEEPTTL"], ["EX", 9000]])], OK],
    () => [["APPEND", key, patch], store(Buffer.concat([old, patch])).length],
    () => [["SETRANGE", key, at, patch], padded(at + patch.length).fill(patch, at, at + patch.length).length],
    () => [["SETBIT", key, bitOffset, bit], setBit(padded((bitOffset >> 3) + 1), bitOffset, bit)],
    () => {
      const fields = [0, random(30)].map((shift) => [1 + random(40), bitOffset + shift, random(2 ** 30)]);
      const value = padded(Math.max(...fields.map(([width, offset]) => (offset + width + 7) >> 3)));
      const replies = fields.map(([width, offset, number]) =>
        [...number.toString(2).padStart(width, "0").slice(-width)].reduce(
          (sum, digit, i) => 2 * sum + setBit(value, offset + i, Number(digit)),
          0,
        ),
      );
      return [["BITFIELD", key, ...fields.flatMap(([width, ...rest]) => ["SET", `u${width}`, ...rest])], replies];
    },
  ];
  const using: (() => Step)[] = [
    () => [["GET", key], old],
    () => [
      ["MGET", key, other],
      [old, values.get(other) ?? null],
    ],
    () => [["GETSET", key, store(bytes(size()))], old],
    () => [["GETDEL", key], values.delete(key) && old],
    () => [["GETEX", key, ...pick([["PERSIST"], ["EX", 9000]])], old],
    () => [["EXPIRE", key, 9000], 1],
    () => [["STRLEN", key], old.length],
    () => [["GETRANGE", key, at, at + patch.length], old.subarray(at, at + patch.length + 1)],
    () => [["GETRANGE", key, -at, -1], old.subarray(-at)],
    () => [["GETBIT", key, bitOffset], bitAt(old, bitOffset)],
    () => [["COPY", key, other, "REPLACE"], store(old, other) && 1],
    () => [["RENAME", key, other], store(old, other) && values.delete(key) && OK],
    () => [["EVAL", "return redis.call('append', KEYS[1], '\\0')", 1, key], padded(old.length + 1).length],
    () => {
      let ones = 0;
      for (let i = bitOffset; i < endBit; i++) ones += bitAt(old, i);
      return [["BITCOUNT", key, bitOffset, lastBit, "BIT"], ones];
    },
    () => {
      let found = bitOffset;
      while (found < endBit && bitAt(old, found) !== bit) found++;
      return [["BITPOS", key, bit, bitOffset, lastBit, "BIT"], found < endBit ? found : -1];
    },
    () => [["BITOP", "NOT", other, key], store(Buffer.from(old.map((byte) => ~byte)), other).length],
    () => {
      const [name, combine] = pick(Object.entries({ AND: (a, b) => a & b, OR: (a, b) => a | b, XOR: (a, b) => a ^ b }));
      const second = values.get(other) ?? EMPTY;
      const value = padded(second.length);
      for (let i = 0; i < value.length; i++) value[i] = combine(value[i], second[i] ?? 0);
      return [["BITOP", name, key, other, key], value.length];
    },
  ];
  const [words, reply] = pick(values.has(key) && random(3) > 0 ? using : creating)();
  return [words.map((word) => (Buffer.isBuffer(word) ? word : String(word))), reply];
}
