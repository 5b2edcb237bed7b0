/**
 * Gets an operator's command through a storm of connections. A member whose queue is full ignores attempts to connect,
 * and TCP repeats one only after seconds. So further attempts run beside the first.
 */
import type { Socket } from "node:net";
import { MAX_TIMER_MS } from "@coracle/base/async";

const EVERY_MS = 100;
/** A distant server answers before this. */
const FIRST_AFTER_MS = 300;
const MAX_ATTEMPTS = 40;
/** Callers with a shorter timeout, such as a drill's clients, try again by themselves, and would only add to a storm. */
const MIN_TIMEOUT_MS = 5000;

/** Resolves with the first socket that connects, and closes the others. Undefined after the timeout, unless that is 0. */
export function hedgedConnect(open: () => Socket, timeoutMs: number): Promise<Socket | undefined> {
  return new Promise((resolve, reject) => {
    const attempts: Socket[] = [];
    let next: NodeJS.Timeout | undefined;
    const deadline = timeoutMs > 0 ? setTimeout(() => finish(), Math.min(timeoutMs, MAX_TIMER_MS)) : undefined;
    const finish = (winner?: Socket): void => {
      clearTimeout(deadline);
      clearTimeout(next);
      for (const socket of attempts.splice(0)) if (socket !== winner) socket.destroy();
      resolve(winner?.off("error", fail));
    };
    const fail = (error: unknown): void => {
      reject(error);
      finish();
    };
    const attempt = (waitMs: number): void => {
      try {
        const socket = open().on("error", fail);
        if (attempts.push(socket.once("connect", () => finish(socket))) === MAX_ATTEMPTS || timeoutMs < MIN_TIMEOUT_MS)
          return;
        // If this process was slow itself, the timer comes before the news that it is connected.
        next = setTimeout(() => setImmediate(() => attempts.length > 0 && attempt(EVERY_MS)), waitMs);
      } catch (error) {
        fail(error);
      }
    };
    attempt(FIRST_AFTER_MS);
  });
}
