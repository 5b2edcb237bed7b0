/**
 * The cluster's side of the file in which a pod records how to undo its changes.
 *
 * @format the embedded cluster: `live/journals/` and `fault-snapshots/`
 * The undo journals of the fault `power-loss`, and the volume copies of the fault `old-volume`. They hold data only
 * while such a fault is armed.
 * @since 0.2.0: each start of the cluster empties both folders.
 */
import { createReadStream, statSync } from "node:fs";
import { chmod, writeFile } from "node:fs/promises";
import { createInterface } from "node:readline";
import type { FileDamage } from "../../machinery/fault-spec/api.ts";
import { idOf, type JournalRecord, stampOf } from "../../network/preload/faults/journal-records.ts";
import { FaultError } from "../errors.ts";
import { nativeFiles } from "./native-files.ts";
import { type Random, rollBack } from "./roll-back.ts";
import { listTree, type Volume } from "./tree.ts";
import { unsyncedChanges } from "./unsynced.ts";

const FIRST_LINE = "undo journal";

/** Everybody may write to it, since a pod can run as any user. */
export async function createJournal(path: string): Promise<void> {
  await writeFile(path, FIRST_LINE, { flag: "wx" });
  await chmod(path, 0o666);
}

export const recordedBytes = (path: string): number => statSync(path).size - FIRST_LINE.length;

/** The pod must be stopped. Rejects with FaultError, and changes nothing, if the journal is incomplete. */
export async function dropUnsynced(
  path: string,
  volumes: readonly Volume[],
  armedAtUs: number,
  tear?: Random,
): Promise<FileDamage[]> {
  const records = await readJournal(path);
  const tree = await listTree(volumes);
  const stamps = new Map(tree.map(({ stats }) => [idOf(stats), stampOf(stats)]));
  const native = (await nativeFiles(tree)).map(({ stats }) => idOf(stats));
  return rollBack(unsyncedChanges(records, { stamps, native }, armedAtUs), tree, tear);
}

async function readJournal(path: string): Promise<JournalRecord[]> {
  const records: JournalRecord[] = [];
  let firstLine: string | undefined;
  for await (const line of createInterface({ input: createReadStream(path) })) {
    firstLine ??= line;
    try {
      records.push(JSON.parse(line));
    } catch {
      // Besides the first line, only one that the kill interrupted. The program never got past that call.
    }
  }
  if (firstLine === FIRST_LINE) return records;
  throw new FaultError("refused", "A pod could not record all its syncs, so it was only killed. Is the disk full?");
}
