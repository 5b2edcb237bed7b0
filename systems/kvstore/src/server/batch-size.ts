/**
 * How many writes share a log entry. An entry is applied in one turn of the event loop, so it must be short work. But
 * each also costs a sync on every disk. Long values are only copied, so an entry of them may have more bytes.
 */
import { MAX_ENTRY_BYTES } from "./planned-batch.ts";
import type { QueuedWrite } from "./proposal.ts";

export const MAX_ENTRY_OPERATIONS = 4096;
const MAX_BATCH_BYTES = 4 * MAX_ENTRY_BYTES;
/** A batch may exceed `MAX_ENTRY_BYTES` only with so few arguments. */
const FEW_ARGUMENTS = 2048;

/** At least one, unless the queue is empty. `maxOperations` is below its maximum while the disk is short of room. */
export function batchLength(queue: readonly QueuedWrite[], maxOperations: number): number {
  let [count, operationCount, argumentCount, totalBytes] = [0, 0, 0, 0];
  let mayBeLarge = maxOperations >= MAX_ENTRY_OPERATIONS;
  for (const { operations, sizeBytes, proposal } of queue) {
    const isPlan = typeof operations === "function";
    if (!isPlan) for (const { args } of operations) argumentCount += args.length;
    operationCount += isPlan ? 1 : operations.length;
    totalBytes += sizeBytes;
    mayBeLarge &&= !isPlan && argumentCount <= FEW_ARGUMENTS;
    const maxBytes = mayBeLarge ? MAX_BATCH_BYTES : MAX_ENTRY_BYTES;
    if (count > 0 && (operationCount > maxOperations || totalBytes > maxBytes)) break;
    count++;
    if (proposal.endsBatch) break;
  }
  return count;
}
