/** Hashes pod templates, for the names of ReplicaSets and ControllerRevisions. */

import { isObject } from "../../machinery/json.ts";
import { safeEncode } from "../../machinery/names.ts";

/** FNV-1a, 32 bits. */
function fnv32a(text: string): number {
  let hash = 0x811c9dc5;
  for (const byte of Buffer.from(text)) hash = Math.imul(hash ^ byte, 0x01000193) >>> 0;
  return hash;
}

const sorted = (object: Record<string, unknown>) =>
  Object.fromEntries(Object.entries(object).sort(([a], [b]) => (a < b ? -1 : 1)));

/** JSON with sorted keys, so that equal objects give the same text. */
const canonicalJson = (value: unknown): string =>
  JSON.stringify(value, (_, member) => (isObject(member) ? sorted(member) : member));

/**
 * The hash in the names of revisions and replica sets: a decimal number that is encoded with safe letters, as in
 * Kubernetes. A different `collisionCount` gives a different name for the same content. The hash differs from that of a
 * real cluster, which hashes Go's representation of the object. Nothing outside a cluster can rely on its value.
 */
export const contentHash = (content: unknown, collisionCount = 0): string =>
  safeEncode(String(fnv32a(canonicalJson(content) + (collisionCount || ""))));
