/** Reads the `console` blocks of a page, and compares what a command did with what the page shows. */

export interface Step {
  readonly command: string;
  /** The lines below the command, without those that are empty or only `...`. */
  readonly shown: readonly string[];
  /** Phrases whose numbers differ between runs, from a comment above the block: `<!-- varies: "block 41", "250 B" -->`. */
  readonly varies: readonly string[];
}

export interface Result {
  /** Null if a signal ended the command, as after a timeout. */
  readonly code: number | null;
  readonly output: string;
}

const BLOCK = /^(?: *<!-- varies: (.*) -->\n+)? *```console\n([\s\S]*?)^ *```/gm;
const NUMBER = /\d+(?:\.\d+)?/;
const STACK_FRAME = /^\s+at .*:\d+:\d+\)?(?: \{)?$/m;

/** What differs in every run. Where the page has one of these, the output may have any other of the same shape. */
const SHAPES = {
  time: /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z/,
  duration: /\d+(?:\.\d+)? ?(?:ms|s|min|h)\b/,
  address: /\d{1,3}(?:\.\d{1,3}){3}(?::\d+)?/,
  uuid: /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/,
};

/** An id or a hash. Digits alone are a number, and so is `0x…` unless it is as long as an account or a hash. */
const ID = /0x(?:[0-9a-fA-F]{64}|[0-9a-fA-F]{40})\b|(?=\d*[a-f])(?=[a-f]*\d)[0-9a-f]{6,}(?![0-9a-zA-Z])/;

/** Throws if a phrase that is said to vary is not in its block, so that no such comment outlives its reason. */
export function stepsOf(page: string): Step[] {
  return [...page.matchAll(BLOCK)].flatMap(([, phrases = "", block = ""]) => {
    const varies: string[] = JSON.parse(`[${phrases}]`);
    const steps = block
      .split(/^ *\$ /m)
      .slice(1)
      .map((step) => {
        const [command = "", ...lines] = step.split(/(?<!\\)\n/);
        return { command, shown: lines.map(squeeze).filter((line) => !["", "..."].includes(line)), varies };
      });
    const unused = varies.find((phrase) => !steps.some(({ shown }) => shown.some((line) => line.includes(phrase))));
    if (unused !== undefined) throw new TypeError(`"${unused}" is said to vary, but this block lacks it:\n${block}`);
    return steps;
  });
}

/** Says how the result differs from the page. Undefined if it does not. */
export function mismatchOf(step: Step, { code, output }: Result): string | undefined {
  const mustFail = step.command.endsWith("# fails");
  // Wrong usage ends with 2, no verdict with 3, and a command that is not found with 127.
  const expected = mustFail ? 1 : 0;
  if (code !== expected) return `It ended with ${code === null ? "a signal" : `exit code ${code}`}, not ${expected}.`;
  if (mustFail && STACK_FRAME.test(output)) return "It crashed.";
  if (mustFail && step.shown.length === 0) return "The page must show the error.";
  const missing = firstMissing(step, output);
  return missing && `Its output lacks this line of the page: ${missing}`;
}

/** Like `pattern`, but a match neither begins nor ends inside a number: `limit: 7` does not match `limit: 70`. */
export function withWholeNumbers({ source, flags }: RegExp): RegExp {
  const outsideNumber = "(?!(?<=\\d)\\d)";
  return new RegExp(`${outsideNumber}(?:${source})${outsideNumber}`, flags);
}

/** The lines must come in their order, and others may lie between them. */
function firstMissing({ shown, varies }: Step, output: string): string | undefined {
  const text = `${output.split("\n").map(squeeze).join("\n")}\n`;
  const ids = new Set<string>();
  let source = "";
  return shown.find((line) => {
    source += `[^]*?^${patternOf(line, varies, ids)}\n`;
    return !new RegExp(`(?<![^])${source}`, "m").test(text);
  });
}

/** `ids` has those of the earlier lines. Where the page repeats an id, the output must repeat its own. */
function patternOf(line: string, varies: readonly string[], ids: Set<string>): string {
  const idPattern = (id: string): string => {
    if (ids.has(id)) return `\\k<id${id}>`;
    ids.add(id);
    return `(?<id${id}>${id.startsWith("0x") ? `0x[0-9a-fA-F]{${id.length - 2}}` : `[0-9a-f]{${id.length}}`})`;
  };
  const anyNumbers = (phrase: string): string => phrase.split(NUMBER).map(literal).join(NUMBER.source);
  const token = (source: string): string => `(?<![0-9a-zA-Z])(?:${source})`;
  /** What the page has, and the pattern for it. The first row that fits applies. */
  const rules: readonly (readonly [string, (text: string) => string])[] = [
    // `...` stands for any text or none, but it takes no part of a word that a space sets apart from it.
    ["^\\.{3} ", () => "(?:.* )?"],
    [" \\.{3}(?= |$)", () => "(?: .*)?"],
    ["\\.{3}", () => ".*"],
    ...varies.map((phrase) => [token(`${literal(phrase)}(?!\\d)`), anyNumbers] as const),
    ...Object.values(SHAPES).map(({ source }) => [token(source), () => source] as const),
    [token(ID.source), idPattern],
    [`${NUMBER.source}|.`, literal],
  ];
  const anyRule = new RegExp(rules.map(([source]) => `(${source})`).join("|"), "g");
  return line.replace(anyRule, (text, ...groups) => rules[groups.indexOf(text)]![1](text));
}

/** The width of a table's columns depends on their content. */
const squeeze = (line: string): string => line.trim().replace(/\s+/g, " ");

const literal = (text: string): string => text.replace(/[^\w ]/g, "\\$&");
