/** The linearizability check of one key, within a limit. Pure. */
import { checkLinearizable, type Model, type Operation, type SearchLimit } from "@coracle/sim";
import { isAnswered } from "./anomalies/order.ts";

/**
 * Some seconds, and some hundred MiB. A usual key takes a few thousand steps.
 * @limit drills: steps in the linearizability check of one key | the drill ends without a verdict. Rerun it with fewer
 * `--clients`
 */
export const MAX_STEPS = 10_000_000;
/** For a look between two faults, which blocks the clients. */
export const MAX_QUICK_STEPS = 200_000;

const UNREAD_WRITE = { op: "set", value: "(never read)" };
const DELETE = { op: "delete" };

export function checkKey<State, In, Out>(
  operations: readonly Operation<In, Out>[],
  model: Model<State, In, Out>,
  limit: SearchLimit,
) {
  if (!("dataType" in model && model.dataType === "register")) return checkLinearizable(operations, model, limit);
  const verdict = checkLinearizable(withTwins(operations), model, limit);
  if (verdict.isLinearizable !== false) return verdict;
  const restored = (verdict.operations as readonly Twin<In, Out>[]).map(({ ownInput, ...operation }) => ({
    ...operation,
    input: ownInput ?? operation.input,
  }));
  return { ...verdict, operations: restored };
}

type Twin<In, Out> = Operation<In, Out> & { readonly ownInput?: In };

/**
 * An outage leaves dozens of writes without an answer, and the search would try every subset of them. But those whose
 * value nobody has read are all alike, and so are the deletes. With one input for all, it only tries how many took effect.
 */
function withTwins<In, Out>(operations: readonly Operation<In, Out>[]): Twin<In, Out>[] {
  const outputs = new Set<unknown>(operations.map(({ output }) => output));
  if (outputs.has(UNREAD_WRITE.value)) return [...operations];
  return operations.map((operation) => {
    const { op, value } = operation.input as { op?: string; value?: unknown };
    const shared = op === "delete" ? DELETE : op === "set" && !outputs.has(value) && UNREAD_WRITE;
    return shared && !isAnswered(operation)
      ? { ...operation, input: shared as In, ownInput: operation.input }
      : operation;
  });
}
