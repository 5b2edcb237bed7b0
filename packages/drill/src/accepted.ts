/** The known differences that a user has accepted. They are reported, but neither end the drill nor fail it. Pure. */
import type { Finding, RecordedOperation } from "./anomalies/anomaly.ts";
import { contradictedCommand } from "./anomalies/second-look.ts";
import type { DrillWorkload, WorkloadInput } from "./client-workload.ts";
import { DrillError } from "./errors.ts";

/** After these, further faults are impossible, or might destroy the last intact copy. */
const NEVER_ACCEPTED = ["did-not-recover", "damaged-data"];

/** Throws `bad-plan` for an anomaly that can't be accepted. */
export function requireAcceptable(accept: readonly string[] = []): void {
  const kind = accept.find((name) => NEVER_ACCEPTED.includes(name.toLowerCase()));
  if (kind) throw new DrillError("bad-plan", `${kind} can't be accepted, because no fault can safely follow it.`);
}

/**
 * `accept` has kinds of anomaly, and commands. A command stands only for its wrong results: that it answers in its own way
 * is no excuse for a loss. `namesOf` returns what an operation's command is called.
 */
export function isAccepted(
  { kind, operations }: Finding,
  accept: readonly string[] = [],
  namesOf: (operation: RecordedOperation) => readonly (string | undefined)[] = () => [],
): boolean {
  if (NEVER_ACCEPTED.includes(kind)) return false;
  // The drill's own look at the keys shows what the command before it has done.
  const culprit = operations.findLast(({ input }) => (input as { op?: unknown } | undefined)?.op !== "inspect");
  const names = [kind, ...(kind === "wrong-result" && culprit ? namesOf(culprit) : [])];
  return accept.some((accepted) => names.some((name) => name?.toLowerCase() === accepted.toLowerCase()));
}

export const isAcceptedIn = (workload: DrillWorkload, finding: Finding, accept?: readonly string[]): boolean =>
  isAccepted(finding, accept, (operation) => {
    const input = operation.input as WorkloadInput;
    const firstWord = contradictedCommand(operation) ?? workload.describe?.(input).split(" ")[0];
    return [input.op, workload.operations[input.op], firstWord];
  });
