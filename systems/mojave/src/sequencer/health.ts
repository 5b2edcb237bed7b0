/** A sequencer's readiness and liveness probes. */
import { statfs } from "node:fs/promises";
import type { HealthCheck } from "@coracle/pod";
import type { Sequencer } from "./open.ts";

/** A standby is not ready if its data is older than this. */
const READY_LAG_MS = 10_000;
/** The most log entries that may be waiting to be applied. A few are always on their way. */
const MAX_BACKLOG = 100;

/**
 * Ready are the leader and every standby that has all blocks. During a rolling update, the next sequencer is stopped as
 * soon as this one is ready. There must then be one that can take over the lead.
 */
export const readiness =
  ({ log, id, state }: Pick<Sequencer, "log" | "id" | "state">): HealthCheck =>
  () => {
    const { role, primary, staleMs, abstention, inSync } = log.status();
    if (role === "primary") return undefined;
    // Tell the operator why nobody leads.
    const why = abstention === undefined ? "" : `; does not lead: ${abstention}`;
    if (primary === undefined) return `nobody leads${why}`;
    if (state.backlog > MAX_BACKLOG) return `executes ${state.backlog} entries of the log that it has missed`;
    if (staleMs <= READY_LAG_MS) return inSync.includes(id) ? undefined : `not in sync with ${primary} yet`;
    const since = Number.isFinite(staleMs) ? `last in step ${Math.round(staleMs / 1000)} s ago` : "not in step yet";
    return `behind ${primary}: ${since}${why}`;
  };

/** Alive if this function runs, which shows that the event loop is not blocked, and if the folder still exists. */
export const liveness =
  (dir: string): HealthCheck =>
  async () => {
    await statfs(dir);
    return undefined;
  };
