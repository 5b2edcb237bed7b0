/** Finds the positions of values in the text of a valid TOML file. smol-toml returns only the values. */

interface Span {
  readonly start: number;
  readonly end: number;
}

export interface Scan {
  /** The position of each value by `section.key`. */
  readonly values: ReadonlyMap<string, Span>;
  /** For each section, the position at which another key can be added. "" is the part before the first section. */
  readonly sections: ReadonlyMap<string, number>;
}

const PART = /(?:[\w-]+|"[^"\n]*"|'[^'\n]*')/.source;
const ASSIGNMENT = new RegExp(`^(\\s*(${PART}(?:\\s*\\.\\s*${PART})*)\\s*=[ \\t]*)`);

export function scan(text: string): Scan {
  const values = new Map<string, Span>();
  const sections = new Map<string, number>([["", 0]]);
  let section = "";
  let offset = 0;
  while (offset < text.length) {
    const line = text.slice(offset, lineEnd(text, offset));
    const header = /^\s*\[\s*([^[\]]+?)\s*\]/.exec(line);
    const assignment = ASSIGNMENT.exec(line);
    let end = offset + line.length;
    if (header) section = unquoteKey(header[1] ?? "");
    else if (assignment) {
      const start = offset + (assignment[1] ?? "").length;
      const valueEnd = endOfValue(text, start);
      values.set((section === "" ? "" : `${section}.`) + unquoteKey(assignment[2] ?? ""), { start, end: valueEnd });
      end = lineEnd(text, valueEnd);
    }
    offset = end + 1;
    if (header || assignment) sections.set(section, Math.min(offset, text.length));
  }
  return { values, sections };
}

const lineEnd = (text: string, from: number): number => {
  const end = text.indexOf("\n", from);
  return end === -1 ? text.length : end;
};

const unquoteKey = (name: string): string =>
  name
    .split(".")
    .map((part) => part.trim().replace(/^(["'])(.*)\1$/, "$2"))
    .join(".");

/** Matches a string (in '...' a closing quote can't be escaped), a comment, or any single character. */
const TOKEN = /"""(?:\\[\s\S]|[^\\])*?"{3,5}(?!")|'''[\s\S]*?'{3,5}(?!')|"(?:\\.|[^"\\\n])*"|'[^'\n]*'|#[^\n]*|[\s\S]/y;

/** Returns the end of a value: the end of its line, unless a bracket is open. */
function endOfValue(text: string, start: number): number {
  let depth = 0;
  let end = start;
  TOKEN.lastIndex = start;
  for (let token = TOKEN.exec(text)?.[0]; token !== undefined; token = TOKEN.exec(text)?.[0]) {
    if (depth === 0 && (token === "\n" || token === "\r" || token.startsWith("#"))) break;
    if (token === "[" || token === "{") depth++;
    if (token === "]" || token === "}") depth--;
    if (token.trim() !== "") end = TOKEN.lastIndex;
  }
  return end;
}
