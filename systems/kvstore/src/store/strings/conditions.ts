/** Writes of strings that depend on what is there: SET with IFEQ and the like, DELEX, DELIFEQ and MSETEX. */
import { createRequire } from "node:module";
import { wordOf } from "../../buffers.ts";
import { OK } from "../../reply.ts";
import { at, keyword, refusal } from "../collections/arguments.ts";
import { isString, lengthIn, peek, stringIn } from "../collections/strings.ts";
import { type Edit, reportAs } from "../edit.ts";
import { expiryIn, withExpiry } from "../encoding/value.ts";
import type { Keyspace, ReadablePartsTable } from "../keyspace.ts";
import { withTemporaryMemory } from "../meter.ts";
import { putString } from "./write.ts";

const DIGEST_LENGTH = 16;

type XxHash = typeof import("@node-rs/xxhash");

/** Loaded at its first use, since most stores and threads never need it. */
let xxHash: XxHash | undefined;

/** What DIGEST answers: the 64 bits of XXH3 in hexadecimal. Clients may compute it themselves. */
export function stringDigest(parts: ReadablePartsTable, stored: Buffer): string {
  xxHash ??= createRequire(import.meta.url)("@node-rs/xxhash") as XxHash;
  return xxHash.xxh3.xxh64(stringIn(parts, stored)).toString(16).padStart(DIGEST_LENGTH, "0");
}

type Matches = (parts: ReadablePartsTable, stored: Buffer, operand: Buffer) => boolean;

const hasValue: Matches = (parts, stored, value) =>
  lengthIn(stored) === value.length && stringIn(parts, stored).equals(value);

const hasDigest: Matches = (parts, stored, digest) => {
  const actual = stringDigest(parts, stored);
  if (digest.length !== DIGEST_LENGTH) throw refusal(`must be exactly ${DIGEST_LENGTH} hexadecimal characters`);
  return actual === wordOf(digest).toLowerCase();
};

export const COMPARISONS: ReadonlyMap<string, readonly [matches: Matches, expected: boolean]> = new Map([
  ["IFEQ", [hasValue, true]],
  ["IFNE", [hasValue, false]],
  ["IFDEQ", [hasDigest, true]],
  ["IFDNE", [hasDigest, false]],
]);

/** A missing key matches nothing. */
function holds({ parts }: Keyspace, stored: Buffer | undefined, comparison: string, operand: Buffer): boolean {
  const [matches, expected] = COMPARISONS.get(comparison) ?? [];
  if (!matches) throw refusal("Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  return (stored !== undefined && matches(parts, stored, operand)) === expected;
}

/** SET's KEEPTTL, which causes no `expire` event. */
export function putKeepingExpiry(space: Keyspace, key: Buffer, stored: Buffer, old: Buffer | undefined): void {
  reportAs(space, "set");
  putString(space, key, withExpiry(stored, old && expiryIn(old)));
}

/** Arguments: key, stored value, flags (N for NX, X for XX, K for KEEPTTL, G for GET), comparison, and its operand. */
const setIf: Edit = (space, args) => {
  const [key, flags] = [at(args, 0), wordOf(at(args, 2))];
  const old = space.get(key);
  const before = old && flags.includes("G") ? stringIn(space.parts, old) : null;
  if (flags.includes(old ? "N" : "X") || !holds(space, old, keyword(args[3]), at(args, 4))) return before;
  if (flags.includes("K")) putKeepingExpiry(space, key, at(args, 1), old);
  else putString(space, key, at(args, 1));
  return flags.includes("G") ? before : OK;
};

/** DELEX key [comparison operand] */
const removeIf: Edit = (space, args) => {
  const old = peek(space, at(args, 0));
  if (old && args.length > 1) {
    if (!isString(old)) throw refusal("Key should be of string type if conditions are specified");
    if (!holds(space, old, keyword(args[1]), at(args, 2))) return 0;
  }
  return old && space.remove(at(args, 0)) ? 1 : 0;
};

/** DELIFEQ key value */
const removeIfEqual: Edit = (space, args) =>
  holds(space, peek(space, at(args, 0)), "IFEQ", at(args, 1)) && space.remove(at(args, 0)) ? 1 : 0;

/** MSETEX. Arguments: flags (N for NX, X for XX, K for KEEPTTL), then keys and stored values in turn. */
const setAllIf: Edit = (space, args) => {
  const flags = wordOf(at(args, 0));
  if (flags.includes("N") || flags.includes("X"))
    for (let i = 1; i < args.length; i += 2)
      if (withTemporaryMemory(() => peek(space, at(args, i)) !== undefined) === flags.includes("N")) return 0;
  for (let i = 1; i + 1 < args.length; i += 2)
    if (flags.includes("K")) putKeepingExpiry(space, at(args, i), at(args, i + 1), space.get(at(args, i)));
    else putString(space, at(args, i), at(args, i + 1));
  return 1;
};

export const CONDITIONAL_EDITS = {
  "set-if": setIf,
  delex: removeIf,
  delifeq: removeIfEqual,
  msetex: setAllIf,
} as const satisfies Record<string, Edit>;
