/**
 * Models for the linearizability check of a user's service: a key-value store or a counter.
 *
 * The drill can't know which of a foreign service's errors mean that nothing was done, so every failed write may have
 * taken effect. An outage makes thousands of them, and the checker would try each subset. So `simplify` rewrites the
 * history into an equivalent one that needs no such search.
 */
import type { TypedModel } from "../anomalies/classify.ts";
import { byReturn } from "../anomalies/order.ts";
import type { DrillPlugin, OperationKind } from "../plugin.ts";
import { type RegisterInput, type RegisterOutput, registers } from "../register.ts";

export type ServiceInput = RegisterInput | { readonly op: "add" };

export type ServiceModel = Pick<
  DrillPlugin<unknown, ServiceInput, RegisterOutput>,
  "model" | "operations" | "readBack" | "simplify"
>;

const { delete: _, ...operations } = registers.operations;

export const store: ServiceModel = {
  ...registers,
  operations,
  // Each value is written once. So a failed write whose value nobody has read may as well not have happened.
  simplify(history) {
    const outputs = new Set(history.map(({ output }) => output));
    return history.filter(
      ({ input, returnedAt }) => returnedAt < Infinity || (input.op === "set" && outputs.has(input.value)),
    );
  },
};

/** A counter's state. `value` is undefined until the first answer. `unknown` failed increments may still apply. */
interface CounterState {
  readonly value: number | undefined;
  readonly unknown: number;
}

const counterOperation = (op: "get" | "add"): OperationKind<ServiceInput> => ({
  isWrite: op === "add",
  weight: 1,
  plan: () => ({ key: "counter", input: { op } }),
});

const counterModel: TypedModel<CounterState, ServiceInput, RegisterOutput> = {
  dataType: "counter",
  initial: { value: undefined, unknown: 0 },
  step({ value, unknown }, { op }, output) {
    if (typeof output !== "number") return { state: { value, unknown: unknown + Number(op === "add") } };
    const appliedUnknown = value === undefined ? 0 : output - value - Number(op === "add");
    return appliedUnknown >= 0 && appliedUnknown <= unknown
      ? { state: { value: output, unknown: unknown - appliedUnknown } }
      : undefined;
  },
  // A failed increment only allows more, so it goes first. A number is read after the increment that made it.
  rank: ({ op }, output) => (typeof output === "number" ? 2 * output + Number(op === "get") : -Infinity),
  print: ({ value, unknown }) => `${value}+${unknown}`,
};

export const counter: ServiceModel = {
  readBack: { op: "get" },
  operations: { read: counterOperation("get"), write: counterOperation("add") },
  model: counterModel,
  // A failed increment may apply at any time after its call, which `unknown` models. So treat it as returning at once:
  // the checker then has only one order to try. It is fastest with the operations in the order of their answers.
  simplify: (history) =>
    history
      .map((operation) =>
        operation.returnedAt < Infinity ? operation : { ...operation, returnedAt: operation.calledAt },
      )
      .sort(byReturn),
};
