/** Polls until a condition holds or a timeout expires, and reports what it is still waiting for. */
import { setTimeout as delay } from "node:timers/promises";
import { DrillError, isDrillError } from "./errors.ts";

export interface WaitLimits {
  readonly timeoutMs: number;
  readonly pollMs: number;
  readonly signal?: AbortSignal | undefined;
  /** Told every few seconds what a long wait is for. */
  readonly log?: (line: string) => void;
}

/** Returns what is still missing, in words that follow "waiting for"; undefined if nothing is. */
export type PendingReason = () => string | undefined | Promise<string | undefined>;

const LOG_EVERY_MS = 5000;

/**
 * Calls `missing` until nothing is. It may reject with `unreachable`, and is then called again. When the time is over,
 * its last result decides: the wait rejects with that error, or with `not-settled`.
 */
export async function waitUntilNone(
  missing: PendingReason,
  { timeoutMs, pollMs, signal, log }: WaitLimits,
): Promise<void> {
  const begun = performance.now();
  let loggedAt = begun;
  for (;;) {
    let code: "not-settled" | "unreachable" = "not-settled";
    let what: string | undefined;
    try {
      what = await missing();
    } catch (error) {
      if (!isDrillError(error, "unreachable")) throw error;
      [code, what] = ["unreachable", error.message];
    }
    if (what === undefined) return;
    const now = performance.now();
    if (now - begun > timeoutMs) throw new DrillError(code, `Waited ${timeoutMs / 1000} s in vain for ${what}.`);
    if (now - loggedAt > LOG_EVERY_MS) {
      loggedAt = now;
      log?.(`waiting for ${what}`);
    }
    await delay(pollMs, undefined, signal && { signal });
  }
}

/** For waits: a member that Kubernetes calls ready gave the drill no answer. That says nothing about its promises. */
export const unreachable = (member: string, cause?: unknown): DrillError =>
  new DrillError("unreachable", `an answer of ${member}${cause === undefined ? "" : ` (${reasonOf(cause)})`}`, {
    cause,
  });

/** `fetch` has the reason in the cause of its errors. */
export const reasonOf = (error: unknown): string =>
  error instanceof Error ? (error.cause instanceof Error ? error.cause : error).message : String(error);
