import { PodError } from "../errors.ts";

const DEFAULT_SECONDS = "5";
/** More would leave too little of a grace period of 30 seconds. */
const MAX_SECONDS = 10;

/**
 * How long Services may still send new connections to a pod that has been told to stop: `SERVICE_LAG_SECONDS`. The
 * default is 0 outside of Kubernetes, and on the embedded cluster, which is on a loopback address and has no such lag.
 * Throws PodError `config`.
 */
export function serviceLagMs(env: Readonly<Record<string, string | undefined>> = process.env): number {
  const hasLag = env.KUBERNETES_SERVICE_HOST?.startsWith("127.") === false;
  const seconds = Number(env.SERVICE_LAG_SECONDS || (hasLag ? DEFAULT_SECONDS : 0));
  if (seconds >= 0 && seconds <= MAX_SECONDS) return seconds * 1000;
  throw new PodError(
    "config",
    `SERVICE_LAG_SECONDS must be from 0 to ${MAX_SECONDS}, not "${env.SERVICE_LAG_SECONDS}".`,
  );
}
