/** The model for the linearizability check of a key-value store: each key is a read/write/delete register. */
import type { TypedModel } from "./anomalies/classify.ts";
import type { DrillPlugin } from "./plugin.ts";

export type RegisterInput =
  { readonly op: "get" } | { readonly op: "set"; readonly value: string } | { readonly op: "delete" };

/** The value read or null, the number of deleted keys, or anything for a write. */
export type RegisterOutput = string | number | null;

const model: TypedModel<string | null, RegisterInput, RegisterOutput> = {
  dataType: "register",
  initial: null,
  step(state, input, output) {
    if (input.op === "set") return { state: input.value };
    if (input.op === "get") return output === state ? { state } : undefined;
    // If the answer never came, either result is possible.
    return output === undefined || output === Number(state !== null) ? { state: null } : undefined;
  },
  print: (state) => (state === null ? "-" : `=${state}`),
};

type Registers = Pick<DrillPlugin<string | null, RegisterInput, RegisterOutput>, "model" | "operations" | "readBack">;

/** Spread this into a plug-in. */
export const registers: Registers = {
  model,
  readBack: { op: "get" },
  operations: {
    read: { isWrite: false, weight: 4, plan: (names) => ({ key: names.shared(), input: { op: "get" } }) },
    write: {
      isWrite: true,
      weight: 3,
      plan: (names) => ({ key: names.shared(), input: { op: "set", value: names.value() } }),
    },
    insert: {
      isWrite: true,
      weight: 2,
      plan: (names) => ({ key: names.fresh(), input: { op: "set", value: names.value() } }),
    },
    delete: { isWrite: true, weight: 1, plan: (names) => ({ key: names.shared(), input: { op: "delete" } }) },
  },
};
