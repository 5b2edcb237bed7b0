import { MojaveError } from "../errors.ts";

/**
 * Hedged requests: the next attempt begins when the last has failed or has not answered for `staggerMs`.
 * Resolves with the first success. Rejects with the last error if all have failed.
 */
export function firstAnswer<T>(attempts: readonly (() => Promise<T>)[], staggerMs: number): Promise<T> {
  return new Promise((resolve, reject) => {
    let [begun, failed, isOver] = [0, 0, false];
    const begin = (): void => {
      const attempt = attempts[begun];
      if (!attempt || isOver) return;
      const number = ++begun;
      const tryNext = () => {
        if (begun === number) begin();
      };
      const timer = setTimeout(tryNext, staggerMs);
      attempt()
        .then(
          (value) => {
            isOver = true;
            resolve(value);
          },
          (error: unknown) => {
            if (++failed === attempts.length) reject(error);
            else tryNext();
          },
        )
        .finally(() => clearTimeout(timer));
    };
    if (attempts.length === 0) reject(new MojaveError("unreachable", "There is no source to ask."));
    begin();
  });
}
