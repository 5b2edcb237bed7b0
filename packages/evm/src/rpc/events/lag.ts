import type { Backend } from "../../backend.ts";

type Subscribe = Backend["subscribe"];

const CHECK_MS = 5_000;

/**
 * Adds a `behind` event every `CHECK_MS` while `lag` returns a reason. Otherwise the subscribers of a partitioned node
 * would just hear nothing. The event repeats because clients may reconnect to the same node until the load balancer
 * drops it.
 */
export const withLagEvents =
  (subscribe: Subscribe, lag: () => string | undefined): Subscribe =>
  (listener) => {
    const unsubscribe = subscribe(listener);
    const timer = setInterval(() => {
      const reason = lag();
      if (reason !== undefined) listener({ type: "behind", reason });
    }, CHECK_MS);
    timer.unref();
    return () => {
      clearInterval(timer);
      unsubscribe();
    };
  };
