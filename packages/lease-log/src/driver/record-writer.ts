/** Writes the in-sync set into the Lease, and reports the outcome to the core. */
import { formatRecord } from "../core/in-sync-record.ts";
import type { EffectBatch } from "../core/types.ts";
import type { MetaWriter } from "./meta-writer.ts";
import type { Settings } from "./settings.ts";
import type { Stepper } from "./stepper.ts";

export function writeRecord(
  { election, annotation, mode, logger }: Settings,
  meta: Pick<MetaWriter, "newest" | "done">,
  set: NonNullable<EffectBatch["record"]>,
  stepper: Pick<Stepper, "submit">,
): void {
  const text = formatRecord(meta.newest.dataId ?? "", mode, set);
  const done = (isWritten: boolean) => stepper.submit({ type: "recorded", version: set.version, isWritten });
  meta
    .done()
    .then(() => election.annotate(() => ({ [annotation]: text })))
    .then(
      () => {
        logger.info({ members: set.members }, "replication: the in-sync set changed");
        done(true);
      },
      (error: unknown) => {
        logger.warn({ error: String(error) }, "the in-sync set was not changed, as far as known");
        done(false);
      },
    );
}
