/**
 * Builds lists and watch events from the JSON of stored objects, which the registry (the object store) encodes once for
 * all readers.
 */

import type { ApiRegistry } from "../../machinery/api-registry.ts";
import type { StoredObject, WatchEventType } from "../../machinery/types.ts";

type Encoder = Pick<ApiRegistry, "json">;

const eventEnd = Buffer.from("}\n");
const listEnd = Buffer.from("]}\n");
const objectStart = Buffer.from("{");
const comma = Buffer.from(",");

interface EncodedEvent {
  readonly type: WatchEventType;
  readonly object: StoredObject;
  readonly bytes: Buffer;
}

/**
 * The last event of each registry. A change is sent to all its watchers in a row, so caching one event is enough, and no
 * old objects stay in memory.
 */
const lastEvents = new WeakMap<Encoder, EncodedEvent>();

/** One line of a watch. */
export function eventBytes(registry: Encoder, type: WatchEventType, object: StoredObject): Buffer {
  const last = lastEvents.get(registry);
  if (last?.object === object && last.type === type) return last.bytes;
  const bytes = Buffer.concat([Buffer.from(`{"type":"${type}","object":`), registry.json(object), eventEnd]);
  lastEvents.set(registry, { type, object, bytes });
  return bytes;
}

/**
 * Caches the items of lists as JSON. Readers share the registry's array of items until the next write, so the cached JSON
 * lives as long as that array.
 */
const encodedItems = new WeakMap<readonly StoredObject[], Buffer>();

/**
 * Encodes a list in two pieces: `head`, an object that gets `items` as its last field, and the items. `implied` is the
 * beginning of an item's JSON that the list's kind already implies. It is removed, since Kubernetes omits the kind in
 * lists of built-in kinds.
 */
export function listBytes(
  registry: Encoder,
  head: object,
  items: readonly StoredObject[],
  implied?: Buffer,
): readonly Buffer[] {
  let tail = encodedItems.get(items);
  if (!tail) {
    tail = joinItems(registry, items, implied);
    encodedItems.set(items, tail);
  }
  return [Buffer.from(`${JSON.stringify(head).slice(0, -1)},"items":[`), tail];
}

function joinItems(registry: Encoder, items: readonly StoredObject[], implied: Buffer | undefined): Buffer {
  const parts: Buffer[] = [];
  items.forEach((item, index) => {
    if (index > 0) parts.push(comma);
    const bytes = registry.json(item);
    const isImplied = implied !== undefined && bytes.subarray(0, implied.length).equals(implied);
    if (isImplied) parts.push(objectStart, bytes.subarray(implied.length));
    else parts.push(bytes);
  });
  parts.push(listEnd);
  return Buffer.concat(parts);
}

/** The beginning of the JSON of objects of this kind. */
export const kindPrefix = (apiVersion: string, kind: string): Buffer =>
  Buffer.from(`{"apiVersion":${JSON.stringify(apiVersion)},"kind":${JSON.stringify(kind)},`);
