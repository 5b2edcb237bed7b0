/** A member's background tasks: checking the disk, removing ("reaping") expired keys, handing over after a hang. */

import type { ReplicatedLog } from "@coracle/lease-log";
import { successors } from "@coracle/lease-log";
import type { Logger } from "@coracle/pod";
import { messageOf } from "../errors.ts";
import { runWithin } from "../shared-timers.ts";
import { operation } from "../store/apply/operations.ts";
import { encodeEntry } from "../store/encoding/entry.ts";
import { unlessDamaged } from "../store/lmdb/damage.ts";
import type { Store } from "../store/store.ts";
import type { DiskGuard } from "../store/writer/disk-guard.ts";

const REAP_MS = 250;
/** The interval between expiry runs while no key has a TTL, or another member is the primary. */
const IDLE_REAP_MS = 1000;
/** The maximum number of expired keys that one log entry removes. */
const REAP_LIMIT = 1000;
/**
 * The maximum once a key is `LATE_MS` overdue. This is more than an entry of clients' writes holds, and both kinds of
 * entry alternate, so the removals keep up with any writer.
 */
const LATE_REAP_LIMIT = 5000;
const LATE_MS = 1000;
/** How often to check whether the store's write buffer has room again. Clients' writes check as often. */
const BACKPRESSURE_POLL_MS = 10;

/** Checks the disk at once and periodically, and logs when writes stop or resume. Resolves with a stop function. */
export async function keepDiskChecked(disk: DiskGuard, logger: Logger): Promise<() => void> {
  let wasFull = false;
  const check = async (): Promise<void> => {
    await disk.check();
    const refusal = disk.refusal(false);
    if (refusal !== undefined && !wasFull)
      logger.error("writes are refused: the disk is nearly full", { reason: refusal });
    if (refusal === undefined && wasFull) logger.info("writes are accepted again: the disk has room");
    wasFull = refusal !== undefined;
  };
  await check();
  let isStopped = false;
  let cancel: (() => void) | undefined;
  const scheduleNext = (): void => {
    if (!isStopped) cancel = runWithin(disk.nextCheckMs, checkAndReschedule);
  };
  const checkAndReschedule = (): void => {
    check()
      .catch((error: unknown) => logger.warn("the disk's free space can't be read", { reason: messageOf(error) }))
      .then(scheduleNext);
  };
  scheduleNext();
  return () => {
    isStopped = true;
    cancel?.();
  };
}

/**
 * Deletes expired keys, which are invisible as soon as they expire. The removals go through the log, so that all
 * replicas agree. One entry follows the other at once until none is left. While `isDataFrozen` returns true, nothing is
 * removed.
 */
export function reapExpired(
  store: Pick<Store, "clockMs" | "nextReap" | "fill" | "maxOperations">,
  log: Pick<ReplicatedLog, "propose" | "status">,
  logger: Logger,
  isDataFrozen: () => boolean,
): () => void {
  let isStopped = false;
  let cancel: (() => void) | undefined;
  let startedAt = 0;
  const nextReap = () => unlessDamaged(() => store.nextReap());
  const scheduleNext = (hasReaped: boolean): void => {
    // The store may be closed by now.
    if (isStopped) return;
    const nextDueAt = log.status().role === "primary" ? nextReap() : undefined;
    const hasMore = hasReaped && nextDueAt !== undefined && nextDueAt <= startedAt;
    cancel = runWithin(hasMore ? 0 : nextDueAt === undefined ? IDLE_REAP_MS : REAP_MS, reapOrWait);
  };
  /** Back-pressure: if removals piled up faster than LMDB writes them, the serving thread would have to wait. */
  const reapOrWait = (): void => {
    if (store.fill >= 1) cancel = runWithin(BACKPRESSURE_POLL_MS, reapOrWait);
    else void reap().then(scheduleNext);
  };
  /** Resolves with whether an entry was applied. */
  const reap = async (): Promise<boolean> => {
    const nextDueAt = nextReap();
    startedAt = store.clockMs();
    if (isDataFrozen() || nextDueAt === undefined || nextDueAt > startedAt || log.status().role !== "primary")
      return false;
    // A disk that is nearly full takes only small entries.
    const isLate = nextDueAt < startedAt - LATE_MS && store.maxOperations >= LATE_REAP_LIMIT;
    try {
      await log.propose(encodeEntry(startedAt, [operation("reap", String(isLate ? LATE_REAP_LIMIT : REAP_LIMIT))]));
      return true;
    } catch (error) {
      logger.debug("expired keys stay for now", { reason: messageOf(error) });
      return false;
    }
  };
  scheduleNext(false);
  return () => {
    isStopped = true;
    cancel?.();
  };
}

/** Whatever hung one write, such as a stuck disk, will hang the next. So hand over to an in-sync replica, if any. */
export async function handOverAfterHang(
  log: Pick<ReplicatedLog, "status" | "switchover">,
  logger: Logger,
): Promise<void> {
  logger.error("the thread for long writes made no progress, and was ended");
  const [successor] = successors(log.status());
  if (!successor) return;
  await log
    .switchover(successor.id)
    .catch((error: unknown) => logger.warn("no other member has taken over", { reason: messageOf(error) }));
}
