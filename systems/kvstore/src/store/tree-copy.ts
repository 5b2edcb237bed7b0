/** Reads a consistent snapshot from LMDB, while writes go on. */
import type { Position } from "@coracle/lease-log";
import { DIRECTORY_KEY, directoryIn, FIRST_DIRECTORY } from "./databases/directory.ts";
import { readPosition, readRestoreState, readTime } from "./facts.ts";
import { RECORD_KEY, recordIn } from "./fence.ts";
import { FORMAT_MARK_KEY } from "./format-mark.ts";
import { ownContent, slotsIn } from "./slots/backup.ts";
import { encodeSnapshot, type SnapshotContent } from "./snapshot.ts";
import { otherBank } from "./staged-restore.ts";
import { type Bank, partsOf, type Tree } from "./tree.ts";
import { valueIn } from "./value.ts";

/** A copy for a member includes a staged restore that is under way. Read the chunks to their end, or stop their iterator. */
export function copyOf(
  tree: Tree,
  dir: string,
  isForMember: boolean,
): { readonly at: Position; readonly chunks: AsyncIterable<Uint8Array> } {
  const frozen = tree.freeze();
  const at = readPosition(frozen.facts, dir);
  const replacement = readRestoreState(frozen.facts);
  const { live } = replacement;
  const partIn = (bank: Bank, key: Buffer): Buffer | undefined => {
    const [row] = frozen.rows(partsOf(bank), { start: key, end: key });
    return row && valueIn(row.stored);
  };
  const banks = isForMember && replacement.staged ? [live, otherBank(live)] : [live];
  const hasPart = (key: Buffer): boolean => banks.some((bank) => partIn(bank, key) !== undefined);
  const directory = partIn(live, DIRECTORY_KEY);
  const areas = directory ? directoryIn(directory).areas : hasPart(DIRECTORY_KEY) ? FIRST_DIRECTORY.areas : undefined;
  const header = { ...at, timeMs: readTime(frozen.facts), areas, hasShardsFormat: hasPart(FORMAT_MARK_KEY) };
  const contentOf = (bank: Bank): SnapshotContent => ({
    rows: frozen.rows(bank),
    parts: frozen.rows(partsOf(bank)),
  });
  const sendsRestoreState = isForMember && (replacement.staged !== undefined || replacement.replaced.length > 0);
  const text = isForMember ? undefined : partIn(live, RECORD_KEY);
  const record = text && recordIn(text);
  const frames = sendsRestoreState
    ? encodeSnapshot({ ...header, replacement }, contentOf(live), replacement.staged && contentOf(otherBank(live)))
    : encodeSnapshot(
        { ...header, slots: record && slotsIn(record) },
        record ? ownContent(record, contentOf(live)) : contentOf(live),
      );
  return { at, chunks: releasing(frames, frozen.release) };
}

/** Lets other work run between frames. Calls `release` once, even if the reader stops before the first frame. */
function releasing(frames: Iterator<Buffer>, release: () => void): AsyncIterable<Uint8Array> {
  let isReleased = false;
  const end = (): void => {
    if (!isReleased) release();
    isReleased = true;
  };
  const next = async (): Promise<IteratorResult<Uint8Array>> => {
    await new Promise((resolve) => setImmediate(resolve));
    if (isReleased) return { done: true, value: undefined };
    const result = frames.next();
    if (result.done) end();
    return result;
  };
  const finish = async (): Promise<IteratorResult<Uint8Array>> => {
    end();
    return { done: true, value: undefined };
  };
  return { [Symbol.asyncIterator]: () => ({ next, return: finish }) };
}
