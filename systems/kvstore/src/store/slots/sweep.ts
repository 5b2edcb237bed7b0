/**
 * Finds leftover keys of slots that this shard does not own, to delete them after a migration. Only the primary scans;
 * the log gets only their names.
 */
import type { LeftoverScan } from "../../shards/mover.ts";
import type { SlotOwnership } from "../keyspaces/slot-ownership.ts";
import { BatchWriter, ITEMS } from "./batch.ts";
import { SLICE_ROWS } from "./copy.ts";

export function startSweep(ownership: SlotOwnership): LeftoverScan {
  const writer = new BatchWriter();
  let from = {};
  return () => {
    let rows = 0;
    for (const { key } of ownership.rows.rows({ ...from, keysOnly: true, reusesBuffers: true })) {
      if (writer.fill >= 1 || ++rows > SLICE_ROWS) {
        from = { start: Buffer.from(key) };
        return { keys: writer.take(), isLast: false };
      }
      if (ownership.isForeign(key)) writer.add(ITEMS.removeKey, key);
    }
    return { keys: writer.take(), isLast: true };
  };
}
