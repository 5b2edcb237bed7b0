/**
 * Waiting for something that happens in real time. A timeout only keeps a failing test from hanging: it lies far above
 * what the slowest machine needs, since a wait ends as soon as it is satisfied.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";

const DEFAULT_TIMEOUT_MS = 50_000;
const MIN_PAUSE_MS = 2;
const MAX_PAUSE_MS = 1_000;

type Poll<T> = () => T | Promise<T>;

/** Waits until the condition holds. `what` names it in the error. */
export async function until(condition: Poll<unknown>, what = String(condition), timeoutMs?: number): Promise<void> {
  await repeat(condition, Boolean, () => `waiting for ${what}`, timeoutMs);
}

/** Asks until the answer is the wanted one, and returns it. Rejects as soon as `call` does. */
export const poll = <T>(call: Poll<T>, isWanted: (answer: T) => boolean, timeoutMs?: number): Promise<T> =>
  repeat(call, isWanted, (last) => `the last answer was ${show(last)}`, timeoutMs);

/** Like `poll`, but an error means "not yet". Without `isWanted`, it waits until `call` throws nothing. */
export async function eventually<T>(
  call: Poll<T>,
  isWanted: (answer: T) => boolean = () => true,
  timeoutMs?: number,
): Promise<T> {
  let last: unknown;
  const attempt = async (): Promise<{ readonly answer: T } | undefined> => {
    try {
      const answer = await call();
      last = answer;
      return isWanted(answer) ? { answer } : undefined;
    } catch (error) {
      last = error;
      return undefined;
    }
  };
  const found = await repeat(attempt, Boolean, () => `the last outcome was ${show(last)}`, timeoutMs);
  return found?.answer as T;
}

async function repeat<T>(
  call: Poll<T>,
  isWanted: (answer: T) => boolean,
  explain: (last: T) => string,
  timeoutMs = DEFAULT_TIMEOUT_MS,
): Promise<T> {
  const startedAt = performance.now();
  for (;;) {
    const calledAt = performance.now();
    const answer = await call();
    if (isWanted(answer)) return answer;
    const now = performance.now();
    if (now - startedAt > timeoutMs) throw new RangeError(`Timed out after ${timeoutMs} ms: ${explain(answer)}`);
    await sleep(pauseMs(now - calledAt, now - startedAt));
  }
}

/** Polls cheap checks often. Backs off for slow ones, such as those that start processes, to leave CPU time. */
const pauseMs = (callMs: number, waitedMs: number): number =>
  Math.max(MIN_PAUSE_MS, callMs, Math.min(5 * callMs, waitedMs / 4, MAX_PAUSE_MS));

const show = (value: unknown): string => inspect(value, { depth: 6, breakLength: 120, maxStringLength: 4_000 });
