import type { RecoveryContext } from "@coracle/backup/archive";

const REPORT_EVERY_MS = 3000;
const MIB = 1024 * 1024;

/** Passes the chunks on until the recovery is aborted, and tells every few seconds how far the step is. */
export async function* asStep(
  { log, signal }: RecoveryContext,
  step: string,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  let [sizeBytes, reportedAt] = [0, performance.now()];
  log(`${step}.`);
  for await (const chunk of chunks) {
    signal.throwIfAborted();
    yield chunk;
    sizeBytes += chunk.length;
    if (performance.now() - reportedAt < REPORT_EVERY_MS) continue;
    reportedAt = performance.now();
    log(`${step}: ${Math.floor(sizeBytes / MIB)} MiB so far.`);
  }
}
