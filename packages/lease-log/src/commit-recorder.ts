/** The primary keeps the commit position in the Lease up to date. Without that, old disks would look whole. */
import { setTimeout as delay } from "node:timers/promises";
import { annotationsToRecordCommit } from "./inspect.ts";
import type { ReplicatedLog } from "./types.ts";

type Annotations = Readonly<Record<string, string>>;

interface AnnotatedLease {
  readonly observed: { readonly annotations: Annotations } | undefined;
  annotate(change: (annotations: Annotations) => Annotations, options?: { retries: boolean }): Promise<unknown>;
}

/** Disks that are old by less than this are not noticed after a crash. */
const RECORD_EVERY_MS = 10_000;
/** A primary that stops must soon hand over. It never waits for a retry: a pod deleted by force is refused for good. */
const LAST_RECORD_MS = 300;

function setUnrefInterval(ms: number, task: () => void): () => void {
  const timer = setInterval(task, ms).unref();
  return () => clearInterval(timer);
}

/** A phase of a pod, which must stop before the log does. `runEvery` returns the function that cancels its timer. */
export function commitRecorder(
  election: AnnotatedLease,
  log: Pick<ReplicatedLog, "status">,
  runEvery = setUnrefInterval,
): { readonly name: string; start(): void; stop(): Promise<void> } {
  const changesTo = (annotations: Annotations = {}) => annotationsToRecordCommit(annotations, log.status());
  const record = async (retries: boolean): Promise<void> => {
    if (!changesTo(election.observed?.annotations)) return;
    // The election reports an API server that fails, and the next round tries again.
    await election.annotate((annotations) => changesTo(annotations) ?? {}, { retries }).catch(() => undefined);
  };
  let cancel: (() => void) | undefined;
  return {
    name: "commit-recorder",
    start() {
      cancel = runEvery(RECORD_EVERY_MS, () => void record(true));
    },
    async stop() {
      cancel?.();
      await Promise.race([record(false), delay(LAST_RECORD_MS, undefined, { ref: false })]);
    },
  };
}
