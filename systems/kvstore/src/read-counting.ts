import { createReadStream } from "node:fs";

export type OnBytes = (sizeBytes: number) => void;

/** Reads a file, and tells the size of each chunk once its reader has dealt with it. */
export async function* readCounting(file: string, onBytes?: OnBytes): AsyncGenerator<Buffer> {
  for await (const chunk of createReadStream(file)) {
    yield chunk;
    onBytes?.(chunk.length);
  }
}
