/** What a restore sends, and the subcommands of REPLACEMENT that carry it. */

import { isCollection } from "../store/encoding/value.ts";
import { SPLIT_STRINGS_KEY } from "../store/format-mark.ts";
import type { Row } from "../store/keyspace.ts";
import { RowSums } from "../store/row-sums.ts";
import type { BackupRows } from "./backup-file.ts";
import type { SendPart, Sent } from "./upload.ts";

/** A command that builds a key in the staging area. */
export interface BuildCommand {
  readonly database: number;
  readonly words: readonly Buffer[];
}

export interface CommandBatch {
  readonly commands: readonly BuildCommand[];
  /** About how many keys they make. */
  readonly keys: number;
  /** The key or library to name in an error. */
  readonly subject?: string | undefined;
}

export type Batch = BackupRows | CommandBatch;

export const buildCommand = (database: number, ...words: readonly (string | Buffer)[]): BuildCommand => ({
  database,
  words: words.map((word) => Buffer.from(word)),
});

export async function sendContent(content: AsyncIterable<Batch>, sendPart: SendPart, maxBytes: number): Promise<Sent> {
  const sums = new RowSums();
  let builtKeys = 0;
  for await (const batch of content)
    if ("commands" in batch) {
      builtKeys += batch.keys;
      await sendPart("DO", wordsOf(batch.commands), batch.subject);
    } else if ("rows" in batch) {
      for (const row of batch.rows) sums.addKey(row);
      await sendRows(batch.rows, ["ROWS", "MORE"], sendPart, maxBytes);
    } else {
      for (const row of batch.parts) sums.addPart(row);
      if (batch.parts.some(({ key }) => key.equals(SPLIT_STRINGS_KEY))) await sendPart("SPLIT-STRINGS", []);
      await sendRows(batch.parts, ["PARTS", "MORE-PART"], sendPart, maxBytes);
    }
  return { sums, builtKeys };
}

/** APPEND and SETRANGE can build strings that are longer than an argument. The rest of those follows in pieces. */
async function sendRows(
  rows: readonly Row[],
  [add, extend]: readonly [string, string],
  sendPart: SendPart,
  maxBytes: number,
): Promise<void> {
  const isLong = ({ stored }: Row): boolean => stored.length > maxBytes && !isCollection(stored);
  const words: Buffer[] = [];
  for (const row of rows) words.push(row.key, isLong(row) ? row.stored.subarray(0, maxBytes) : row.stored);
  if (words.length > 0) await sendPart(add, words);
  for (const { key, stored } of rows.filter(isLong))
    for (let at = maxBytes; at < stored.length; at += maxBytes)
      await sendPart(extend, [key, stored.subarray(at, at + maxBytes)]);
}

/** Each command as the number of its words, and those. A part begins in database 0. */
function wordsOf(commands: readonly BuildCommand[]): (string | Buffer)[] {
  const all: (string | Buffer)[] = [];
  let selected = 0;
  for (const { database, words } of commands) {
    if (database !== selected) all.push("2", "SELECT", String(database));
    selected = database;
    all.push(String(words.length));
    for (const word of words) all.push(word);
  }
  return all;
}
