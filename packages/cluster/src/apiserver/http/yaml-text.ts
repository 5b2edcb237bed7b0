/** Parses YAML from clients. What they send as YAML is usually JSON, which is then parsed as JSON. */
import type { Node } from "yaml";
import { duplicateFields } from "../../machinery/json-error.ts";
import { JsonBoundError, parseJsonText } from "../../machinery/json-text.ts";

/**
 * How deep mappings and lists may be nested. The YAML library is recursive and needs much stack per level. If the stack
 * runs out while the library compiles one of its regular expressions, the whole process ends. So the nesting is checked
 * before parsing.
 * @limit the embedded cluster: levels of nesting in a YAML request | the request is refused
 */
const MAX_NESTING = 250;
const MAX_ALIASES = 100;
/** The most values after aliases are expanded. Without aliases, even the largest allowed body has no more. */
const MAX_VALUES = 2_000_000;

class YamlTextError extends Error {
  override readonly name = "YamlTextError";
}

/** Loads the YAML library when the first text arrives that is not JSON. Throws YamlTextError. */
export async function parseYamlText(bytes: Buffer): Promise<unknown> {
  return looksLikeJson(bytes) ? parseAsJson(bytes) : parseAsYaml(bytes.toString("utf8"));
}

const looksLikeJson = (bytes: Buffer) => bytes[0] === 0x7b;

async function parseAsJson(bytes: Buffer): Promise<unknown> {
  let value: unknown;
  try {
    value = parseJsonText(bytes);
  } catch (error) {
    if (error instanceof JsonBoundError) throw new YamlTextError(error.message);
    // Text such as `{a: b}` looks like JSON, but is YAML.
    return parseAsYaml(bytes.toString("utf8"));
  }
  const [duplicate] = duplicateFields(bytes.toString("utf8"));
  if (duplicate !== undefined) throw alreadySet(duplicate);
  return value;
}

async function parseAsYaml(text: string): Promise<unknown> {
  if (isYamlNestedDeeper(text, MAX_NESTING))
    throw new YamlTextError(`exceeded max depth: mappings and lists may be nested ${MAX_NESTING} deep`);
  const { parseDocument, isMap, isSeq, isScalar } = await import("yaml");
  // Turn off the library's own check, which compares each key with all keys before it. `duplicateKey` is faster.
  const document = parseDocument(text, { uniqueKeys: false });
  const [error] = document.errors;
  if (error) throw new YamlTextError(error.message);
  const duplicate = duplicateKey(document.contents, { isMap, isSeq, isScalar });
  if (duplicate !== undefined) throw alreadySet(duplicate);
  const value: unknown = document.toJS({ maxAliasCount: MAX_ALIASES });
  if (hasMoreValues(value, MAX_VALUES)) throw new YamlTextError("document contains excessive aliasing");
  return value;
}

const alreadySet = (key: string) => new YamlTextError(`key ${JSON.stringify(key)} already set in map`);

type YamlNodeGuards = Pick<typeof import("yaml"), "isMap" | "isSeq" | "isScalar">;

function duplicateKey(root: Node | null, { isMap, isSeq, isScalar }: YamlNodeGuards): string | undefined {
  const stack: unknown[] = [root];
  while (stack.length > 0) {
    const node = stack.pop();
    if (isSeq(node)) for (const item of node.items) stack.push(item);
    if (!isMap(node)) continue;
    const keys = new Set<unknown>();
    for (const { key, value } of node.items) {
      const name = isScalar(key) ? key.value : key;
      if (keys.has(name)) return String(name);
      keys.add(name);
      stack.push(value);
    }
  }
  return undefined;
}

/** Every use of an alias counts, since each will be written out. */
function hasMoreValues(root: unknown, limit: number): boolean {
  const stack = [root];
  for (let count = 0; stack.length > 0; count += 1) {
    if (count + stack.length > limit) return true;
    const value = stack.pop();
    if (typeof value === "object" && value !== null) for (const inner of Object.values(value)) stack.push(inner);
  }
  return false;
}

/** A line's indentation and its list and mapping markers. 300 markers are enough to exceed MAX_NESTING. */
const INDICATORS = /^( *)((?:[-?:][ \t]+){0,300})/;

/** Estimates the depth, but never too low: it also counts brackets in strings, and treats lines of text as mappings. */
function isYamlNestedDeeper(text: string, limit: number): boolean {
  let openBrackets = 0;
  const indents: { readonly column: number; readonly depth: number }[] = [];
  for (const line of lines(text)) {
    const [head = "", spaces = "", markers = ""] = INDICATORS.exec(line) ?? [];
    if (head.length === line.length && markers === "") continue;
    while ((indents.at(-1)?.column ?? -1) >= spaces.length) indents.pop();
    const depth = (indents.at(-1)?.depth ?? 0) + 1 + markers.replaceAll(/\s/g, "").length;
    indents.push({ column: spaces.length, depth });
    for (const [bracket] of line.matchAll(/[[\]{}]/g)) {
      openBrackets = Math.max(0, openBrackets + ("[{".includes(bracket) ? 1 : -1));
      if (openBrackets + depth > limit) return true;
    }
    if (openBrackets + depth > limit) return true;
  }
  return false;
}

function* lines(text: string): Generator<string> {
  for (let start = 0; start < text.length;) {
    const end = text.indexOf("\n", start);
    yield text.slice(start, end < 0 ? text.length : end);
    start = end < 0 ? text.length : end + 1;
  }
}
