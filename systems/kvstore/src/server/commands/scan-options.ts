/** The options of SCAN, HSCAN, SSCAN and ZSCAN. */

import { latin1 } from "../../buffers.ts";
import { NOT_AN_INTEGER, ReplyError, SYNTAX_ERROR } from "../../reply.ts";
import type { CollectionType } from "../../store/collections/head.ts";
import { parseInteger } from "../../store/encoding/numbers.ts";
import { type Args, keyword } from "../command.ts";
import { compileGlob, type Glob } from "../glob.ts";

const DEFAULT_COUNT = 10;
/**
 * The maximum number of keys or members that one call examines, so that no call blocks the others.
 * @limit kvstore: the COUNT of SCAN, HSCAN, SSCAN and ZSCAN | the command uses this limit as its COUNT
 */
const MAX_COUNT = 10_000;

export const BAD_CURSOR = new ReplyError("ERR invalid cursor");

export const isCursor = (text: string): boolean => /^\d{1,20}$/.test(text);

export interface ScanOptions {
  match: Glob | undefined;
  count: number;
  type: string | undefined;
  withValues: boolean;
}

/** The options that ask for names alone. */
const NAMES_ONLY: Readonly<Record<string, { readonly kind: CollectionType; readonly command: string }>> = {
  NOVALUES: { kind: "hash", command: "HSCAN" },
  NOSCORES: { kind: "zset", command: "ZSCAN" },
};

/** `kind` is that of the collection; absent for SCAN. */
export function scanOptions(args: Args, kind?: CollectionType): ScanOptions | ReplyError {
  const options: ScanOptions = { match: undefined, count: DEFAULT_COUNT, type: undefined, withValues: true };
  for (let i = 0; i < args.length; i++) {
    const word = keyword(args[i]);
    const only = NAMES_ONLY[word];
    if (only) {
      if (kind !== only.kind) return new ReplyError(`ERR ${word} option can only be used in ${only.command}`);
      options.withValues = false;
      continue;
    }
    const value = args[++i];
    if (!value) return SYNTAX_ERROR;
    if (word === "MATCH") options.match = compileGlob(latin1(value));
    else if (word === "TYPE" && !kind) options.type = latin1(value).toLowerCase();
    else if (word === "COUNT") {
      const count = parseInteger(value);
      if (count === undefined) return NOT_AN_INTEGER;
      if (count < 1n) return SYNTAX_ERROR;
      options.count = Math.min(Number(count), MAX_COUNT);
    } else return SYNTAX_ERROR;
  }
  return options;
}
