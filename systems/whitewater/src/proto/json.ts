/**
 * Messages as JSON. This uses the standard mapping of Protocol Buffers, as etcd's gateway does: documented names, bytes
 * in base64, 64-bit integers and names of enumerations as strings, and no fields with their default value.
 */
import { WhitewaterError } from "../errors.ts";
import type { FieldEntry, Message } from "./message.ts";

type Values = Readonly<Record<string, unknown>>;

export function toJson(type: Message<unknown>, values: Values): Record<string, unknown> {
  const result: Record<string, unknown> = {};
  for (const field of type.fieldsByNumber) {
    const value = field && values[field.name];
    if (field === undefined || value === undefined || isDefault(field, value)) continue;
    result[field.protoName] = field.isRepeated
      ? (value as unknown[]).map((item) => valueToJson(field, item))
      : valueToJson(field, value);
  }
  return result;
}

const isDefault = (field: FieldEntry, value: unknown): boolean =>
  value === field.defaultValue ||
  ((typeof value === "string" || Array.isArray(value) || isBytes(value)) && value.length === 0);

const isBytes = (value: unknown): value is Uint8Array => value instanceof Uint8Array;

function valueToJson(field: FieldEntry, value: unknown): unknown {
  if (field.messageType !== undefined) return toJson(field.messageType(), value as Values);
  if (field.kind === "key") return Buffer.from(value as string, "latin1").toString("base64");
  if (isBytes(value)) return Buffer.from(value.buffer, value.byteOffset, value.length).toString("base64");
  if (field.values !== undefined) return field.values[value as number] ?? value;
  return field.kind === "text" || field.kind === "bool" || field.is32Bit === true ? value : String(value);
}

const badField = ({ protoName }: FieldEntry, expected: string): WhitewaterError =>
  new WhitewaterError("bad-json", `whitewater: "${protoName}" must be ${expected}`);

/** Fields by each of the two names that JSON may use: `range_end` and `rangeEnd`. */
const fieldsByJsonName = new WeakMap<Message<unknown>, ReadonlyMap<string, FieldEntry>>();

function namesOf(type: Message<unknown>): ReadonlyMap<string, FieldEntry> {
  const cached = fieldsByJsonName.get(type);
  if (cached !== undefined) return cached;
  const camel = (name: string): string => name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
  const names = new Map(
    type.fieldsDescending.flatMap((field) =>
      [field.protoName, camel(field.protoName)].map((name) => [name, field] as const),
    ),
  );
  fieldsByJsonName.set(type, names);
  return names;
}

/** Converts JSON to values to encode as `type`. Skips unknown fields. Throws WhitewaterError `bad-json`. */
export function fromJson(type: Message<unknown>, json: unknown): Record<string, unknown> {
  if (typeof json !== "object" || json === null || Array.isArray(json))
    throw new WhitewaterError("bad-json", `whitewater: an object is expected for ${type.name}`);
  const names = namesOf(type);
  const result: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(json)) {
    const field = names.get(name);
    if (field === undefined || value === null) continue;
    if (!field.isRepeated) result[field.name] = valueFromJson(field, value);
    else if (Array.isArray(value)) result[field.name] = value.map((item) => valueFromJson(field, item));
    else throw badField(field, "a list");
  }
  return result;
}

function valueFromJson(field: FieldEntry, value: unknown): unknown {
  if (field.messageType !== undefined) return fromJson(field.messageType(), value);
  switch (field.kind) {
    case "bool":
      if (typeof value !== "boolean") throw badField(field, "true or false");
      return value;
    case "text":
      if (typeof value !== "string") throw badField(field, "text");
      return value;
    case "key":
      return readBytes(field, value).toString("latin1");
    case "bytes":
      return readBytes(field, value);
    default:
      return readInteger(field, value);
  }
}

/** Accepts both base64 alphabets, with and without padding. */
function readBytes(field: FieldEntry, value: unknown): Buffer {
  if (typeof value !== "string" || !/^[\w+/-]*={0,2}$/.test(value)) throw badField(field, "bytes in base64");
  return Buffer.from(value, "base64");
}

const [minInteger, maxInteger] = [-(2n ** 63n), 2n ** 64n - 1n];

function readInteger(field: FieldEntry, value: unknown): number | bigint {
  const enumIndex = field.values?.indexOf(String(value)) ?? -1;
  if (enumIndex >= 0) return enumIndex;
  const isInteger = typeof value === "string" ? /^-?\d{1,20}$/.test(value) : Number.isSafeInteger(value);
  const integer = isInteger ? BigInt(value as string | number) : undefined;
  if (integer === undefined || integer < minInteger || integer > maxInteger)
    throw badField(field, field.values === undefined ? "a whole number" : `one of ${field.values.join(", ")}`);
  return field.kind === "int" ? Number(integer) : integer;
}
