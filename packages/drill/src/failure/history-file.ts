/**
 * The history as lines: of JSON for programs, and of text for people. Pure.
 *
 * @format drills: `history.jsonl` in the folder of a failure
 * One operation in each line, in the order of the calls: `workload`, `client`, `member`, `key`, `input`, `commands`,
 * Redis' `replies`, `calledAt`, `endedAt`, `outcome` (`done`, `refused` or `unknown`), and `output` or `error`. Times
 * are milliseconds since the report's `startedAt`. `isLastWrite` marks a key's last acknowledged write, and
 * `isUnchecked` marks a failed call that the checker does not need. Types that JSON lacks are written like
 * `{"$bigint":"1"}`.
 */
import { oneLine } from "@coracle/base/quote";
import { DrillError } from "../errors.ts";
import type { HistoryEntry } from "../history.ts";

/** What JSON would lose or refuse, and a checker may depend on. Such a value is written as `{"$TYPE": ...}`. */
const TYPES: Readonly<
  Record<string, { is(value: unknown): boolean; pack(value: never): unknown; unpack(value: never): unknown }>
> = {
  $undefined: { is: (value) => value === undefined, pack: () => true, unpack: () => undefined },
  $number: { is: (value) => typeof value === "number" && !Number.isFinite(value), pack: String, unpack: Number },
  $bigint: { is: (value) => typeof value === "bigint", pack: String, unpack: BigInt },
  $map: {
    is: (value) => value instanceof Map,
    pack: Array.from,
    unpack: (pairs: [unknown, unknown][]) => new Map(pairs),
  },
  $set: { is: (value) => value instanceof Set, pack: Array.from, unpack: (items: unknown[]) => new Set(items) },
  $date: { is: (value) => value instanceof Date, pack: Number, unpack: (ms: number) => new Date(ms) },
  $bytes: {
    is: (value) => value instanceof Uint8Array,
    pack: (bytes: Uint8Array) => Buffer.from(bytes).toString("base64"),
    unpack: (text: string) => Buffer.from(text, "base64"),
  },
  $error: {
    is: (value) => value instanceof Error,
    pack: ({ message }: Error) => message,
    unpack: (message: string) => new DrillError("bad-plan", message),
  },
};
const TYPE_LIST = Object.entries(TYPES);

function pack(value: unknown): unknown {
  if (typeof value === "string" || Number.isFinite(value)) return value;
  const [name, type] = TYPE_LIST.find(([, { is }]) => is(value)) ?? [];
  if (name && type) return { [name]: pack(type.pack(value as never)) };
  if (Array.isArray(value)) return value.map(pack);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([k, each]) => (each === undefined ? [] : [[k, pack(each)]])),
  );
}

function unpack(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(unpack);
  if (typeof value !== "object" || value === null) return value;
  const fields = Object.entries(value).map(([name, each]) => [name, unpack(each)] as const);
  const [name = "", packed] = (fields.length === 1 && fields[0]) || [];
  return Object.hasOwn(TYPES, name) ? TYPES[name]?.unpack(packed as never) : Object.fromEntries(fields);
}

const jsonOf = (value: unknown): string => JSON.stringify(pack(value));

export const entryLine = (entry: HistoryEntry): string => jsonOf(entry);

/** Throws if the line is no operation. */
export function parseEntry(line: string): HistoryEntry {
  const entry = unpack(JSON.parse(line)) as Partial<HistoryEntry> | null;
  const { client, key, calledAt, endedAt, outcome } = entry ?? {};
  const hasEnd = outcome === "done" ? typeof endedAt === "number" : outcome === "refused" || outcome === "unknown";
  if (typeof client === "string" && typeof key === "string" && typeof calledAt === "number" && hasEnd)
    return entry as HistoryEntry;
  throw new DrillError("bad-plan", "an operation needs client, key, calledAt and outcome, and endedAt if it is done");
}

/** Something that the drill did or saw, such as a step of a fault. */
export interface DrillEvent {
  readonly atMs: number;
  readonly text: string;
}

export const clockText = (ms: number | undefined): string => (ms === undefined ? "?" : (ms / 1000).toFixed(3));

/** The operation's number is its line in the JSON, and so leads from the short form to the whole. */
export function entryText(entry: HistoryEntry, number: number, maxLength: number): string {
  const { workload, client, member = "-", commands, key, input, outcome, output, error = "" } = entry;
  const cut = (text: string): string => oneLine(text.length > maxLength ? `${text.slice(0, maxLength)}...` : text);
  const who = `${workload ? `${workload}/` : ""}${client}${entry.conduct ? ` (${entry.conduct})` : ""} at ${member}`;
  const withReply = (command: string, n: number): string =>
    entry.replies?.[n] === undefined ? command : `${command}  -> ${cut(entry.replies[n])}`;
  const sent = commands?.length ? commands.map(withReply) : [`# ${key} ${jsonOf(input)}`];
  const failure = outcome === "refused" ? "refused, so without effect" : "outcome unknown";
  const answer = outcome === "done" ? jsonOf(output ?? null) : `${failure}: ${error}`;
  const head = `#${number} ${clockText(entry.calledAt)}..${clockText(entry.endedAt)} ${oneLine(who)}`;
  if (sent.length === 1) return `${head}: ${oneLine(sent[0] ?? "")}  => ${cut(answer)}`;
  return [`${head}:`, ...sent.map((command) => `    ${oneLine(command)}`), `    => ${cut(answer)}`].join("\n");
}

const MAX_ANSWER_LENGTH = 300;

/** The operations and the events, in the order of their beginnings. */
export function* historyText(entries: readonly HistoryEntry[], events: readonly DrillEvent[]): Generator<string> {
  if (entries.length > 0)
    yield "# NUMBER SENT..ENDED (seconds) CLIENT at POD: COMMAND -> REPLY => RESULT. Line NUMBER of history.jsonl has more of a long one.";
  const pending = events.toSorted((a, b) => b.atMs - a.atMs);
  function* eventsUntil(ms: number): Generator<string> {
    for (let next = pending.at(-1); next && next.atMs <= ms; next = pending.at(-1))
      yield `== ${clockText(next.atMs)} ${oneLine(pending.pop()?.text ?? "")}`;
  }
  for (const [n, entry] of entries.entries()) {
    yield* eventsUntil(entry.calledAt);
    yield entryText(entry, n + 1, MAX_ANSWER_LENGTH);
  }
  yield* eventsUntil(Infinity);
}
