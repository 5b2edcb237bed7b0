import { framesIn } from "../block-stream.ts";
import { rangesOf } from "../catalogue/block-ranges.ts";
import type { Base } from "../catalogue/types.ts";
import { BackupError, isBackupError } from "../errors.ts";
import { type BlockRange, rangeKey } from "../format/block-range.ts";
import { unwrap } from "../format/envelope.ts";
import { damaged, readWhole } from "../format/objects.ts";
import { prefetch } from "../prefetch.ts";
import type { BlockOrder } from "../source.ts";
import type { ReadAccess } from "./read-log.ts";

/** Yields the blocks that a backup has in ranges, in batches. Rejects with `missing`, `damaged` or `wrong-key`. */
export async function* readRanges(
  { destination, root, identities, signal }: ReadAccess,
  base: Base,
  order: BlockOrder,
  onRead: (sizeBytes: number) => void,
): AsyncGenerator<Buffer[]> {
  const inOrder = <T>(items: T[]): T[] => (order === "newest-first" ? items.reverse() : items);
  const load = async (range: BlockRange): Promise<Buffer[]> => {
    const key = rangeKey(root, range);
    try {
      const bytes = await readWhole(key, destination.get(key, signal), range.sizeBytes);
      const blocks = [...framesIn(await unwrap(key, bytes, identities))];
      if (blocks.length !== range.last - range.first + 1) throw damaged(key, `it has ${blocks.length} blocks`);
      onRead(bytes.length);
      // The member may have pruned a part of the oldest range.
      return inOrder(blocks.slice(Math.max(0, (base.blocks?.first ?? 0) - range.first)));
    } catch (error) {
      if (!isBackupError(error, "damaged") && !isBackupError(error, "missing")) throw error;
      const advice = `It has the blocks ${range.first} to ${range.last}, which earlier backups may have elsewhere.`;
      throw new BackupError(error.code, `${error.message} ${advice}`, { cause: error });
    }
  };
  yield* prefetch(inOrder(rangesOf(base)), load, ({ sizeBytes }) => sizeBytes);
}
