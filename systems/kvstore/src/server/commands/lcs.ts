/** LCS: the longest common subsequence of two strings. */

import { EMPTY } from "../../buffers.ts";
import { type Reply, ReplyError, ReplyMap } from "../../reply.ts";
import { integer, readOptions, refusal } from "../../store/collections/arguments.ts";
import { isString, lengthIn, stringIn } from "../../store/collections/strings.ts";
import type { ReadableKeyspace } from "../../store/keyspace.ts";
import { chargeMemory, chargeSteps } from "../../store/meter.ts";
import type { Args, ReadCommand } from "../command.ts";

/**
 * The largest table, in cells. Filling it takes about a tenth of a second.
 * @limit kvstore: in LCS, (length of the first string + 1) × (length of the second + 1) | the command is refused
 */
const MAX_CELLS = 16 * 1024 * 1024;

const CELLS_PER_STEP = 128;

type Range = readonly [first: number, last: number];
type Match = readonly [Range, Range];

function lcs(space: ReadableKeyspace, [first, second, ...words]: Args): Reply {
  const stored = [first, second].map((key) => space.get(key as Buffer));
  if (stored.some((value) => value && !isString(value)))
    return new ReplyError("ERR The specified keys must contain string values");
  let [withIndexes, onlyLength, withLengths, minLength] = [false, false, false, 0];
  readOptions(words, {
    IDX: [0, () => (withIndexes = true)],
    LEN: [0, () => (onlyLength = true)],
    WITHMATCHLEN: [0, () => (withLengths = true)],
    MINMATCHLEN: [1, (word) => (minLength = integer(word))],
  });
  if (withIndexes && onlyLength) throw refusal("If you want both the length and indexes, please just use IDX.");
  if ((lengthIn(stored[0]) + 1) * (lengthIn(stored[1]) + 1) > MAX_CELLS)
    throw refusal(`the strings are too long: their lengths may give ${MAX_CELLS} at most when multiplied`);
  const [a = EMPTY, b = EMPTY] = stored.map((value) => value && stringIn(space.parts, value));
  const { text, matches } = backtrack(a, b, lengthsOf(a, b));
  if (!withIndexes) return onlyLength ? text.length : text;
  const shown = matches.flatMap((match): Reply[] => {
    const length = match[0][1] - match[0][0] + 1;
    return length >= minLength ? [withLengths ? [...match, length] : match] : [];
  });
  return new ReplyMap([
    ["matches", shown],
    ["len", text.length],
  ]);
}

/**
 * The table of lengths. At i * (length of b + 1) + j is the length of the longest common subsequence of the first i
 * bytes of a and the first j bytes of b. Within `MAX_CELLS`, the shorter string has less than 4096 bytes.
 */
function lengthsOf(a: Buffer, b: Buffer): Uint16Array {
  const width = b.length + 1;
  chargeSteps(((a.length + 1) * width) / CELLS_PER_STEP);
  chargeMemory((a.length + 1) * width * Uint16Array.BYTES_PER_ELEMENT);
  const lengths = new Uint16Array((a.length + 1) * width);
  for (let i = 1; i <= a.length; i++) {
    const byte = a[i - 1];
    for (let j = 1, at = i * width + 1, left = 0, diagonal = 0; j < width; j++, at++) {
      const above = lengths[at - width] as number;
      // Both neighbours exceed the diagonal by 0 or 1, so their maximum needs no branch.
      left = diagonal + (byte === b[j - 1] ? 1 : (above - diagonal) | (left - diagonal));
      lengths[at] = left;
      diagonal = above;
    }
  }
  return lengths;
}

/** Walks the table from its end to its start, so that of several solutions the same one is found as in Redis. */
function backtrack(
  a: Buffer,
  b: Buffer,
  lengths: Uint16Array,
): { readonly text: Buffer; readonly matches: readonly Match[] } {
  const width = b.length + 1;
  const bytes: number[] = [];
  const matches: Match[] = [];
  let currentMatch: Match | undefined;
  const close = (): void => {
    if (currentMatch) matches.push(currentMatch);
    currentMatch = undefined;
  };
  for (let [i, j] = [a.length, b.length]; i > 0 && j > 0;) {
    if (a[i - 1] !== b[j - 1]) {
      close();
      if ((lengths[(i - 1) * width + j] as number) > (lengths[i * width + j - 1] as number)) i--;
      else j--;
      continue;
    }
    i--;
    j--;
    bytes.push(a[i] as number);
    if (currentMatch && (currentMatch[0][0] !== i + 1 || currentMatch[1][0] !== j + 1)) close();
    currentMatch = currentMatch
      ? [
          [i, currentMatch[0][1]],
          [j, currentMatch[1][1]],
        ]
      : [
          [i, i],
          [j, j],
        ];
  }
  close();
  return { text: Buffer.from(bytes.reverse()), matches };
}

export const LCS_COMMAND: ReadCommand = {
  kind: "read",
  name: "lcs",
  arity: -3,
  keys: [1, 2, 1],
  summary: "Returns the longest common subsequence of two strings.",
  run: lcs,
};
