import { MojaveError } from "../errors.ts";

/**
 * Hedged requests: the next attempt begins when the last has failed or has not answered for `staggerMs`.
 * Resolves with the first success. Rejects with the last error if all have failed.
 */
export function firstAnswer<T>(attempts: readonly (() => Promise<T>)[], staggerMs: number): Promise<T> {
  return new Promise((resolve, reject) => {
    let [startedCount, failedCount, hasSucceeded] = [0, 0, false];
    const startNext = (): void => {
      const attempt = attempts[startedCount];
      if (!attempt || hasSucceeded) return;
      const number = ++startedCount;
      const startNextIfNewest = () => {
        if (startedCount === number) startNext();
      };
      const timer = setTimeout(startNextIfNewest, staggerMs);
      attempt()
        .then(
          (value) => {
            hasSucceeded = true;
            resolve(value);
          },
          (error: unknown) => {
            if (++failedCount === attempts.length) reject(error);
            else startNextIfNewest();
          },
        )
        .finally(() => clearTimeout(timer));
    };
    if (attempts.length === 0) reject(new MojaveError("unreachable", "There is no source to ask."));
    startNext();
  });
}
