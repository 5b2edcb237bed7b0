/**
 * The fault `heavy`: sends the system's largest and slowest legal requests. They may be slow, but no member may
 * restart, and the leader must not change.
 */
import { randomUUID } from "node:crypto";
import { DrillError } from "../errors.ts";
import { failuresOf, type HeavyFindings, restartsOf, sendHeavy } from "../heavy.ts";
import type { Fault } from "./types.ts";

export const heavy: Fault = {
  endsTerm: false,
  summary: "the largest and slowest legal requests: no member may restart, and the leader must stay",
  async inject({ plugin, context, leader, pods, newLeaders, waitFor, log }) {
    const work = await plugin.heavy?.(context.access, leader, `drill:heavy:${randomUUID().slice(0, 8)}:`);
    if (!work) throw new DrillError("impossible", "this system names no heavy requests");
    const podsBefore = pods();
    let findings: HeavyFindings = { requests: [], peakMemoryBytes: {} };
    return {
      how: `${work.requests.length} heavy requests to ${leader.name}`,
      async completed() {
        findings = await sendHeavy({ ...context, waitFor, log }, podsBefore, work.requests);
      },
      heal: () => work.cleanUp().catch((error: unknown) => log(`its data was not deleted: ${String(error)}`)),
      findings() {
        const newLeader = newLeaders().find((name) => name !== leader.name);
        const deposed = newLeader === undefined ? [] : [`${newLeader} took the lead from ${leader.name}.`];
        return {
          ...findings,
          broken: [...failuresOf(findings.requests), ...restartsOf(podsBefore, pods()), ...deposed],
        };
      },
    };
  },
};
