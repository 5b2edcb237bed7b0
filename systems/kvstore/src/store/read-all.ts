/** A process that reads every row of a data file, and crashes or fails if the file is damaged: read-all.js <folder>. */
import { messageOf } from "../errors.ts";
import { openLmdb } from "./lmdb-file.ts";

const [dir = ""] = process.argv.slice(2);
try {
  const lmdb = openLmdb(dir);
  for (const { rows, expiries } of lmdb.tables) {
    for (const _ of rows({}));
    for (const _ of expiries?.getRange() ?? []);
  }
  for (const _ of lmdb.meta.getRange());
  await lmdb.close();
} catch (error) {
  process.stderr.write(messageOf(error));
  process.exitCode = 1;
}
