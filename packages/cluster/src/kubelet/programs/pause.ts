/** Does nothing until it gets a signal to end, like the sandbox container of Kubernetes. */
import { MAX_TIMER_MS } from "@coracle/base/async";
import type { BuiltInProgram } from "./types.ts";

export const pause: BuiltInProgram = {
  run: () =>
    new Promise((resolve) => {
      const keepAlive = setInterval(() => undefined, MAX_TIMER_MS);
      for (const signal of ["SIGTERM", "SIGINT"] as const)
        process.once(signal, () => {
          clearInterval(keepAlive);
          resolve(0);
        });
    }),
};
