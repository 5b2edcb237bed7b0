/** Fast conversions between bytes and hex or latin1 strings. */
import type { Bytes } from "../types.ts";

/**
 * Short values are copied here before they become text. Node.js converts only off-heap buffers, and moving a short
 * array off V8's heap takes longer than a copy.
 */
const scratch = Buffer.alloc(256);

/** Returns two digits for each byte, or with `latin1` one character. */
export function toText(bytes: Bytes, encoding: "hex" | "latin1"): string {
  if (bytes.length > scratch.length)
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString(encoding);
  scratch.set(bytes);
  return scratch.toString(encoding, 0, bytes.length);
}

/** Returns the bytes that `toText` converted with `latin1`. */
export function fromText(text: string): Bytes {
  const bytes = new Uint8Array(text.length);
  for (let index = 0; index < text.length; index++) bytes[index] = text.charCodeAt(index);
  return bytes;
}
