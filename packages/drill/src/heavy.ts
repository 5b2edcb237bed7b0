/** Sends a system's largest and slowest legal requests, and finds out whether a member restarted meanwhile. */
import { messageOf } from "@coracle/base";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { ScenarioContext } from "./context.ts";

export interface HeavyRequest {
  /** What it is, with its size, such as "KEYS over 1,000,000 keys". */
  readonly name: string;
  /** Waits for the answer however long it takes. Rejects if there is none, or if it is not what the request is due. */
  send(): Promise<unknown>;
}

export interface HeavyResult {
  readonly name: string;
  readonly tookMs: number;
  /** Why it failed, if it did. */
  readonly problem?: string;
}

type HeavyContext = Pick<ScenarioContext, "waitFor" | "log">;

/** Sends one request after the other. Later ones may need what earlier ones wrote, so it ends at the first failure. */
export async function sendHeavy(context: HeavyContext, requests: readonly HeavyRequest[]): Promise<HeavyResult[]> {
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
  const begun = performance.now();
  let isDone = false;
  const result = send()
    .then(
      () => ({}),
      (error: unknown) => ({ problem: messageOf(error) }),
    )
    .then((outcome) => {
      isDone = true;
      return { name, tookMs: performance.now() - begun, ...outcome };
    });
  await waitFor(`the answer to ${name}`, () => isDone);
  return result;
}

export const failuresOf = (results: readonly HeavyResult[]): string[] =>
  results.flatMap(({ name, problem }) => (problem === undefined ? [] : [`${name} failed: ${problem}`]));

/** One sentence for each pod of `before` that has been replaced or restarted, or no longer runs. */
export function restartsOf(before: readonly Pod[], after: readonly Pod[]): string[] {
  return before.flatMap(({ metadata = {}, status }) => {
    const now = after.find((pod) => pod.metadata?.uid === metadata.uid);
    if (!now) return [`${metadata.name} was replaced.`];
    return (status?.containerStatuses ?? []).flatMap(({ name, restartCount, state }) => {
      const container = now.status?.containerStatuses?.find((each) => each.name === name);
      if (!state?.running || (container?.restartCount === restartCount && container.state?.running)) return [];
      const { reason = "for an unknown reason" } =
        container?.state?.terminated ?? container?.lastState?.terminated ?? {};
      return [`${metadata.name} restarted (${reason}).`];
    });
  });
}
