/** Writes several buffers to one place in a file, without joining them. */
import { writev } from "node:fs";

/**
 * Resolves with how many bytes were written. Uses a callback, because the promises of `FileHandle` cost noticeable time
 * at thousands of writes a second.
 */
export const writeSome = (fd: number, parts: readonly Uint8Array[], position: number): Promise<number> =>
  new Promise((resolve, reject) => {
    writev(fd, parts, position, (error, count) => (error ? reject(error) : resolve(count)));
  });

export async function writeAll(fd: number, parts: readonly Uint8Array[], position: number): Promise<void> {
  for (let left = parts, at = position; left.length > 0;) {
    const count = await writeSome(fd, left, at);
    left = after(left, count);
    at += count;
  }
}

function after(parts: readonly Uint8Array[], skippedBytes: number): Uint8Array[] {
  const left: Uint8Array[] = [];
  let start = skippedBytes;
  for (const part of parts) {
    if (start < part.length) left.push(part.subarray(Math.max(0, start)));
    start -= part.length;
  }
  return left;
}
