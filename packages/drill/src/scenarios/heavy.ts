/** The shared body of scenarios that send a system's largest and slowest legal requests. */
import type { ScenarioContext } from "../context.ts";
import { failuresOf, type HeavyRequest, restartsOf, sendHeavy } from "../heavy.ts";
import { peakMemoryText } from "../peak-memory.ts";
import type { ScenarioVerdict } from "./types.ts";

/** Time for the kubelet to report a process that the last request has ended. */
const REPORT_MS = 2000;

/** Sends the requests, and judges the result: every request must be answered, and no pod may restart. */
export async function heavyVerdict(
  context: ScenarioContext,
  requests: readonly HeavyRequest[],
): Promise<ScenarioVerdict> {
  const before = await context.pods();
  const { requests: results, peakMemoryBytes } = await sendHeavy(context, before, requests);
  await context.pause(REPORT_MS);
  return {
    facts: {
      ...Object.fromEntries(results.map(({ name, tookMs }) => [name, `${(tookMs / 1000).toFixed(1)} s`])),
      "peak memory": peakMemoryText(peakMemoryBytes),
    },
    broken: [...failuresOf(results), ...restartsOf(before, await context.pods())],
  };
}
