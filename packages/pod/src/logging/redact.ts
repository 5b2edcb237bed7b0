/** Redacts secrets in log fields, and limits their size. */

/**
 * Keys that hold secrets. Matches anywhere in a key, so a harmless key such as `tokenCount` is only logged if its value
 * is a number or boolean.
 */
const SECRET_KEY = /(pass(word|phrase|wd)?|secret|token|api[-_]?key|private[-_]?key|credential|authorization|cookie)/i;

const MASK = "[redacted]";
const MAX_DEPTH = 6;
const MAX_ITEMS = 100;
const MAX_TEXT = 8192;

/**
 * Returns a copy of `value` that is safe and small enough to log: secrets are masked by key, errors written out, and
 * cycles and deep nesting cut.
 */
export function loggable(value: unknown, key = "", depth = 0): unknown {
  if (SECRET_KEY.test(key) && typeof value !== "number" && typeof value !== "boolean" && value != null) return MASK;
  if (typeof value === "string") return value.length > MAX_TEXT ? `${value.slice(0, MAX_TEXT)}…` : value;
  if (typeof value === "bigint") return value.toString();
  if (typeof value === "function" || typeof value === "symbol") return String(value.toString().split("\n", 1)[0]);
  if (typeof value !== "object" || value === null) return value;
  if (depth >= MAX_DEPTH) return "[deep]";
  return loggableObject(value, depth + 1);
}

function loggableObject(value: object, depth: number): unknown {
  if (value instanceof Error) return loggableError(value, depth);
  if (value instanceof Date) return Number.isNaN(value.getTime()) ? "[invalid date]" : value.toISOString();
  if (value instanceof Uint8Array) return `[${value.length} bytes]`;
  if (value instanceof Map) return loggableObject(Object.fromEntries(value), depth);
  if (value instanceof Set) return loggableObject([...value], depth);
  if (Array.isArray(value)) return value.slice(0, MAX_ITEMS).map((item) => loggable(item, "", depth));
  const entries = Object.entries(value).slice(0, MAX_ITEMS);
  return Object.fromEntries(entries.map(([key, item]) => [key, loggable(item, key, depth)]));
}

function loggableError(error: Error, depth: number): unknown {
  const { code } = error as { code?: unknown };
  return {
    type: error.name,
    message: error.message,
    ...(code !== undefined && { code }),
    ...(error.stack !== undefined && { stack: error.stack }),
    ...(error.cause !== undefined && { cause: loggable(error.cause, "", depth) }),
  };
}
