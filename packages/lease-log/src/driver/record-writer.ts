/** Writes the in-sync set into the Lease, and reports the outcome to the core. */
import { type CommitProof, formatRecord, readRecord, writeOffKey } from "../core/in-sync-record.ts";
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
    // A write-off that was not needed must not give up writes at some later election.
    .then(() => election.annotate(() => ({ [annotation]: text, [writeOffKey(annotation)]: null })))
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

const SEAL_TIMEOUT_MS = 500;

/** Adds the result of `Core.seal` to the record. Safety does not depend on it, so it soon gives up. Never rejects. */
export function sealRecord({ election, annotation, mode, clock }: Settings, proof: CommitProof): Promise<void> {
  const written = election.annotate((annotations) => {
    const record = readRecord({ holder: undefined, epoch: 0, annotations }, annotation);
    return record ? { [annotation]: formatRecord(record.dataId, mode, { ...record, ...proof }) } : {};
  });
  return new Promise((resolve) => {
    const cancel = clock.after(SEAL_TIMEOUT_MS, resolve);
    void written.then(cancel, cancel).then(resolve);
  });
}
