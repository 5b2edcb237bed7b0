/** Copies a value for COPY, including the separate rows of a large collection. */
import type { Keyspace } from "../keyspace.ts";
import { expiryIn } from "../value.ts";
import { decode, encode, isPacked, typeOf } from "./head.ts";
import { copyParts } from "./parts.ts";

/** `stored` is the value of the key that is copied. */
export function copyValue(space: Keyspace, stored: Buffer): Buffer {
  const kind = typeOf(stored);
  if (kind === "string") return stored;
  const head = decode(stored);
  if (isPacked(head)) return stored;
  const copy = { ...head, id: copyParts(space.parts, head.id, () => space.runner?.checkpoint?.()) };
  return encode(kind, copy, expiryIn(stored));
}
