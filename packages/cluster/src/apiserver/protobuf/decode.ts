/**
 * Converts protobuf bodies to JSON objects. Go clients, including kubectl since 1.32, send built-in kinds as protobuf,
 * whatever the server prefers. Responses are JSON, which those clients accept.
 */
import type { JsonObject } from "../../machinery/json.ts";
import { setOwn } from "../../machinery/json.ts";
import { parseJsonText } from "../../machinery/json-text.ts";
import { type RawField, readFields, WireError } from "./reader.ts";
import { messageOf, messageOfKind, type WireField } from "./schema.ts";

const magic = Buffer.from("k8s\0");
const MAX_DEPTH = 64;

/** Field numbers of runtime.Unknown, and of its TypeMeta. */
const envelopeFields = { typeMeta: 1, raw: 2 };
const typeMetaFields = { apiVersion: 1, kind: 2 };

/** Decodes a body in Kubernetes' envelope (`k8s\0` and a runtime.Unknown). Throws WireError. */
export function decodeProtobuf(body: Buffer): JsonObject {
  if (!body.subarray(0, magic.length).equals(magic))
    throw new WireError("provided data does not appear to be a protobuf message");
  const envelope = new Map([...readFields(body.subarray(magic.length))].map(({ number, value }) => [number, value]));
  const typeMeta = new Map(
    [...readFields(bytesOf(envelope.get(envelopeFields.typeMeta)))].map(({ number, value }) => [number, value]),
  );
  const apiVersion = bytesOf(typeMeta.get(typeMetaFields.apiVersion)).toString();
  const kind = bytesOf(typeMeta.get(typeMetaFields.kind)).toString();
  const message = messageOfKind(apiVersion, kind);
  if (messageOf(message) === undefined)
    throw new WireError(`no protobuf schema for ${kind} in ${apiVersion}; send it as JSON`);
  return { apiVersion, kind, ...decodeMessage(message, bytesOf(envelope.get(envelopeFields.raw)), 0) };
}

const bytesOf = (value: number | Buffer | undefined): Buffer => {
  if (value === undefined) return Buffer.alloc(0);
  if (typeof value === "number") throw new WireError("a message was expected");
  return value;
};

function decodeMessage(name: string, bytes: Buffer, depth: number): JsonObject {
  if (depth > MAX_DEPTH) throw new WireError("messages are nested too deep");
  const schema = messageOf(name);
  const object: JsonObject = {};
  for (const raw of readFields(bytes)) {
    const field = schema?.get(raw.number);
    if (field !== undefined) addField(object, field, raw, depth);
  }
  return object;
}

function addField(object: JsonObject, field: WireField, raw: RawField, depth: number): void {
  if (field.isMap) {
    addEntry(object, field, bytesOf(raw.value), depth);
    return;
  }
  const value = decodeValue(field, raw.value, depth + 1);
  if (field.isList) {
    const list = (object[field.name] ?? []) as unknown[];
    list.push(value);
    object[field.name] = list;
  } else if (field.isEmbedded) Object.assign(object, value);
  else if (field.isNullable || !isZero(value)) object[field.name] = value;
}

/** A map entry is a message with the fields key (1) and value (2). Either is absent if it has its zero value. */
function addEntry(object: JsonObject, field: WireField, entry: Buffer, depth: number): void {
  const map = (object[field.name] ?? {}) as JsonObject;
  object[field.name] = map;
  let key = "";
  let value: number | Buffer = Buffer.alloc(0);
  for (const raw of readFields(entry)) {
    if (raw.number === 1) key = bytesOf(raw.value).toString();
    else value = raw.value;
  }
  setOwn(map, key, decodeValue(field, value, depth + 1));
}

/** Values that Go omits from JSON if the field is not a pointer. */
const isZero = (value: unknown): boolean =>
  value === "" ||
  value === 0 ||
  value === false ||
  value === null ||
  (typeof value === "object" && Object.keys(value).length === 0);

function decodeValue(field: WireField, value: number | Buffer, depth: number): unknown {
  if ("message" in field.type) {
    const { message } = field.type;
    const decodeCustom = customDecoders[message];
    return decodeCustom === undefined ? decodeMessage(message, bytesOf(value), depth) : decodeCustom(bytesOf(value));
  }
  const { scalar } = field.type;
  if (scalar === "string") return bytesOf(value).toString();
  if (scalar === "bytes") return bytesOf(value).toString("base64");
  return scalar === "boolean" ? value === 1 : Number(value);
}

type CustomDecoder = (bytes: Buffer) => unknown;

/** Messages whose JSON is not an object with their fields. */
const customDecoders: Readonly<Record<string, CustomDecoder>> = {
  "meta.v1.Time": (bytes) => timestamp(bytes, 0),
  "meta.v1.MicroTime": (bytes) => timestamp(bytes, 6),
  "meta.v1.FieldsV1": rawJson,
  "runtime.RawExtension": rawJson,
  "api.resource.Quantity": (bytes) => bytesOf(firstFieldOf(bytes)).toString(),
  "util.intstr.IntOrString": intOrString,
  "authentication.v1.ExtraValue": strings,
  "authorization.v1.ExtraValue": strings,
};

const firstFieldOf = (bytes: Buffer): number | Buffer | undefined =>
  [...readFields(bytes)].find(({ number }) => number === 1)?.value;

function strings(bytes: Buffer): string[] {
  return [...readFields(bytes)].map(({ value }) => bytesOf(value).toString());
}

/** RFC 3339 with `digits` fractional digits; null for the zero time. */
function timestamp(bytes: Buffer, digits: number): string | null {
  const [seconds = 0, nanos = 0] = firstTwoNumbersOf(bytes);
  if (seconds === 0 && nanos === 0) return null;
  const date = new Date(seconds * 1000);
  if (Number.isNaN(date.getTime())) throw new WireError("a time is out of range");
  const fraction = digits === 0 ? "" : `.${String(nanos).padStart(9, "0").slice(0, digits)}`;
  return `${date.toISOString().slice(0, 19)}${fraction}Z`;
}

function firstTwoNumbersOf(bytes: Buffer): number[] {
  const numbers: number[] = [];
  for (const { number, value } of readFields(bytes))
    if (number <= 2 && typeof value === "number") numbers[number - 1] = value;
  return numbers;
}

/** The fields are the type (1), which is 0 for an integer, the integer (2), and the string (3). */
function intOrString(bytes: Buffer): number | string {
  const [type = 0, number = 0] = firstTwoNumbersOf(bytes);
  if (type === 0) return number;
  const text = [...readFields(bytes)].find((field) => field.number === 3)?.value;
  return bytesOf(text).toString();
}

function rawJson(bytes: Buffer): unknown {
  const raw = bytesOf(firstFieldOf(bytes));
  if (raw.length === 0) return null;
  try {
    return parseJsonText(raw);
  } catch (error) {
    throw new WireError(`an embedded object is not JSON: ${(error as Error).message}`);
  }
}
