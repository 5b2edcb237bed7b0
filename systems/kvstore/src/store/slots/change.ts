/**
 * The log operation that changes a shard's slot ownership and migration state (shards/record.ts). No client can send
 * it.
 */
import { applyChange, type Change } from "../../shards/record.ts";
import type { Fence } from "../fence.ts";
import { Import } from "./import.ts";

const NOTHING = Buffer.alloc(0);

/** Arguments: the change as JSON, and its batch, if it has one. Answers 1 if the change has fitted, else 0. */
export function changeSlots(fence: Fence, [text, batch = NOTHING]: readonly Buffer[]): number {
  const change = JSON.parse(String(text)) as Change;
  const record = applyChange(fence.record, change);
  if (!record || (change.type === "join" && fence.whyNotJoin(change.shard) !== undefined)) return 0;
  const rows = new Import(fence, record.version);
  try {
    rows.run(batch);
  } catch (error) {
    fence.write({ ...record, incoming: undefined, hasLeftovers: true });
    throw error;
  }
  const hiddenKeys = Math.max(0, record.hiddenKeys + rows.addedKeys);
  fence.write({ ...record, hiddenKeys, hiddenBytes: Math.max(0, record.hiddenBytes + rows.addedBytes) });
  return 1;
}
