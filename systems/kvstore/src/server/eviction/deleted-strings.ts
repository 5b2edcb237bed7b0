/** A deleted string's pieces are collected a moment later. As in Redis, the very next write may count on their room. */
import { disposedIds, partKey } from "../../store/collections/parts.ts";
import { PIECES_TABLE } from "../../store/collections/strings.ts";
import type { LayeredRows } from "../../store/layered-rows.ts";

/** More than the longest string has pieces. */
const MAX_LOOKUPS = 4200;

/** Whether the pieces that wait for their removal are known to have at least this many bytes. */
export function deletedStringsFree(parts: LayeredRows, neededBytes: number): boolean {
  let [freedBytes, lookups] = [0, 0];
  for (const id of disposedIds(parts, MAX_LOOKUPS / 2))
    for (let index = 0; lookups++ < MAX_LOOKUPS; index++) {
      const pieceBytes = parts.bytesOf(partKey(id, PIECES_TABLE, index));
      if (pieceBytes === 0) break;
      freedBytes += pieceBytes;
      if (freedBytes >= neededBytes) return true;
    }
  return false;
}
