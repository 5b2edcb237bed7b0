/**
 * Encodes the records of the write-ahead log: operation, resource and JSON, one line each. The JSON of a deletion only
 * identifies the object.
 */

import { ClusterError } from "../../errors.ts";
import { isObject } from "../json.ts";
import type { StoredObject } from "../types.ts";
import type { JournalRecord } from "./journal.ts";

export type DecodedRecord = Omit<JournalRecord, "json" | "growthBytes">;

const NEWLINE = 0x0a;

export function encodeRecord({ operation, resource, object, json }: Omit<JournalRecord, "growthBytes">): Buffer {
  const head = Buffer.from(`${operation}\n${resource}\n`);
  return Buffer.concat([head, operation === "put" ? json : identityOf(object)]);
}

function identityOf({ metadata }: StoredObject): Buffer {
  const { namespace, name, resourceVersion } = metadata;
  return Buffer.from(JSON.stringify({ metadata: { namespace, name, resourceVersion } }));
}

/** The object of a decoded deletion only has its identity. Throws ClusterError `unreadable-state`. */
export function decodeRecord(bytes: Uint8Array): DecodedRecord {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const first = buffer.indexOf(NEWLINE);
  const second = buffer.indexOf(NEWLINE, first + 1);
  const operation = buffer.toString("utf8", 0, first);
  if (first < 0 || second < 0 || (operation !== "put" && operation !== "drop"))
    throw unreadableStateError("a record is of no known kind");
  return {
    operation,
    resource: buffer.toString("utf8", first + 1, second),
    object: parseObject(buffer.toString("utf8", second + 1)),
  };
}

export function parseObject(json: string): StoredObject {
  let object: unknown;
  try {
    object = JSON.parse(json);
  } catch (cause) {
    throw unreadableStateError("an object is not JSON", cause);
  }
  if (!isObject(object) || !isObject(object.metadata)) throw unreadableStateError("an object has no metadata");
  return object as StoredObject;
}

export const unreadableStateError = (why: string, cause?: unknown) =>
  new ClusterError(
    "unreadable-state",
    `The cluster's state cannot be read: ${why}. Put the state folder back from a copy, or move it away to begin with an empty cluster.`,
    { cause },
  );
