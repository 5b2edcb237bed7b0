/** Checks counters that begin at 0. An increment without an answer may count once, however late, or not at all. */
import type { Finding, WorkloadOperation } from "./anomaly.ts";
import { byCall, highestBefore, isAnswered, partitionPoint } from "./order.ts";
import { podOf } from "./words.ts";

export interface IncrementInput {
  readonly op: "add" | "get";
  readonly counter: number;
}

type Operation = WorkloadOperation<IncrementInput, number>;

const isIncrement = ({ input }: Operation): boolean => input.op === "add";
const numberOf = ({ output }: Operation): number => Number(output);

export function checkIncrements(history: readonly Operation[]): Finding[] {
  const counters = new Set(history.map(({ input }) => input.counter));
  return [...counters].flatMap((counter) => checkCounter(history.filter(({ input }) => input.counter === counter)));
}

function checkCounter(history: readonly Operation[]): Finding[] {
  const sent = history.filter((each) => isIncrement(each) && !each.isRefused).sort(byCall);
  const firstWith = new Map(sent.toReversed().map((each) => [each.output, each]));
  const highest = highestBefore(history, numberOf);
  return history.filter(isAnswered).flatMap((operation): Finding[] => {
    const number = numberOf(operation);
    const returned = `${podOf(operation)} returned ${number}`;
    const sentCount = partitionPoint(sent, ({ calledAt }) => calledAt <= operation.returnedAt);
    const earlier = highest(operation);
    if (number > sentCount) {
      const sentence = `An increment was applied twice, or after it was refused: ${returned}, though only ${sentCount} can have counted.`;
      return [{ kind: "duplicate-write", sentence, operations: earlier ? [earlier, operation] : [operation] }];
    }
    const isBehind = earlier !== undefined && numberOf(earlier) > number - Number(isIncrement(operation));
    const missed = isBehind ? earlier : isIncrement(operation) && firstWith.get(number);
    if (!missed || missed === operation) return [];
    const [kind, when] = isIncrement(operation) ? ["lost-update", "for another"] : ["lost-write", "at the end"];
    const sentence = `${podOf(missed)} acknowledged the increment to ${missed.output}, but ${when} ${returned}.`;
    return [{ kind, sentence, operations: [missed, operation] }];
  });
}
