/** Everything that a drill's clients have sent and seen, for the folder of a failure. */
import type { Anomaly, WorkloadOperation } from "./anomalies/anomaly.ts";
import { isAnswered } from "./anomalies/order.ts";
import type { DrillPlugin, Outcome } from "./plugin.ts";
import type { HistoryRecorder } from "./recorder.ts";

/** One operation. Times are milliseconds since the start of the drill. */
export interface HistoryEntry {
  /** Absent for the drill's own reads and writes. */
  readonly workload?: string | undefined;
  readonly client: string;
  readonly member?: string | undefined;
  /** In a workload, the round's key, with which all its keys begin. */
  readonly key: string;
  readonly input: unknown;
  /** As one would type them. Absent if the drill can't see them, as in a user's module. */
  readonly commands?: readonly string[] | undefined;
  /** The reply to each command, in the protocols whose replies are text. A long one is cut. */
  readonly replies?: readonly string[] | undefined;
  /** How its client has behaved, unless it was a plain one. */
  readonly conduct?: string | undefined;
  readonly calledAt: number;
  /** When the answer or the error came. */
  readonly endedAt?: number | undefined;
  readonly outcome: Outcome<unknown>["kind"];
  readonly output?: unknown;
  readonly error?: string | undefined;
  /** Set for a failed call that the checker was not given, such as a read. */
  readonly isUnchecked?: true | undefined;
  /** Set for the last acknowledged write of a key. */
  readonly isLastWrite?: true | undefined;
}

/** A round of a workload, which is checked by itself. */
export interface CheckedRound {
  readonly workload: string;
  readonly key: string;
  /** When it was last checked. Absent if never, such as when the service rejected one of its commands. */
  readonly checkedAtMs?: number | undefined;
}

export interface DrillHistory {
  /** In the order of the calls. */
  readonly entries: readonly HistoryEntry[];
  readonly rounds: readonly CheckedRound[];
  /** How many operations exceeded the limits. None of them is part of an anomaly. */
  readonly leftOut: number;
}

interface KeptRound extends CheckedRound {
  readonly operations: readonly WorkloadOperation[];
  readonly hasAnomaly: boolean;
}

/**
 * The default drill's workloads make about a tenth of that.
 * @limit drills: workload operations that a failed drill saves | the oldest are dropped, unless they belong to a
 * reported anomaly
 */
const MAX_WORKLOAD_OPERATIONS = 200_000;

/** Keeps the workloads' rounds. At the limit it drops the oldest, but not one whose anomaly is in the report. */
export class RoundLog {
  readonly rounds: KeptRound[] = [];
  leftOut = 0;
  #room: number;

  constructor(maxOperations = MAX_WORKLOAD_OPERATIONS) {
    this.#room = maxOperations;
  }

  add(round: KeptRound): void {
    this.rounds.push(round);
    this.#room -= round.operations.length;
    for (const oldest of this.rounds.filter(({ hasAnomaly }) => !hasAnomaly)) {
      if (this.#room >= 0) return;
      this.rounds.splice(this.rounds.indexOf(oldest), 1);
      this.#room += oldest.operations.length;
      this.leftOut += oldest.operations.length;
    }
  }
}

function entryOf(operation: WorkloadOperation): HistoryEntry {
  const { client, member, key, input, commands, replies, calledAt, returnedAt, output, error, failedAt } = operation;
  const sent = { commands, replies: replies?.length ? replies : undefined, conduct: operation.conduct };
  const call = { client, member, key, input, ...sent, calledAt };
  if (isAnswered(operation)) return { ...call, endedAt: returnedAt, outcome: "done", output };
  return { ...call, endedAt: failedAt, outcome: operation.isRefused ? "refused" : "unknown", error };
}

/** Adds the command of one of the drill's own reads and writes. */
function withCommand<T extends WorkloadOperation>(plugin: Pick<DrillPlugin, "commandOf">, operation: T): T {
  const command = plugin.commandOf?.(operation.key, operation.input);
  return command === undefined ? operation : { ...operation, commands: [command] };
}

export const withCommands = (plugin: Pick<DrillPlugin, "commandOf">, anomalies: readonly Anomaly[]): Anomaly[] =>
  anomalies.map((each) => ({
    ...each,
    operations: each.operations.map((operation) => withCommand(plugin, operation)),
  }));

export function historyOf(
  plugin: Pick<DrillPlugin, "commandOf">,
  recorder: HistoryRecorder<unknown, unknown>,
  { rounds, leftOut }: Pick<RoundLog, "rounds" | "leftOut">,
): DrillHistory {
  const idOf = ({ client, calledAt }: WorkloadOperation): string => `${client} ${calledAt}`;
  const failures = new Map(recorder.failures.map((failure) => [idOf(failure), failure]));
  const refused = recorder.refusedWrites.map((write) => ({ ...write, isRefused: true }));
  const checked = [...recorder.history, ...refused].map((operation): HistoryEntry => {
    const failure = isAnswered(operation) ? undefined : failures.get(idOf(operation));
    if (failure) failures.delete(idOf(operation));
    const isLastWrite = recorder.lastWrites.get(operation.key) === operation || undefined;
    return { ...entryOf(withCommand(plugin, { ...failure, ...operation })), isLastWrite };
  });
  const entries = [
    ...checked,
    ...[...failures.values()].map((each) => ({ ...entryOf(withCommand(plugin, each)), isUnchecked: true as const })),
    ...rounds.flatMap(({ workload, operations }) => operations.map((each) => ({ workload, ...entryOf(each) }))),
  ];
  return {
    entries: entries.sort((a, b) => a.calledAt - b.calledAt),
    rounds: rounds.map(({ workload, key, checkedAtMs }) => ({ workload, key, checkedAtMs })),
    leftOut: leftOut + recorder.failuresLeftOut,
  };
}
