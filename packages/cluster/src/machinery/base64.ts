/** The binary data of objects, which requests contain as base64. */
import { DecodeError } from "./errors.ts";
import type { ApiObject } from "./types.ts";

/**
 * Throws DecodeError if a value is not base64. Plain text in its place is a common mistake. An earlier version may have
 * stored such a value, and it can stay.
 */
export function checkBase64(data: ApiObject = {}, stored: ApiObject = {}): void {
  for (const [key, value] of Object.entries(data)) {
    const offset = value === stored[key] ? undefined : illegalByteOffset(String(value));
    if (offset !== undefined) throw new DecodeError(`illegal base64 data at input byte ${offset}`);
  }
}

/** The offset that Go's decoder reports; undefined if the text is valid. Line breaks are allowed anywhere. */
function illegalByteOffset(text: string): number | undefined {
  // `\w` also matches `_`, which is not base64, so that is replaced first.
  const [data = ""] = /^[\w+/\r\n]*/.exec(text.replaceAll("_", "-")) ?? [];
  const danglingChars = data.replace(/[\r\n]/g, "").length % 4;
  const rest = text.slice(data.length);
  if (rest === "") return danglingChars === 0 ? undefined : text.length - danglingChars;
  if (danglingChars < 2 || !rest.startsWith("=")) return data.length;
  const [padding = ""] = (danglingChars === 2 ? /^=[\r\n]*=?[\r\n]*/ : /^=[\r\n]*/).exec(rest) ?? [];
  const isPaddingComplete = padding.replace(/[\r\n]/g, "").length === 4 - danglingChars;
  return isPaddingComplete && padding.length === rest.length ? undefined : data.length + padding.length;
}
