/** Digests the long strings of a snapshot by their content, since a store may split them at any time. */
import { createHash } from "node:crypto";
import { uint48At } from "../store/bytes.ts";
import { collectionIdOf, PREFIX_BYTES } from "../store/collections/parts.ts";
import { isString, lengthIn, PIECE_BYTES, splitHeadIn } from "../store/collections/strings.ts";
import type { Row } from "../store/keyspace.ts";
import { expiryIn, valueIn } from "../store/value.ts";

/** No string is split that is this short. */
const SHORT_BYTES = 2048;

export class StringDigests {
  /** The sum of the pieces' digests, which does not depend on their order. */
  sum = 0n;
  readonly #heads = new Map<number, { readonly name: string; readonly length: number }>();

  /** Returns false, and adds nothing, unless the value is a long string. */
  addKey(database: number, { key, stored }: Row): boolean {
    const length = isString(stored) ? lengthIn(stored) : 0;
    if (length <= SHORT_BYTES) return false;
    const name = `${database}:${key.toString("base64")}:${expiryIn(stored)}:${length}`;
    const head = splitHeadIn(stored);
    if (head) this.#heads.set(head.id, { name, length });
    else
      for (let at = 0; at < length; at += PIECE_BYTES)
        this.#add(name, at, valueIn(stored).subarray(at, at + PIECE_BYTES));
    return true;
  }

  /** Returns false, and adds nothing, unless it is a piece of a key that was added. */
  addPart({ key, stored }: Row): boolean {
    const head = this.#heads.get(collectionIdOf(key));
    if (!head) return false;
    const at = uint48At(key, PREFIX_BYTES) * PIECE_BYTES;
    this.#add(head.name, at, valueIn(stored).subarray(0, head.length - at));
    return true;
  }

  #add(name: string, offset: number, bytes: Buffer): void {
    this.sum += BigInt(`0x${createHash("sha256").update(`${name}:${offset}:`).update(bytes).digest("hex")}`);
  }
}
