/**
 * A JSON scanner for two things that JSON.parse does not offer: syntax errors in the words of Go's encoding/json, which
 * users of Kubernetes know (V8's do not always say where the error is), and fields that occur twice.
 */

/** The error in `text`, which must be invalid JSON. */
export function jsonSyntaxError(text: string): string {
  const scanner = new Scanner(text);
  try {
    scanner.document();
  } catch (error) {
    if (error instanceof JsonSyntaxError) return error.message;
    throw error;
  }
  return "invalid JSON";
}

/** Paths of the fields that occur twice in `text`, which must be valid JSON. JSON.parse silently keeps the last. */
export function duplicateFields(text: string): readonly string[] {
  const scanner = new Scanner(text);
  scanner.document();
  return scanner.duplicates;
}

class JsonSyntaxError extends Error {}

const END_OF_INPUT = "unexpected end of JSON input";
const VALUE_START = "looking for beginning of value";
const KEY_START = "looking for beginning of object key string";
const literals: Readonly<Record<string, string>> = { t: "true", f: "false", n: "null" };
const ESCAPES = '"\\/bfnrtu';
/** Each level of nesting takes several stack frames. */
const MAX_DEPTH = 1_000;
const MAX_DUPLICATES = 100;

class Scanner {
  readonly #text: string;
  #offset = 0;
  readonly #path: (string | number)[] = [];
  readonly duplicates: string[] = [];

  constructor(text: string) {
    this.#text = text;
  }

  document(): void {
    this.#value(0);
    if (this.#peekAfterSpace() !== undefined) this.#fail("after top-level value");
  }

  #value(depth: number): void {
    if (depth > MAX_DEPTH) throw new JsonSyntaxError("exceeded max depth");
    const character = this.#peekAfterSpace();
    if (character === "{") this.#object(depth);
    else if (character === "[") this.#array(depth);
    else if (character === '"') this.#string();
    else if (character !== undefined && literals[character] !== undefined) this.#literal(literals[character]);
    else if (character !== undefined && (character === "-" || isDigit(character))) this.#number();
    else this.#fail(VALUE_START);
  }

  #object(depth: number): void {
    this.#offset += 1;
    if (this.#consumeIf("}")) return;
    const keys = new Set<string>();
    for (;;) {
      if (this.#peekAfterSpace() !== '"') this.#fail(KEY_START);
      this.#path.push(this.#key());
      this.#checkDuplicate(keys);
      this.#expect(":", "after object key");
      this.#value(depth + 1);
      this.#path.pop();
      if (this.#consumeIf("}")) return;
      this.#expect(",", "after object key:value pair");
    }
  }

  #key(): string {
    const start = this.#offset;
    this.#string();
    return JSON.parse(this.#text.slice(start, this.#offset)) as string;
  }

  #checkDuplicate(keys: Set<string>): void {
    const key = this.#path.at(-1) as string;
    if (keys.has(key) && this.duplicates.length < MAX_DUPLICATES) this.duplicates.push(pathOf(this.#path));
    keys.add(key);
  }

  #array(depth: number): void {
    this.#offset += 1;
    if (this.#consumeIf("]")) return;
    for (let index = 0; ; index += 1) {
      this.#path.push(index);
      this.#value(depth + 1);
      this.#path.pop();
      if (this.#consumeIf("]")) return;
      this.#expect(",", "after array element");
    }
  }

  #string(): void {
    for (this.#offset += 1; this.#peek() !== '"'; this.#offset += 1) {
      const character = this.#peek();
      if (character === undefined || character < " ") this.#fail("in string literal");
      if (character === "\\") this.#escape();
    }
    this.#offset += 1;
  }

  #escape(): void {
    this.#offset += 1;
    const code = this.#peek();
    if (code === undefined || !ESCAPES.includes(code)) this.#fail("in string escape code");
    for (let digit = 0; code === "u" && digit < 4; digit += 1) {
      this.#offset += 1;
      if (!/[0-9a-fA-F]/.test(this.#peek() ?? "")) this.#fail("in \\u hexadecimal character escape");
    }
  }

  #literal(word: string): void {
    for (const letter of word) {
      if (this.#peek() !== letter) this.#fail(`in literal ${word} (expecting '${letter}')`);
      this.#offset += 1;
    }
  }

  #number(): void {
    if (this.#peek() === "-") this.#offset += 1;
    if (this.#peek() === "0") this.#offset += 1;
    else this.#digits("in numeric literal");
    if (this.#peek() === ".") {
      this.#offset += 1;
      this.#digits("after decimal point in numeric literal");
    }
    if (this.#peek()?.toLowerCase() !== "e") return;
    this.#offset += 1;
    if (this.#peek() === "+" || this.#peek() === "-") this.#offset += 1;
    this.#digits("in exponent of numeric literal");
  }

  #digits(where: string): void {
    if (!isDigit(this.#peek())) this.#fail(where);
    while (isDigit(this.#peek())) this.#offset += 1;
  }

  #expect(wanted: string, where: string): void {
    if (this.#peekAfterSpace() !== wanted) this.#fail(where);
    this.#offset += 1;
  }

  #consumeIf(closer: string): boolean {
    if (this.#peekAfterSpace() !== closer) return false;
    this.#offset += 1;
    return true;
  }

  #peek(): string | undefined {
    return this.#text[this.#offset];
  }

  #peekAfterSpace(): string | undefined {
    while (" \t\r\n".includes(this.#peek() ?? "x")) this.#offset += 1;
    return this.#peek();
  }

  #fail(where: string): never {
    const character = this.#peek();
    throw new JsonSyntaxError(
      character === undefined ? END_OF_INPUT : `invalid character ${quote(character)} ${where}`,
    );
  }
}

const pathOf = (path: readonly (string | number)[]): string =>
  path
    .map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`))
    .join("")
    .slice(1);

const isDigit = (character: string | undefined): boolean =>
  character !== undefined && character >= "0" && character <= "9";

const quoted: Readonly<Record<string, string>> = {
  "'": `'\\''`,
  '"': `'"'`,
  "\n": `'\\n'`,
  "\t": `'\\t'`,
  "\r": `'\\r'`,
};
const quote = (character: string): string => quoted[character] ?? `'${character}'`;
