/** Checks the shape of decoded RLP that came from outside. */
import { type Bytes, type Rlp, toCanonicalInteger } from "@coracle/evm";

/** The functions throw what `malformed` returns for the reason. */
export function rlpReaders(malformed: (why: string) => Error) {
  function bytesOf(item: unknown): Bytes {
    if (item instanceof Uint8Array) return item;
    throw malformed("a list stands where bytes belong");
  }
  function listOf(item: unknown, length?: number): readonly Rlp[] {
    if (Array.isArray(item) && item.length === (length ?? item.length)) return item;
    throw malformed("a list is missing, or has another length");
  }
  const integerOf = (item: unknown): bigint => toCanonicalInteger(bytesOf(item), 8);
  return { bytesOf, listOf, integerOf };
}
