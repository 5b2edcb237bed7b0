/** The phrases for operations and values in the evidence. */
import type { RecordedOperation } from "./anomaly.ts";
import { isAnswered, isFinal } from "./order.ts";

const MAX_VALUE_LENGTH = 60;

export const podOf = ({ member }: RecordedOperation): string => member ?? "the service";

/** A corrupt value may be long, and may contain control characters. */
export function valueText(value: unknown): string {
  const text = value === null || value === undefined ? "no value" : JSON.stringify(value);
  return text.length > MAX_VALUE_LENGTH ? `${text.slice(0, MAX_VALUE_LENGTH)}...` : text;
}

/** Such as `write "v1"`. The inputs of a plug-in's own model are shown as JSON. */
export function requestText(operation: RecordedOperation): string {
  const { op, value } = (operation.input ?? {}) as { op?: unknown; value?: unknown };
  if (isFinal(operation)) return "final read";
  if (op === "set") return `write ${valueText(value)}`;
  if (op === "get") return "read";
  if (op === "add" && value === undefined) return "increment";
  return op === "delete" ? op : valueText(operation.input);
}

export const answerText = (operation: RecordedOperation): string =>
  isAnswered(operation) ? valueText(operation.output) : "not acknowledged";

/** Such as `12 ms later`. */
export const laterText = (earlier: RecordedOperation, later: RecordedOperation): string =>
  isFinal(later) ? "at the end" : `${Math.ceil(later.calledAt - earlier.returnedAt)} ms later`;
