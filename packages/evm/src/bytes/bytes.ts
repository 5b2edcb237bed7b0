import type { Bytes } from "../types.ts";

export const EMPTY: Bytes = new Uint8Array(0);

export function concat(...parts: readonly Bytes[]): Bytes {
  let size = 0;
  for (const part of parts) size += part.length;
  const whole = new Uint8Array(size);
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** Compares lexicographically. Returns a negative number, 0 or a positive number. */
export const compare = (a: Bytes, b: Bytes): number => Buffer.compare(a, b);

export function areEqual(a: Bytes, b: Bytes): boolean {
  if (a.length !== b.length) return false;
  // For hashes and addresses a loop is faster than a call of native code.
  if (a.length > 32) return Buffer.compare(a, b) === 0;
  for (let index = 0; index < a.length; index++) if (a[index] !== b[index]) return false;
  return true;
}

/** Returns a view that is not a `Buffer`. Those are slower to slice, and code that sees both kinds is compiled again. */
export const plainView = ({ buffer, byteOffset, length }: Bytes): Bytes => new Uint8Array(buffer, byteOffset, length);
