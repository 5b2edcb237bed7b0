/**
 * The notation of the workloads. A template is commands with `; ` between them. Where a command would use up its data, a
 * second one puts it back, and both are measured. `<name>` stands for one of `VARIABLES`, or of the table's `words`.
 */
import type { Growth } from "../harness/sweep.ts";

export type Words = readonly string[];

export interface RowOptions {
  /** How the replies must agree. Default: in every byte. `form` is for those that are random, or a server's own. */
  readonly replies?: "unordered" | "form" | "errors";
  /** A template that runs for each call before the batch, and is not measured. */
  readonly before?: string;
  /** What Valkey gets instead, for a command that it does not have. */
  readonly peer?: string;
  /** A command whose reply is `<payload>`. Each server gets its own. */
  readonly payload?: string;
  readonly maxCalls?: number;
}

export type TableRow = readonly [growth: Growth, template: string, options?: RowOptions];

export const UNORDERED: RowOptions = { replies: "unordered" };
export const FORM: RowOptions = { replies: "form" };

export interface Table {
  readonly name: string;
  readonly unit: string;
  /** The small size and the usual one. With only one, nothing depends on size or on recent writes. */
  readonly sizes: readonly [number] | readonly [number, number];
  readonly words?: Readonly<Record<string, string>>;
  fill(n: number): readonly Words[];
  /** Writes that leave the data as it is. */
  rewrite?(n: number): readonly Words[];
  readonly rows: readonly TableRow[];
}

export const member = (index: number): string => `member:${String(index).padStart(7, "0")}`;

/** Visits all indexes below `n` in a scattered order, since the factor is a prime. */
const scattered = (call: number, n: number): number => (call * 7919) % n;

const VARIABLES: Readonly<Record<string, (call: number, n: number) => string | number>> = {
  n: (_, n) => n,
  /** Rises with each call. */
  call: (call) => 10_000_000 + call,
  i: scattered,
  "i+9": (call, n) => scattered(call, n) + 9,
  member: (call, n) => member(scattered(call, n)),
  middle: (_, n) => member(n >> 1),
  /** The id of a stream's entry. */
  id: (call, n) => `${scattered(call, n)}-1`,
  value: (_, n) => "v".repeat(n),
};

export const commandsIn = (template: string): Words[] => template.split("; ").map((command) => command.split(" "));

/** The commands of `count` calls, on data of the size `n`. */
export function expand(
  template: string,
  { first, count }: { readonly first: number; readonly count: number },
  n: number,
  words: Table["words"] = {},
): Words[] {
  const commands = commandsIn(template).map((command) =>
    command.map((word): ((call: number) => string) => {
      const [head = "", name, tail] = word.split(/<(.+)>/);
      if (name === undefined) return () => word;
      const value = name in words ? () => words[name] : VARIABLES[name];
      if (!value) throw new RangeError(`${template} has an unknown variable.`);
      return (call) => `${head}${value(call, n)}${tail}`;
    }),
  );
  const all: Words[] = [];
  for (let call = first; call < first + count; call++)
    for (const command of commands) all.push(command.map((word) => word(call)));
  return all;
}

export const repeat = (template: string, count: number, n = count): Words[] => expand(template, { first: 0, count }, n);

const ITEMS_PER_COMMAND = 500;

/** Commands that begin with `head`, and together have the words of `n` items. */
export const inBatches = (head: string, n: number, item: (index: number) => string): Words[] =>
  Array.from({ length: Math.ceil(n / ITEMS_PER_COMMAND) }, (_, batch) => {
    const first = batch * ITEMS_PER_COMMAND;
    const items = Array.from({ length: Math.min(ITEMS_PER_COMMAND, n - first) }, (_, i) => item(first + i));
    return [head, ...items].join(" ").split(" ");
  });
