import { open } from "node:fs/promises";
import type { ContainerLog } from "./container-log.ts";

const CHUNK_BYTES = 64 * 1024;

/**
 * Yields a container's output as it is written, beginning at `offset`, until the container ends or the signal aborts.
 * Does not wait for complete lines, since a prompt has no newline.
 */
export async function* followBytes(log: ContainerLog, offset: number, signal: AbortSignal): AsyncGenerator<Buffer> {
  const file = await open(log.path);
  let at = offset;
  let rotations = log.rotations;
  try {
    while (!signal.aborted) {
      const { isClosed: wasClosed, changes } = log;
      if (rotations !== log.rotations) at = 0;
      rotations = log.rotations;
      const { buffer, bytesRead } = await file.read(Buffer.alloc(CHUNK_BYTES), 0, CHUNK_BYTES, at);
      at += bytesRead;
      if (bytesRead > 0) yield buffer.subarray(0, bytesRead);
      else if (wasClosed) return;
      else await log.changed(signal, changes);
    }
  } finally {
    await file.close();
  }
}
