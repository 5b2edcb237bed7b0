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
 * Encodes a list as two buffers: the fields of `head`, and its last field, `items`. `omittedPrefix` (from `kindPrefix`)
 * is cut from each item, since Kubernetes omits apiVersion and kind in lists of built-in kinds.
 */
export function listBytes(
  registry: Encoder,
  head: object,
  items: readonly StoredObject[],
  omittedPrefix?: Buffer,
): readonly Buffer[] {
  let tail = encodedItems.get(items);
  if (!tail) {
    tail = joinItems(registry, items, omittedPrefix);
    encodedItems.set(items, tail);
  }
  return [Buffer.from(`${JSON.stringify(head).slice(0, -1)},"items":[`), tail];
}

function joinItems(registry: Encoder, items: readonly StoredObject[], omittedPrefix: Buffer | undefined): Buffer {
  const parts: Buffer[] = [];
  items.forEach((item, index) => {
    if (index > 0) parts.push(comma);
    const bytes = registry.json(item);
    const hasPrefix = omittedPrefix !== undefined && bytes.subarray(0, omittedPrefix.length).equals(omittedPrefix);
    if (hasPrefix) parts.push(objectStart, bytes.subarray(omittedPrefix.length));
    else parts.push(bytes);
  });
  parts.push(listEnd);
  return Buffer.concat(parts);
}

/** The beginning of the JSON of objects of this kind. */
export const kindPrefix = (apiVersion: string, kind: string): Buffer =>
  Buffer.from(`{"apiVersion":${JSON.stringify(apiVersion)},"kind":${JSON.stringify(kind)},`);
