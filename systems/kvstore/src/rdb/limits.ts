/** Finds data in an RDB dump that exceeds kvstore's limits, such as a key that is too long. */
import { MAX_NAME_BYTES } from "../store/collections/streams/groups.ts";
import { MAX_KEY_BYTES } from "../store/keyspace.ts";
import { bytesOf } from "./commands.ts";
import { unsupported } from "./primitives.ts";
import type { RdbElement, Unsupported } from "./types.ts";

export interface DumpLimits {
  /** The server's maximum argument size. */
  readonly maxWordBytes: number;
  readonly databases: number;
}

/** What a request needs beside one element: the key, other words, and a few bytes for each word. */
const REQUEST_BYTES = 8192;
const WORD_BYTES = 8;
/**
 * @limit kvstore: fields of one stream entry in a Redis dump | the restore is refused. With `--skip-unsupported`, the
 * restore skips that stream
 */
const MAX_ENTRY_FIELDS = 32_768;

/** Undefined if kvstore supports the element. */
export function problemOf(element: RdbElement, limits: DumpLimits): Unsupported | undefined {
  if (element.kind === "unsupported") return element;
  const reason = reasonOf(element, limits);
  return reason === undefined ? undefined : unsupported("key", reason);
}

function reasonOf(element: RdbElement, { maxWordBytes, databases }: DumpLimits): string | undefined {
  switch (element.kind) {
    case "key":
      if (element.database > 0 && databases === 1) return "is not in database 0, the only one of a store with shards";
      if (element.database >= databases) return `is beyond the last database here, which is ${databases - 1}`;
      return tooLong("a name", element.key.length, MAX_KEY_BYTES);
    case "item":
    case "member":
      return tooLarge([element.value], maxWordBytes);
    case "scored":
      return tooLarge([element.member], maxWordBytes);
    case "field":
      return tooLarge([element.field, element.value], maxWordBytes);
    case "entry":
      return tooLarge(element.fields, maxWordBytes);
    case "group":
    case "consumer":
      return tooLong(`a ${element.kind} with a name`, element.name.length, MAX_NAME_BYTES);
    default:
      return undefined;
  }
}

const tooLong = (what: string, sizeBytes: number, maxBytes: number, setting = ""): string | undefined =>
  sizeBytes > maxBytes ? `has ${what} of ${sizeBytes} bytes, and at most ${maxBytes} are allowed${setting}` : undefined;

/** An element must fit into one request, which may have twice the maximum argument size. */
function tooLarge(words: readonly Buffer[], maxWordBytes: number): string | undefined {
  if (words.length > 2 * MAX_ENTRY_FIELDS)
    return `has an entry of ${words.length / 2} fields, and at most ${MAX_ENTRY_FIELDS} are allowed`;
  const maxLength = words.reduce((length, word) => Math.max(length, word.length), 0);
  const maxBytes = 2 * maxWordBytes - REQUEST_BYTES - WORD_BYTES * words.length;
  return (
    tooLong("an element", maxLength, maxWordBytes, " (MAX_VALUE_MIB)") ??
    tooLong("an element", bytesOf(words), maxBytes, " (twice MAX_VALUE_MIB)")
  );
}
