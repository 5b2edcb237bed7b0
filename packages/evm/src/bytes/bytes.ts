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

export const areEqual = (a: Bytes, b: Bytes): boolean => a.length === b.length && Buffer.compare(a, b) === 0;
