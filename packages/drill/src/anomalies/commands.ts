/**
 * Checks commands whose results a model has predicted. Each set of keys has one client that writes to it, one command at
 * a time, so the model knows its state. After a write without an answer, a set is only read, and has two possible states.
 */
import type { Finding, WorkloadOperation } from "./anomaly.ts";
import { isAnswered } from "./order.ts";
import { podOf } from "./words.ts";

/** In a prediction, this stands for what only the service can know, such as a new revision. */
export const ANY = "*";

/** In a prediction, this stands for any of the replies. */
export const oneOf = (...replies: readonly unknown[]) => ({ oneOf: replies });

export interface CommandInput<Request = unknown> {
  readonly op: string;
  readonly isImmediate?: boolean;
  /** The number of the set of keys. */
  readonly set: number;
  readonly request: Request;
  /** The reply must match one of these. */
  readonly expected: readonly unknown[];
}

export interface CommandOutput {
  readonly reply: unknown;
  /** Set if the reply shows nothing, since what was asked for is rightly gone. */
  readonly isMoot?: boolean;
  /** What the service has chosen, and later replies must agree with. */
  readonly revision?: number;
  readonly lease?: string;
}

type Operation = WorkloadOperation<CommandInput, CommandOutput>;

const MAX_EVIDENCE = 6;
const MAX_REPLY_LENGTH = 400;

const isObject = (value: unknown): value is Record<string, unknown> => typeof value === "object" && value !== null;

function matches(expected: unknown, found: unknown): boolean {
  if (isObject(expected) && Array.isArray(expected.oneOf)) return expected.oneOf.some((each) => matches(each, found));
  if (!isObject(expected) || !isObject(found)) return expected === ANY || expected === found;
  return Object.keys({ ...expected, ...found }).every((name) => matches(expected[name], found[name]));
}

const textOf = (reply: unknown): string => String(JSON.stringify(reply)).replaceAll('"', "").slice(0, MAX_REPLY_LENGTH);

/** Of a reply that is too long to show, only the parts in which it differs from the other. */
function differing(reply: unknown, other: unknown): unknown {
  if (textOf(reply).length < MAX_REPLY_LENGTH || !isObject(reply) || !isObject(other)) return reply;
  const names = Object.keys({ ...reply, ...other }).filter((name) => !matches(reply[name], other[name]));
  return { ...Object.fromEntries(names.map((name) => [name, differing(reply[name] ?? null, other[name])])), "…": "…" };
}

export const commandText = ({ request }: CommandInput): string =>
  Array.isArray(request) ? request.join(" ").slice(0, MAX_REPLY_LENGTH) : textOf(request);

/** Reports only the first wrong result of each set, since the model is wrong from then on. */
export function checkCommands(history: readonly Operation[]): Finding[] {
  const wrong = history.filter(
    (each) =>
      isAnswered(each) &&
      !each.output?.isMoot &&
      !each.input.expected.some((reply) => matches(reply, each.output?.reply)),
  );
  const firstOfSet = new Map(wrong.toReversed().map((each) => [each.input.set, each]));
  return [...firstOfSet].map(([set, operation]) => {
    const { op, expected } = operation.input;
    const before = history.slice(0, history.indexOf(operation));
    const causes = before.filter(({ input, isRefused }) => input.set === set && input.op !== "inspect" && !isRefused);
    const found = operation.output?.reply;
    const right = expected.map((reply) => textOf(differing(reply, found))).join(" or ");
    const what = op === "inspect" ? "a read of the keys" : op;
    return {
      kind: "wrong-result",
      sentence: `${podOf(operation)} answered ${what} with ${textOf(differing(found, expected[0]))}, but after the commands before it, a single server answers ${right}.`,
      operations: [...causes, operation].slice(-MAX_EVIDENCE),
    };
  });
}
