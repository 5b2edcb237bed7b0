/** Parses JSON from clients. */
import { jsonSyntaxError } from "./json-error.ts";

/**
 * How deep objects and lists may be nested. Real objects stay below 100; Go's limit is 10,000. Functions that compare,
 * copy or write an object are recursive, and JavaScript's stack is much smaller than Go's. This limit leaves them
 * enough room.
 */
export const MAX_NESTING = 500;

/** The message is that of Go's encoding/json, without a prefix. */
class JsonTextError extends Error {
  override readonly name = "JsonTextError";
}

/** The text may be valid JSON, but exceeds a limit. */
export class JsonBoundError extends JsonTextError {}

/** Throws JsonTextError if the text is not JSON, is nested too deep, or has a number that does not fit in a double. */
export function parseJsonText(bytes: Buffer): unknown {
  if (isNestedDeeper(bytes, MAX_NESTING))
    throw new JsonBoundError(`exceeded max depth: objects and lists may be nested ${MAX_NESTING} deep`);
  const text = bytes.toString("utf8");
  const value = parse(text);
  if (HUGE_NUMBER.test(text) && hasInfinity(value))
    throw new JsonBoundError("cannot unmarshal number into Go value of type float64: it is out of range");
  return value;
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new JsonTextError(jsonSyntaxError(text));
  }
}

const [quote, backslash] = [0x22, 0x5c];
/** The bit in which `{` differs from `[`, and `}` from `]`. */
const CURLY = 0x20;
const [opening, closing] = [0x5b | CURLY, 0x5d | CURLY];

/** Reads each byte once. A text that is too short for so many levels is not read at all. */
function isNestedDeeper(bytes: Buffer, limit: number): boolean {
  if (bytes.length <= limit) return false;
  let depth = 0;
  for (let at = 0; at < bytes.length; at += 1) {
    const byte = bytes[at] as number;
    if (byte === quote) at = endOfString(bytes, at + 1);
    else if ((byte | CURLY) === opening) {
      depth += 1;
      if (depth > limit) return true;
    } else if ((byte | CURLY) === closing) depth -= 1;
  }
  return false;
}

function endOfString(bytes: Buffer, start: number): number {
  let at = start;
  while (at < bytes.length && bytes[at] !== quote) at += bytes[at] === backslash ? 2 : 1;
  return at;
}

/**
 * Matches numbers that may exceed a double. JSON.parse turns those into Infinity, which JSON.stringify would write as
 * null.
 */
const HUGE_NUMBER = /\d{309}|\d[eE]\+?\d{3}/;

function hasInfinity(root: unknown): boolean {
  const waiting = [root];
  while (waiting.length > 0) {
    const value = waiting.pop();
    if (value === Infinity || value === -Infinity) return true;
    if (typeof value === "object" && value !== null) for (const inner of Object.values(value)) waiting.push(inner);
  }
  return false;
}
