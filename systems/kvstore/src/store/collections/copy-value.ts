/** Copies a value for COPY, including the separate rows of a large collection. */
import type { Keyspace } from "../keyspace.ts";
import { collectionIdIn, withPartsId } from "./head.ts";
import { copyParts } from "./parts.ts";

/** `stored` is the value of the key that is copied. */
export function copyValue(space: Keyspace, stored: Buffer): Buffer {
  const id = collectionIdIn(stored);
  if (id === undefined) return stored;
  const copyId = copyParts(space.parts, id, () => space.runner?.checkpoint?.());
  return withPartsId(stored, copyId);
}
