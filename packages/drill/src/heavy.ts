/** Sends a system's largest and slowest legal requests, and finds out whether a member restarted meanwhile. */
import { messageOf } from "@coracle/base";
import { nameOf } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { ScenarioContext } from "./context.ts";
import { type PeakMemory, samplePeakMemory } from "./peak-memory.ts";

export interface HeavyRequest {
  /** What it is, with its size, such as "KEYS over 1,000,000 keys". */
  readonly name: string;
  /** Waits for the answer however long it takes. Rejects if there is none, or if it is wrong. */
  send(): Promise<unknown>;
}

export interface HeavyResult {
  readonly name: string;
  readonly tookMs: number;
  /** Why it failed, if it did. */
  readonly problem?: string;
}

export interface HeavyFindings {
  readonly requests: readonly HeavyResult[];
  readonly peakMemoryBytes: PeakMemory;
}

type HeavyContext = Pick<ScenarioContext, "kube" | "namespace" | "waitFor" | "log">;

/** Sends the requests, and samples the memory of `pods` meanwhile. */
export async function sendHeavy(
  context: HeavyContext,
  pods: readonly Pod[],
  requests: readonly HeavyRequest[],
): Promise<HeavyFindings> {
  const done = new AbortController();
  const peaks = samplePeakMemory(context, pods.map(nameOf), done.signal);
  const results = await sendAll(context, requests).finally(() => done.abort());
  return { requests: results, peakMemoryBytes: await peaks };
}

/** Sends one request after the other. Later ones may need what earlier ones wrote, so it ends at the first failure. */
async function sendAll(context: HeavyContext, requests: readonly HeavyRequest[]): Promise<HeavyResult[]> {
  const results: HeavyResult[] = [];
  for (const request of requests) {
    const result = await sendOne(context, request);
    results.push(result);
    if (result.problem !== undefined) break;
  }
  return results;
}

/** Waits through the context, which knows the drill's time limit and whether it was aborted. */
async function sendOne({ waitFor, log }: HeavyContext, { name, send }: HeavyRequest): Promise<HeavyResult> {
  log(name);
  const startedAt = performance.now();
  let isDone = false;
  const result = send()
    .then(
      () => ({}),
      (error: unknown) => ({ problem: messageOf(error) }),
    )
    .then((outcome) => {
      isDone = true;
      return { name, tookMs: performance.now() - startedAt, ...outcome };
    });
  await waitFor(`the answer to ${name}`, () => isDone);
  return result;
}

export const failuresOf = (results: readonly HeavyResult[]): string[] =>
  results.flatMap(({ name, problem }) => (problem === undefined ? [] : [`${name} failed: ${problem}`]));

/** One sentence for each pod of `before` that has been replaced or restarted, or no longer runs. */
export function restartsOf(before: readonly Pod[], after: readonly Pod[]): string[] {
  return before.flatMap(({ metadata = {}, status }) => {
    const podAfter = after.find((pod) => pod.metadata?.uid === metadata.uid);
    if (!podAfter) return [`${metadata.name} was replaced.`];
    return (status?.containerStatuses ?? []).flatMap(({ name, restartCount, state }) => {
      const container = podAfter.status?.containerStatuses?.find((each) => each.name === name);
      if (!state?.running || (container?.restartCount === restartCount && container.state?.running)) return [];
      const { reason = "for an unknown reason" } =
        container?.state?.terminated ?? container?.lastState?.terminated ?? {};
      return [`${metadata.name} restarted (${reason}).`];
    });
  });
}
