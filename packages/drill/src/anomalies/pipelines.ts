/**
 * Checks pipelines on registers, each of which has one client. A step sees exactly the steps before it, whether or not
 * they have shared a commit. A write without an answer may take effect once, however late, or not at all.
 */
import type { Finding, WorkloadOperation } from "./anomaly.ts";
import { byCall } from "./order.ts";
import { podOf } from "./words.ts";

/** EVAL returns the old value. No value is written twice, and an empty register is read as 0. */
export type PipelineStep = readonly [command: "GET" | "PUBLISH"] | readonly [command: "SET" | "EVAL", written: number];

export interface PipelineInput {
  readonly op: "mixed" | "read";
  readonly register: number;
  readonly steps: readonly PipelineStep[];
}

/** For each step: the value that it has read, or else its outcome. */
export type PipelineOutput = readonly (number | "done" | "refused" | "unknown")[];

type Operation = WorkloadOperation<PipelineInput, PipelineOutput>;

export function checkPipelines(history: readonly Operation[]): Finding[] {
  const sent = history.filter(({ isRefused }) => !isRefused).sort(byCall);
  const registers = new Set(sent.map(({ input }) => input.register));
  return [...registers].flatMap((register) => firstFindingIn(sent.filter(({ input }) => input.register === register)));
}

function firstFindingIn(history: readonly Operation[]): Finding[] {
  const uncertain = new Set<number>();
  let current = { value: 0, shownBy: history[0] as Operation };
  for (const operation of history)
    for (const [index, [command, written]] of operation.input.steps.entries()) {
      const result = operation.output?.[index] ?? "unknown";
      if (typeof result === "number" && result !== current.value) {
        const sentence = `${podOf(operation)} returned ${result} to ${command} in step ${index + 1} of a pipeline, though the value before it was ${current.value}.`;
        if (!uncertain.delete(result))
          return [{ kind: "wrong-result", sentence, operations: [...new Set([current.shownBy, operation])] }];
        current = { value: result, shownBy: operation };
      }
      if (written === undefined || result === "refused") continue;
      if (result === "unknown") uncertain.add(written);
      else current = { value: written, shownBy: operation };
    }
  return [];
}
