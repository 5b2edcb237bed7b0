/** Which faults matter to an anomaly, judging by the times of its evidence. Pure. */
import type { Finding } from "./anomalies/anomaly.ts";
import { isFinal } from "./anomalies/order.ts";

/**
 * The faults under which an operation of the evidence ended, the latest first, and then the one after the first
 * operation. A read at the end says nothing of when a write was lost, so it counts only if there is nothing else.
 */
export function suspectsOf<Fault extends { readonly atMs: number }>(
  { operations }: Pick<Finding, "operations">,
  faults: readonly Fault[],
): Fault[] {
  const during = operations.filter((operation) => !isFinal(operation));
  const times = during.map(({ calledAt, returnedAt }) => (Number.isFinite(returnedAt) ? returnedAt : calledAt));
  if (times.length === 0) return faults.slice(-1);
  const lastMs = during.length < operations.length ? Infinity : Math.max(...times);
  const inForce = times.sort((a, b) => b - a).map((ms) => faults.findLast(({ atMs }) => atMs <= ms));
  const next = faults.find(({ atMs }) => atMs > Math.min(...times) && atMs <= lastMs);
  return [...new Set([...inForce, next])].filter((fault) => fault !== undefined);
}
