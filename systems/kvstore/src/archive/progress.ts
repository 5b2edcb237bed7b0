import { countBytes, type RecoveryContext } from "@coracle/backup/archive";

export interface SizedChunks {
  readonly chunks: AsyncIterable<Uint8Array>;
  /** For a stream that is still being made, the size of what it is made from. */
  readonly sizeBytes: number;
}

/** Passes the chunks on until the recovery is aborted, and tells every few seconds the step's share and rate. */
export async function* asStep(
  { log, signal }: RecoveryContext,
  step: string,
  { chunks, sizeBytes }: SizedChunks,
): AsyncGenerator<Uint8Array> {
  const count = countBytes((share) => log(`${step}: ${share}.`), sizeBytes);
  log(`${step}.`);
  for await (const chunk of chunks) {
    signal.throwIfAborted();
    yield chunk;
    count(chunk.length);
  }
}
