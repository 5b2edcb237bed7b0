/** A source that is followed by scan has no offset to wait for. Its cutover compares all keys instead. */

import { pause, withTimeout } from "@coracle/base/async";
import { KvStoreError } from "../../errors.ts";
import { type Estimate, estimateComparison } from "../compare/estimate.ts";
import { compareFinally, type FinalComparison } from "../compare/final.ts";
import { compareLibraries, libraryProblems, nodesOf } from "../compare/sides.ts";
import { Exclusions } from "../exclusions.ts";
import { CopyRequests, releaseFollower } from "../keys/requests.ts";
import { hearsAll } from "../progress.ts";
import { isCopyOf, type SourceSide, type StoreSide } from "../sides.ts";
import { refuseMarked, statusOf, wrongPhase } from "../status.ts";
import { QUIET_MS, type WriteBarrier } from "./barriers.ts";
import { needsSecondLook } from "./write-watch.ts";

export interface ComparisonOptions {
  readonly maxPauseMs: number;
  readonly areWritersStopped?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Called before any writer is paused. */
  readonly onEstimate?: (estimate: Estimate) => void;
  readonly onCompared?: (keys: number) => void;
}

const ESTIMATE_NOTE = "estimate";
const MAX_ESTIMATE_AGE_MS = 3_600_000;

/** Includes the time in which the follower catches up. Writers that have stopped don't wait for a second estimate. */
export async function estimatePause(
  source: SourceSide,
  store: StoreSide,
  options: ComparisonOptions,
  { isFresh = false } = {},
): Promise<Estimate> {
  const statuses = await store.statuses();
  const status = statusOf(statuses);
  if (status.phase !== "following") throw wrongPhase(status);
  await refuseUnfollowed(source, store);
  const { record, nowMs = 0 } = statuses[0] ?? {};
  const [id, note] = [record?.id ?? "", record?.notes[ESTIMATE_NOTE]];
  if (!isFresh && options.areWritersStopped && note && nowMs - note.atMs < MAX_ESTIMATE_AGE_MS)
    return JSON.parse(note.text) as Estimate;
  try {
    const start = performance.now();
    // As in the cutover, the follower then waits, so its writes don't slow the sample.
    const requests = new CopyRequests(store, id, "cutover", options.signal);
    await requests.catchUp();
    const catchUpMs = Math.ceil(performance.now() - start);
    refuseMarked(statusOf(await store.statuses()));
    const [library] = [
      ...(await libraryProblems(source)).errors,
      ...(await compareLibraries(nodesOf(source, store, 0))),
    ];
    if (library) throw new KvStoreError("refused", `No cutover is possible: ${library}`);
    const looks = source.primaries.map((each) =>
      needsSecondLook(each, Exclusions.of(record), hearsAll(status.scan ?? {})),
    );
    const passes = (await Promise.all(looks)).includes(true) && options.areWritersStopped ? 2 : 1;
    const sample = await estimateComparison(source, store, { passes, copyAgain: (ids) => requests.copy(ids) });
    refuseMarked(statusOf(await store.statuses()));
    const estimate = { ...sample, durationMs: sample.durationMs + catchUpMs + (passes - 1) * QUIET_MS };
    await store.first.note(id, ESTIMATE_NOTE, JSON.stringify(estimate));
    return estimate;
  } finally {
    await releaseFollower(store);
  }
}

export function refuseLongPause({ durationMs }: Estimate, { maxPauseMs, areWritersStopped }: ComparisonOptions): void {
  if (areWritersStopped || durationMs <= maxPauseMs) return;
  const text = `Writers would wait about ${durationMs} ms. Raise --max-pause, or stop them and add --writers-stopped.`;
  throw new KvStoreError("refused", text);
}

/** Closes the barrier, and resolves with the id of a copy that was found equal. The follower then leaves it alone. */
export async function drainByComparison(
  source: SourceSide,
  store: StoreSide,
  barrier: WriteBarrier,
  options: ComparisonOptions,
): Promise<{ readonly id: string; readonly comparison: FinalComparison }> {
  const { maxPauseMs, areWritersStopped, signal = new AbortController().signal, onCompared } = options;
  const ended = areWritersStopped ? signal : withTimeout(signal, maxPauseMs);
  const id = (await store.first.status()).record?.id ?? "";
  const requests = new CopyRequests(store, id, "cutover", ended);
  await barrier.pause(maxPauseMs);
  await barrier.close();
  await barrier.confirm();
  try {
    await requests.catchUp();
    refuseMarked(statusOf(await store.statuses()));
    const comparison = await compareFinally(source, store, {
      copyAgain: (ids) => barrier.confirm().then(() => requests.copy(ids)),
      async afterBatch({ keys }) {
        ended.throwIfAborted();
        await barrier.confirm();
        onCompared?.(keys);
      },
    });
    refuseMarked(statusOf(await store.statuses()));
    return { id, comparison };
  } catch (cause) {
    if (signal.aborted || !ended.aborted) throw cause;
    throw new KvStoreError("refused", `The comparison did not end within ${maxPauseMs} ms (--max-pause).`, { cause });
  }
}

/** Where the barrier can't see every write, the source counts as quiet if a later comparison finds nothing to copy. */
export async function confirmQuiet(
  source: SourceSide,
  store: StoreSide,
  barrier: WriteBarrier,
  { signal, onCompared }: ComparisonOptions,
): Promise<void> {
  await barrier.confirm();
  if (barrier.isConclusive()) return;
  await pause(QUIET_MS, signal);
  await compareFinally(source, store, {
    async afterBatch({ keys }) {
      signal?.throwIfAborted();
      onCompared?.(keys);
    },
  });
}

/** Against another server, all keys would differ. */
async function refuseUnfollowed(source: SourceSide, { first }: StoreSide): Promise<void> {
  if (!(await isCopyOf(source, (await first.status()).record)))
    throw new KvStoreError("refused", "The store follows another server, or the source has just failed over.");
}
