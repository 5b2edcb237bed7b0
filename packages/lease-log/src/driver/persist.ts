/** Writes the meta file and truncates the log. Both must be durable before a protocol step's other effects run. */
import type { EffectBatch } from "../core/types.ts";
import type { LeaseLogError } from "../errors.ts";
import type { LogSink } from "../options.ts";
import { type MetaWriter, writeFailure } from "./meta-writer.ts";
import type { StepperHooks } from "./stepper.ts";
import type { Storage } from "./storage.ts";

/** Returns the stepper's `persist` hook. `fail` gets the errors of background writes, which nobody awaits. */
export function persistTo(
  writer: Pick<MetaWriter, "write">,
  storage: Pick<Storage, "truncateAfter">,
  logger: Pick<LogSink, "info">,
  fail: (error: LeaseLogError) => void,
): StepperHooks["persist"] {
  const persistNow = async ({ meta, truncateAfter }: EffectBatch): Promise<void> => {
    if (meta) await writer.write(meta);
    if (truncateAfter === undefined) return;
    logger.info({ after: truncateAfter }, "removing entries that the primary doesn't have");
    await storage.truncateAfter(truncateAfter);
  };
  return (batch) => {
    if (batch.backgroundMeta)
      void writer.write(batch.backgroundMeta).catch((error: unknown) => fail(writeFailure(error)));
    return batch.meta || batch.truncateAfter !== undefined ? persistNow(batch) : undefined;
  };
}
