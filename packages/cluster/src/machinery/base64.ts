/** The binary data of objects, which requests contain as base64. */
import { DecodeError } from "./errors.ts";
import type { ApiObject } from "./types.ts";

/**
 * Throws DecodeError if a value is not base64. Plain text in its place is a common mistake. An earlier version may have
 * stored such a value, and it can stay.
 */
export function checkBase64(data: ApiObject = {}, stored: ApiObject = {}): void {
  for (const [key, value] of Object.entries(data)) {
    const at = value === stored[key] ? undefined : badByteOf(String(value));
    if (at !== undefined) throw new DecodeError(`illegal base64 data at input byte ${at}`);
  }
}

/** Counted as Go does. Lines may be broken anywhere. */
function badByteOf(text: string): number | undefined {
  const [letters = ""] = /^[\w+/\r\n]*/.exec(text.replaceAll("_", "-")) ?? [];
  const danglingChars = letters.replace(/[\r\n]/g, "").length % 4;
  const rest = text.slice(letters.length);
  if (rest === "") return danglingChars === 0 ? undefined : text.length - danglingChars;
  if (danglingChars < 2 || !rest.startsWith("=")) return letters.length;
  const [padding = ""] = (danglingChars === 2 ? /^=[\r\n]*=?[\r\n]*/ : /^=[\r\n]*/).exec(rest) ?? [];
  const isWhole = padding.replace(/[\r\n]/g, "").length === 4 - danglingChars;
  return isWhole && padding.length === rest.length ? undefined : letters.length + padding.length;
}
