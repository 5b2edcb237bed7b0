/**
 * Messages as JSON. This uses the standard mapping of Protocol Buffers, as etcd's gateway does: documented names, bytes
 * in base64, 64-bit integers and names of enumerations as strings, and no fields with their default value.
 */
import { WhitewaterError } from "../errors.ts";
import type { FieldEntry, Message } from "./message.ts";

type Values = Readonly<Record<string, unknown>>;

export function toJson(type: Message<unknown>, values: Values): Record<string, unknown> {
  const made: Record<string, unknown> = {};
  for (const row of type.rows) {
    const value = row && values[row.name];
    if (row === undefined || value === undefined || isDefault(row, value)) continue;
    made[row.documented] = row.isRepeated ? (value as unknown[]).map((one) => written(row, one)) : written(row, value);
  }
  return made;
}

const isDefault = (row: FieldEntry, value: unknown): boolean =>
  value === row.absent || ((typeof value === "string" || Array.isArray(value) || isBytes(value)) && value.length === 0);

const isBytes = (value: unknown): value is Uint8Array => value instanceof Uint8Array;

function written(row: FieldEntry, value: unknown): unknown {
  if (row.of !== undefined) return toJson(row.of(), value as Values);
  if (row.kind === "key") return Buffer.from(value as string, "latin1").toString("base64");
  if (isBytes(value)) return Buffer.from(value.buffer, value.byteOffset, value.length).toString("base64");
  if (row.values !== undefined) return row.values[value as number] ?? value;
  return row.kind === "text" || row.kind === "bool" || row.isShort === true ? value : String(value);
}

const bad = ({ documented }: FieldEntry, expected: string): WhitewaterError =>
  new WhitewaterError("bad-json", `whitewater: "${documented}" must be ${expected}`);

/** Fields by each of the two names that JSON may use: `range_end` and `rangeEnd`. */
const known = new WeakMap<Message<unknown>, ReadonlyMap<string, FieldEntry>>();

function namesOf(type: Message<unknown>): ReadonlyMap<string, FieldEntry> {
  const before = known.get(type);
  if (before !== undefined) return before;
  const camel = (name: string): string => name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
  const names = new Map(
    type.ordered.flatMap((row) => [row.documented, camel(row.documented)].map((name) => [name, row] as const)),
  );
  known.set(type, names);
  return names;
}

/**
 * Converts JSON to values that can be encoded as `type`. Unknown fields are skipped. Throws WhitewaterError `bad-json`.
 */
export function fromJson(type: Message<unknown>, json: unknown): Record<string, unknown> {
  if (typeof json !== "object" || json === null || Array.isArray(json))
    throw new WhitewaterError("bad-json", `whitewater: an object is expected for ${type.name}`);
  const names = namesOf(type);
  const made: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(json)) {
    const row = names.get(name);
    if (row === undefined || value === null) continue;
    if (!row.isRepeated) made[row.name] = read(row, value);
    else if (Array.isArray(value)) made[row.name] = value.map((one) => read(row, one));
    else throw bad(row, "a list");
  }
  return made;
}

function read(row: FieldEntry, value: unknown): unknown {
  if (row.of !== undefined) return fromJson(row.of(), value);
  switch (row.kind) {
    case "bool":
      if (typeof value !== "boolean") throw bad(row, "true or false");
      return value;
    case "text":
      if (typeof value !== "string") throw bad(row, "text");
      return value;
    case "key":
      return readBytes(row, value).toString("latin1");
    case "bytes":
      return readBytes(row, value);
    default:
      return readInteger(row, value);
  }
}

/** Accepts both base64 alphabets, with and without padding. */
function readBytes(row: FieldEntry, value: unknown): Buffer {
  if (typeof value !== "string" || !/^[\w+/-]*={0,2}$/.test(value)) throw bad(row, "bytes in base64");
  return Buffer.from(value, "base64");
}

const [min, max] = [-(2n ** 63n), 2n ** 64n - 1n];

function readInteger(row: FieldEntry, value: unknown): number | bigint {
  const named = row.values?.indexOf(String(value)) ?? -1;
  if (named >= 0) return named;
  const isWhole = typeof value === "string" ? /^-?\d{1,20}$/.test(value) : Number.isSafeInteger(value);
  const whole = isWhole ? BigInt(value as string | number) : undefined;
  if (whole === undefined || whole < min || whole > max)
    throw bad(row, row.values === undefined ? "a whole number" : `one of ${row.values.join(", ")}`);
  return row.kind === "int" ? Number(whole) : whole;
}
