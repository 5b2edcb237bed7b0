/** Writes the meta file and truncates the log: the effects of a step that must be durable before its others run. */
import type { EffectBatch } from "../core/types.ts";
import type { LeaseLogError } from "../errors.ts";
import type { LogSink } from "../options.ts";
import { type MetaWriter, writeFailure } from "./meta-writer.ts";
import type { StepperHooks } from "./stepper.ts";
import type { Storage } from "./storage.ts";

/** `fail` is told of a `backgroundMeta` that could not be written, since nobody waits for one. */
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
