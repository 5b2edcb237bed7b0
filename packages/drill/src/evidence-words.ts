/** Puts the requests and answers in the evidence of a workload into words. Pure. */
import type { Anomaly, WorkloadOperation } from "./anomalies/anomaly.ts";
import { isAnswered } from "./anomalies/order.ts";
import { briefText } from "./anomalies/words.ts";
import { briefAnswers } from "./brief-answer.ts";
import type { DrillWorkload, WorkloadInput } from "./client-workload.ts";

export function withWords(name: string, workload: DrillWorkload, anomaly: Anomaly): Anomaly {
  const brief = briefAnswers(anomaly);
  const operations = (anomaly.operations as readonly WorkloadOperation<WorkloadInput>[]).map((operation) => {
    const { op, ...rest } = operation.input;
    const request =
      workload.describe?.(operation.input) ?? `${workload.operations[op] ?? op} ${briefText(rest)}`.trim();
    const failure = operation.isRefused ? "refused" : "not acknowledged";
    return { ...operation, words: { request, answer: isAnswered(operation) ? brief(operation.output) : failure } };
  });
  return { ...anomaly, workload: name, operations };
}
