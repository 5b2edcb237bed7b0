/**
 * Checks commands whose results a model has predicted. Each set of keys has one client that writes to it, one command at
 * a time, so the model knows its state. After a write without an answer, a set is only read, and has two possible states.
 *
 * Only the prediction decides whether a reply is wrong. But if a read shows a key as it was before an acknowledged write,
 * the anomaly is named after that write.
 */
import type { Finding, WorkloadOperation } from "./anomaly.ts";
import {
  ANY,
  compactText,
  type Difference,
  differencesOf,
  differencesText,
  fewestDifferences,
  fieldText,
  isObject,
  matches,
} from "./differences.ts";
import { lossOf } from "./findings.ts";
import type { ExcerptRules } from "./minimize.ts";
import { isAnswered } from "./order.ts";
import { laterText, podOf } from "./words.ts";

export { ANY, oneOf } from "./differences.ts";

/** What a read shows of each key that a command changes. Null stands for a key that does not exist. */
export type Changes = Readonly<Record<string, readonly [before: unknown, after: unknown]>>;

export interface CommandInput<Request = unknown> {
  readonly op: string;
  readonly isImmediate?: boolean;
  /** The number of the set of keys. */
  readonly set: number;
  readonly request: Request;
  /** The reply must match one of these. */
  readonly expected: readonly unknown[];
  /** Absent if it changes nothing, and in histories of release 0.4.0. */
  readonly changes?: Changes | undefined;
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

/** The commands before a wrong result, which a maintainer needs to repeat it. */
const MAX_CAUSES = 5;
const MAX_REQUEST_LENGTH = 400;
/** Not a command: a script asks so many times whether the key exists, and answers with the sum. */
export const COUNT_EXISTS = "count-exists";
/** The fields of a reply that another connection has received. */
const OTHER_CLIENTS: Readonly<Record<string, string>> = {
  exec: "the transaction of a client that had sent WATCH",
  blocked: "the reply to a blocked client",
};
/** TTLs are multiples of this, so neither the drill's length nor a wrong clock changes them. */
export const TTL_UNIT_DAYS = 10;

/** The keys that exist, by the reply to a read of all: etcd's pairs, or Redis' values with their lengths. */
function keysIn(reply: unknown): Record<string, unknown> {
  if (!isObject(reply)) return { "the key": reply };
  if (Array.isArray(reply.kvs)) return Object.fromEntries(reply.kvs.map((pair) => [pair.key, pair]));
  const exists = (content: unknown): boolean => !isObject(content) || content.length !== 0 || isObject(content.group);
  return Object.fromEntries(Object.entries(reply).filter(([, content]) => exists(content)));
}

const keyIn = (reply: unknown, name: string): unknown => keysIn(reply)[name] ?? null;

/** Takes the replies to a read of all keys before and after a command. */
export function changesOf(before: unknown, after: unknown): Changes | undefined {
  const changes = Object.keys({ ...keysIn(before), ...keysIn(after) })
    .map((name) => [name, [keyIn(before, name), keyIn(after, name)] as const] as const)
    .filter(([, [old, next]]) => JSON.stringify(old) !== JSON.stringify(next));
  return changes.length > 0 ? structuredClone(Object.fromEntries(changes)) : undefined;
}

/** Whether it reads all keys of its set. */
const isInspection = ({ input: { op, request } }: Operation): boolean =>
  op === "inspect" || (isObject(request) && "inspect" in request);

const isWrong = (each: Operation): boolean =>
  isAnswered(each) && !each.output?.isMoot && !each.input.expected.some((reply) => matches(reply, each.output?.reply));

const isRightInspection = (each: Operation): boolean => isInspection(each) && isAnswered(each) && !isWrong(each);

export function commandText({ op, request }: CommandInput): string {
  if (op === "inspect") return "read of the keys";
  return (Array.isArray(request) ? request.join(" ") : compactText(request)).slice(0, MAX_REQUEST_LENGTH);
}

const valueIn = (content: unknown): unknown => (isObject(content) ? (content.value ?? content) : content);

const commandsIn = (request: unknown): readonly unknown[][] =>
  isObject(request) && Array.isArray(request.commands) ? request.commands : [];

/** The `op` of several commands is only the one that was drawn first, and need not be to blame. */
function subjectText({ op, request }: CommandInput): string {
  const commands = commandsIn(request);
  if (commands.length < 2 || !isObject(request)) return op;
  return `${commands.length} commands (${request.through}${request.expire ? ", just after an expiry" : ""})`;
}

/** The model counts TTLs in units, and has 0 for none. */
function withTtlInDays(difference: Difference): Difference {
  const [, owner] = /^(.+)\.ttl$/.exec(difference.path) ?? [];
  if (!owner) return difference;
  const inDays = (units: unknown) =>
    typeof units !== "number" ? units : units === 0 ? "none" : `${units * TTL_UNIT_DAYS} days`;
  return { path: `the TTL of ${owner}`, expected: inDays(difference.expected), found: inDays(difference.found) };
}

/** The fields in which a reply is wrong. A key that is missing is one difference, and a reply is named by its command. */
function wrongFieldsText(operation: Operation): string {
  const { expected, request } = operation.input;
  const reply = operation.output?.reply;
  const isOfKeys = isInspection(operation) && isObject(reply);
  const byKey = isOfKeys ? fewestDifferences(expected.map(keysIn), keysIn(reply)) : [];
  const named = (whole: string, n: string): string => {
    const words = commandsIn(request)[Number(n)];
    if (words?.[0] === COUNT_EXISTS)
      return `the number of calls of EXISTS ${words[1]} that found the key in one script`;
    return words ? `the reply to command ${Number(n) + 1} (${fieldText(words.join(" "))})` : whole;
  };
  return differencesText(
    byKey.length > 0
      ? byKey.map((each) => withTtlInDays({ ...each, expected: valueIn(each.expected), found: valueIn(each.found) }))
      : fewestDifferences(expected, reply).map((each) => ({
          ...each,
          path: OTHER_CLIENTS[each.path] ?? each.path.replace(/^replies\[(\d+)\]/, named),
        })),
  );
}

/** Of a wrong reply only the fields that differ, and of a long right one nothing. */
export function replyText(operation: Operation): string {
  const { input, output } = operation;
  if (isWrong(operation)) return wrongFieldsText(operation);
  const revision = output?.revision && input.changes ? `, at revision ${output.revision}` : "";
  return `${fieldText(output?.reply) === compactText(output?.reply) ? fieldText(output?.reply) : "as predicted"}${revision}`;
}

/** Each operation carries its prediction, so none needs another. */
export const COMMAND_EXCERPTS: ExcerptRules<CommandInput, CommandOutput> = {};

/** Reports only the first wrong result of each set, since the model is wrong from then on. */
export function checkCommands(history: readonly Operation[]): Finding[] {
  const firstOfSet = new Map(
    history
      .filter(isWrong)
      .reverse()
      .map((each) => [each.input.set, each]),
  );
  return [...firstOfSet].map(([set, operation]) => {
    const ofSet = history.filter(({ input, isRefused }) => input.set === set && !isRefused);
    const finding = wrongResult(operation, ofSet.slice(0, ofSet.indexOf(operation)));
    const missed = findMissedWrite(operation, ofSet, history);
    return missed ? { ...missed, formerly: finding } : finding;
  });
}

/** Its causes are the writes since the keys were last seen to be right, and at least the last command. */
function wrongResult(operation: Operation, before: readonly Operation[]): Finding {
  const { op } = operation.input;
  const commands = before.filter(({ input }) => input.op !== "inspect");
  const sinceRight = before.slice(before.findLastIndex(isRightInspection) + 1);
  const cause = op === "inspect" ? commands.at(-1) : commands.findLast(({ input }) => input.changes);
  const causes = commands.filter((each) => each === cause || (each.input.changes && sinceRight.includes(each)));
  const shown = causes.slice(-MAX_CAUSES);
  const suspects = [...new Set(shown.map(({ input }) => subjectText(input)))];
  // No read has confirmed what several writes have left, so any of them may be to blame.
  const after = suspects.length > (isInspection(operation) ? 0 : 1) ? ` after ${suspects.join(", ")}` : "";
  const what = `${isInspection(operation) ? "a read of the keys" : subjectText(operation.input)}${after}`;
  return {
    kind: "wrong-result",
    sentence: `${podOf(operation)} answered ${what} as no single server would: ${wrongFieldsText(operation)}.`,
    operations: [...shown, operation],
  };
}

/** Looks at the first read of all keys from `wrong` on, unless a write has come between. */
function findMissedWrite(wrong: Operation, ofSet: readonly Operation[], history: readonly Operation[]) {
  const from = ofSet.slice(ofSet.indexOf(wrong));
  const read = from.find((each) => each.input.changes || (isInspection(each) && isAnswered(each)));
  const reply = read?.output?.reply;
  // An error in place of the keys does not show that they are missing.
  if (!read || !isInspection(read) || typeof reply !== typeof read.input.expected[0]) return undefined;
  const names = Object.keys(Object.assign({}, ...[reply, ...read.input.expected].map(keysIn)));
  const wrongNames = names.filter(
    (name) => !read.input.expected.some((each) => matches(keyIn(each, name), keyIn(reply, name))),
  );
  const writes = suspectsBefore(read, ofSet, history);
  for (const name of wrongNames) {
    const found = keyIn(reply, name);
    // A key that is gone has lost all its writes, and the last is the nearest to the cause. Right after a command, though,
    // it is that command that has removed the key.
    const isGone = found === null && !read.input.isImmediate;
    const write = writes.findLast(({ input }) => {
      const change = input.changes?.[name];
      return change && ((isGone && change[1] !== null) || matches(change[0], found));
    });
    if (write) return missedWrite(write, name, read, ofSet);
  }
  return undefined;
}

/**
 * The acknowledged commands that `read` may have missed. If nothing has failed since the keys were last seen to be right,
 * a command since then has done the damage, and an earlier write is not to blame for it.
 */
function suspectsBefore(read: Operation, ofSet: readonly Operation[], history: readonly Operation[]): Operation[] {
  const before = ofSet.slice(0, ofSet.indexOf(read)).filter(isAnswered);
  const since = before.slice(before.findLastIndex(isRightInspection) + 1).filter((each) => !isWrong(each));
  const isDisturbed = history
    .slice(history.indexOf(since.at(-1) ?? read), history.indexOf(read))
    .some((each) => !isAnswered(each));
  return since.length > 0 && !isDisturbed ? since : before;
}

/** What a command has done to a key, and what a read has shown instead. */
function changeText(name: string, [before, after]: Changes[string], found: unknown): readonly [string, string] {
  if (found === null) {
    const lease = isObject(after) && after.lease && after.lease !== "0" ? " under a lease that had time left" : "";
    const did = before === null ? `set ${name} to` : `left ${name} with`;
    return [`${did} ${fieldText(valueIn(after))}${lease}`, `${name} was missing`];
  }
  if (after === null) return [`deleted ${name}`, `${name} was still ${fieldText(valueIn(before))}`];
  const change = differencesOf(before, after).find((each) => each.found !== ANY);
  const field = change?.path && change.path !== "value" ? `${name}.${change.path}` : name;
  if (!change) return [`wrote ${name} again`, "it still had its former revision"];
  if (change.found === undefined) return [`removed ${field}`, "it was still there"];
  return [`set ${field} to ${fieldText(change.found)}`, `it was still ${fieldText(change.expected)}`];
}

/**
 * The read was only stale if a later one is right before the key is written again. The evidence also has the key's last
 * write before the read, since the read is compared with what that one has left.
 */
function missedWrite(write: Operation, name: string, read: Operation, ofSet: readonly Operation[]): Finding {
  const found = keyIn(read.output?.reply, name);
  const [effect, instead] = changeText(name, write.input.changes?.[name] as Changes[string], found);
  const did = `${subjectText(write.input)}${write.output?.revision ? ` at revision ${write.output.revision}` : ""}, which ${effect}`;
  const between = ofSet.slice(ofSet.indexOf(write) + 1, ofSet.indexOf(read));
  const operations = [
    write,
    ...between.filter((each) => isAnswered(each) && each.input.changes?.[name]).slice(-1),
    read,
  ];
  const later = ofSet.slice(ofSet.indexOf(read) + 1);
  const next = later.find((each) => isRightInspection(each) || each.input.changes?.[name]);
  if (!next || !isInspection(next))
    return { ...lossOf(write, did, read, `${instead} at ${podOf(read)}`, found), operations };
  const sentence = `${podOf(write)} acknowledged ${did}, but ${laterText(write, read)} ${instead} at ${podOf(read)}, and only a later read showed it.`;
  return { kind: "stale-read", sentence, operations: [...operations, next] };
}
