/** A member's readiness and liveness probes. */
import { statfs } from "node:fs/promises";
import type { HealthCheck } from "@coracle/pod";
import type { Replica } from "./running-replica.ts";

/** Ready: this is the primary, or a replica that knows its primary and is at most `readyLagMs` behind. */
export const readiness =
  ({ log, store }: Pick<Replica, "log" | "store">, readyLagMs: number): HealthCheck =>
  () => {
    if (store.isRestoring) return "copying the data from the primary";
    const { role, primary, staleMs, abstention } = log.status();
    if (role === "primary") return undefined;
    const why = abstention === undefined ? "" : `; does not lead: ${abstention}`;
    if (primary === undefined) return `no primary is known${why}`;
    return staleMs <= readyLagMs ? undefined : `behind ${primary}: ${staleText(staleMs)}${why}`;
  };

const staleText = (staleMs: number): string =>
  Number.isFinite(staleMs) ? `last in step ${Math.round(staleMs)} ms ago` : "not in step yet";

/** Live: the event loop runs, since it has to answer this, and the data folder still exists. */
export const liveness =
  (dataDir: string): HealthCheck =>
  async () => {
    await statfs(dataDir);
    return undefined;
  };
