/** Computes when a CronJob is due. */
import { Cron } from "croner";
import type { CronJob } from "kubernetes-types/batch/v1.js";
import { intervalMsOf } from "../../machinery/kinds/cron-job/schedule.ts";
import { parseTime, SECOND_MS } from "../../machinery/time.ts";
import type { Stored } from "../../machinery/types.ts";

/** If more times than this were missed, Kubernetes only gives a warning and starts a job for the last one. */
const MANY_MISSED = 100;

export interface Schedule {
  /** The first time after `afterMs`. Undefined if there is none. */
  next(afterMs: number): number | undefined;
}

/**
 * Parses a schedule. Its times are in `timeZone` if that is given. Throws the cron library's error if the schedule is
 * invalid.
 */
export function parseSchedule(schedule: string, timeZone: string | undefined): Schedule {
  const intervalMs = intervalMsOf(schedule.trim());
  if (intervalMs !== undefined) return everySchedule(intervalMs);
  const cron = new Cron(schedule, { paused: true, mode: "5-part", ...(timeZone && { timezone: timeZone }) });
  return { next: (afterMs) => cron.nextRun(new Date(afterMs))?.getTime() };
}

function everySchedule(intervalMs: number): Schedule {
  const stepMs = Math.max(1, Math.floor(Math.round(intervalMs) / SECOND_MS)) * SECOND_MS;
  return { next: (afterMs) => afterMs + stepMs };
}

export interface DueRun {
  /** The latest scheduled time that has passed without a job. */
  readonly dueMs?: number;
  /** How many scheduled times have passed without a job; at most 101. */
  readonly missed: number;
  readonly nextInMs?: number;
}

/** Finds the scheduled times since the last job, but none that are longer ago than startingDeadlineSeconds. */
export function findDue({ metadata, spec, status }: Stored<CronJob>, schedule: Schedule, now: number): DueRun {
  const since = parseTime(status?.lastScheduleTime ?? metadata.creationTimestamp) ?? now;
  const deadline = spec?.startingDeadlineSeconds;
  const earliest = deadline === undefined ? since : Math.max(since, now - deadline * SECOND_MS);
  let dueMs: number | undefined;
  let missed = 0;
  let next = schedule.next(earliest);
  while (next !== undefined && next <= now && missed <= MANY_MISSED) {
    dueMs = next;
    missed += 1;
    next = schedule.next(next);
  }
  if (missed > MANY_MISSED) dueMs = latestBefore(schedule, now, dueMs ?? now);
  const upcoming = schedule.next(dueMs ?? earliest);
  return { missed, ...(dueMs !== undefined && { dueMs }), ...(upcoming !== undefined && { nextInMs: upcoming - now }) };
}

/** Finds the last scheduled time up to `now`, by searching longer and longer periods before it. */
function latestBefore(schedule: Schedule, now: number, known: number): number {
  for (let spanMs = 60_000; ; spanMs *= 2) {
    const from = Math.max(known, now - spanMs);
    let last: number | undefined;
    for (let next = schedule.next(from); next !== undefined && next <= now; next = schedule.next(next)) last = next;
    if (last !== undefined || from === known) return last ?? known;
  }
}

export const hasMissedTooMany = (missed: number) => missed > MANY_MISSED;
