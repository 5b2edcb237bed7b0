import type { Backend } from "../../backend.ts";

type Subscribe = Backend["subscribe"];

const CHECK_MS = 5_000;

/**
 * Tells listeners repeatedly when this node falls behind. A node that has lost contact to the others still has clients,
 * and their subscriptions would become silent. The event is repeated because clients may connect to the same node again
 * until the load balancer avoids it.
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
