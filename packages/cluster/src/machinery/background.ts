/**
 * Errors of work that nobody awaits: timers, listeners and background tasks. In Node.js such an error ends the process,
 * and with it every other part of the cluster. So the parts start their work through the functions here, which log the
 * error instead. A handler for `uncaughtException` would be simpler, but the process may belong to a program that uses
 * the cluster as a library, and the handler would hide that program's errors too.
 */

/** Logs an error that no caller can handle. */
export function reportError(error: unknown): void {
  console.error("coracle: a part of the cluster failed; the others keep running:", error);
}

/** Runs `work` now, without waiting for it. Logs what it throws or rejects with. */
export function inBackground(work: () => unknown): void {
  try {
    const result = work();
    if (result instanceof Promise) result.catch(reportError);
  } catch (error) {
    reportError(error);
  }
}

/** Like `inBackground`, in the next turn of the event loop. */
export const inNextTurn = (work: () => unknown): NodeJS.Immediate => setImmediate(inBackground, work);
