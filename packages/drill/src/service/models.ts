/**
 * Models for the linearizability check of a user's service: a key-value store or a counter.
 *
 * The drill can't know which of a foreign service's errors mean that nothing was done, so every failed write may have
 * taken effect. An outage makes thousands of them, and the checker would try each subset. Both models therefore bring
 * the history into a form that allows the same results, but leaves nothing to try.
 */
import type { DrillPlugin, OperationKind } from "../plugin.ts";
import { type RegisterInput, type RegisterOutput, registers } from "../register.ts";

export type ServiceInput = RegisterInput | { readonly op: "add" };

export type ServiceModel = Pick<
  DrillPlugin<unknown, ServiceInput, RegisterOutput>,
  "model" | "operations" | "readBack" | "simplify" | "lostWrites"
>;

const { delete: _, ...operations } = registers.operations;

export const store: ServiceModel = {
  ...registers,
  operations,
  // Each value is written once. So a failed write whose value nobody has read may as well not have happened.
  simplify(history) {
    const seen = new Set(history.map(({ output }) => output));
    return history.filter(
      ({ input, returnedAt }) => returnedAt < Infinity || (input.op === "set" && seen.has(input.value)),
    );
  },
};

/** `value` is undefined until the first answer. `unknown` additions have failed, and may still count. */
interface Count {
  readonly value: number | undefined;
  readonly unknown: number;
}

const counting = (op: "get" | "add"): OperationKind<ServiceInput> => ({
  isWrite: op === "add",
  weight: 1,
  plan: () => ({ key: "counter", input: { op } }),
});

export const counter: ServiceModel = {
  readBack: { op: "get" },
  operations: { read: counting("get"), write: counting("add") },
  model: {
    initial: { value: undefined, unknown: 0 },
    step({ value, unknown }: Count, { op }, output) {
      if (typeof output !== "number") return { state: { value, unknown: unknown + Number(op === "add") } };
      const taken = value === undefined ? 0 : output - value - Number(op === "add");
      return taken >= 0 && taken <= unknown ? { state: { value: output, unknown: unknown - taken } } : undefined;
    },
    print: ({ value, unknown }: Count) => `${value}+${unknown}`,
  },
  // A failed addition is available from its call on. Those that end at once can't be reordered with each other.
  simplify: (history) =>
    history.map((each) => (each.returnedAt < Infinity ? each : { ...each, returnedAt: each.calledAt })),
  // An addition is lost if the counter was below its result afterwards.
  lostWrites(history) {
    const answered = history.filter(({ output }) => typeof output === "number");
    const byCall = answered.toSorted((a, b) => a.calledAt - b.calledAt);
    let min = Infinity;
    const lost = answered
      .filter(({ input }) => input.op === "add")
      .sort((a, b) => b.returnedAt - a.returnedAt)
      .flatMap((write) => {
        for (let next = byCall.at(-1); next && next.calledAt > write.returnedAt; next = byCall.at(-1)) {
          min = Math.min(min, Number(next.output) - Number(next.input.op === "add"));
          byCall.pop();
        }
        return min < Number(write.output) ? [{ write, found: min }] : [];
      });
    return lost.reverse();
  },
};
