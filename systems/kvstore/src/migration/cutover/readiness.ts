/** What a cutover waits for before it pauses any writer. Deadlines are by `performance.now()`. */
import { pause } from "@coracle/base/async";
import { KvStoreError } from "../../errors.ts";
import { catchUp, type SourceSide, type StoreSide } from "../sides.ts";
import { type MigrationPhase, type MigrationStatus, refuseMarked, statusOf, wrongPhase } from "../status.ts";

export interface WaitOptions {
  /** How long the source's writers may wait for the store to catch up. */
  readonly maxPauseMs: number;
  /** Called repeatedly while the store is not ready. */
  readonly onWait?: (phase: MigrationPhase) => void;
  readonly signal?: AbortSignal | undefined;
}

const POLL_MS = 100;
/** The follower leaves these by itself. */
const PASSING_PHASES: readonly MigrationPhase[] = ["receiving", "copying", "retrying"];
/** The part of the pause that the lag may take beforehand. */
const LAG_SHARE = 1 / 3;

/** Resolves with a status that tells whether the source is scanned. The follower may have stopped meanwhile. */
export async function awaitFirstCopy(
  store: StoreSide,
  deadline: number,
  options: WaitOptions,
): Promise<MigrationStatus> {
  for (;;) {
    options.signal?.throwIfAborted();
    const status = statusOf(await store.statuses());
    if (!PASSING_PHASES.includes(status.phase)) return status;
    if (performance.now() >= deadline)
      throw new KvStoreError("refused", `${wrongPhase(status).message}\nTry again later, or with a longer --wait.`);
    options.onWait?.(status.phase);
    await pause(POLL_MS, options.signal);
  }
}

/** Resolves with the lag in milliseconds. */
export async function awaitSmallLag(
  source: SourceSide,
  store: StoreSide,
  deadline: number,
  options: WaitOptions,
): Promise<number> {
  const { maxPauseMs, signal } = options;
  const maxLagMs = Math.ceil(maxPauseMs * LAG_SHARE);
  for (;;) {
    const start = performance.now();
    if (await catchUp(source, store, maxLagMs, { signal, mustSettle: true }))
      return Math.ceil(performance.now() - start);
    signal?.throwIfAborted();
    const status = statusOf(await store.statuses());
    const isLate = performance.now() >= deadline;
    if (["failed", "stopped"].includes(status.phase) || (isLate && status.phase !== "following"))
      throw wrongPhase(status);
    if (isLate) refuseMarked(status);
    if (isLate)
      throw new KvStoreError("refused", `The store stays more than ${maxLagMs} ms behind. See: kvstore migrate status`);
    options.onWait?.(status.phase);
  }
}
