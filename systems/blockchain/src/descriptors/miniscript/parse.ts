/** Parses Miniscript expressions from text. */
import type { KeyExpression } from "../key.ts";
import { splitList } from "../syntax.ts";
import { HASHES, PAIRS, WRAPPERS } from "./fragments.ts";
import { type Miniscript, type MiniscriptFields, miniscript, TooLargeError } from "./node.ts";
import { miniscriptScript } from "./script.ts";

interface Reader {
  readonly isTapscript: boolean;
  /** Throws if the text is not a key. */
  readonly readKey: (text: string) => KeyExpression;
}

const MAX_DEPTH = 400;
const MAX_LENGTH = 400_000;
/** Expressions and keys. */
const MAX_PARTS = 4000;
const MAX_KEYS = { multi: 20, multi_a: 999 } as const;
/** Larger scripts are not relayed. In tapscript, this leaves space for the largest witness. */
export const MAX_SCRIPT_BYTES = { witness: 3600, tapscript: 329_482 } as const;

const isOneOf = <T extends string>(all: readonly T[], text: string): text is T =>
  (all as readonly string[]).includes(text);

/** Undefined if the text is not Miniscript. `sanityError` checks whether the expression is sane. */
export function parseMiniscript(text: string, reader: Reader): Miniscript | undefined {
  const node = parseWithinLimits(text, reader);
  if (!node) return undefined;
  const placeholder = Buffer.alloc(reader.isTapscript ? 32 : 33);
  const size = miniscriptScript(node, () => placeholder).length;
  return size <= MAX_SCRIPT_BYTES[reader.isTapscript ? "tapscript" : "witness"] ? node : undefined;
}

function parseWithinLimits(text: string, reader: Reader): Miniscript | undefined {
  if (text.length > MAX_LENGTH || (text.match(/[(,]/g)?.length ?? 0) > MAX_PARTS) return undefined;
  try {
    return parseNode(text, reader, 0);
  } catch (error) {
    if (error instanceof TooLargeError) return undefined;
    throw error;
  }
}

function parseNode(text: string, reader: Reader, depth: number): Miniscript | undefined {
  const letters = /^([a-z]+):/.exec(text)?.[1] ?? "";
  const wrappers = letters.match(/n+|./g) ?? [];
  const innerDepth = depth + wrappers.length + 1;
  if (innerDepth > MAX_DEPTH || letters.includes("vv")) return undefined;
  const createNode = (parts: Omit<MiniscriptFields, "isTapscript">): Miniscript =>
    miniscript({ ...parts, isTapscript: reader.isTapscript });
  const inner = parseFragment(letters === "" ? text : text.slice(letters.length + 1), reader, innerDepth, createNode);
  return wrappers.reduceRight<Miniscript | undefined>(
    (node, wrapper) => node && applyWrapper(wrapper, node, createNode),
    inner,
  );
}

type CreateNode = (parts: Omit<MiniscriptFields, "isTapscript">) => Miniscript;

/** A wrapper is one letter, or several `n`. */
function applyWrapper(letter: string, node: Miniscript, createNode: CreateNode): Miniscript | undefined {
  if (letter.startsWith("n")) return createNode({ fragment: "n", subs: [node], number: letter.length });
  if (isOneOf(WRAPPERS, letter)) return createNode({ fragment: letter, subs: [node] });
  if (letter === "t") return createNode({ fragment: "and_v", subs: [node, createNode({ fragment: "1" })] });
  if (letter === "l") return createNode({ fragment: "or_i", subs: [createNode({ fragment: "0" }), node] });
  return letter === "u" ? createNode({ fragment: "or_i", subs: [node, createNode({ fragment: "0" })] }) : undefined;
}

/** Parses an expression without wrappers, such as `pk(KEY)` or `and_v(X,Y)`. */
function parseFragment(text: string, reader: Reader, depth: number, createNode: CreateNode): Miniscript | undefined {
  if (text === "0" || text === "1") return createNode({ fragment: text });
  const [, name = "", inner] = /^([a-z_0-9]+)\((.*)\)$/s.exec(text) ?? [];
  const items = inner === undefined ? undefined : splitList(inner);
  if (!items) return undefined;
  const [first = "", ...rest] = items;
  const parseSubs = (texts: readonly string[], count = texts.length): readonly Miniscript[] | undefined => {
    if (texts.length !== count) return undefined;
    const subs: Miniscript[] = [];
    for (const each of texts) {
      const sub = parseNode(each, reader, depth);
      if (!sub) return undefined;
      subs.push(sub);
    }
    return subs;
  };
  if (isOneOf(["pk", "pkh", "pk_k", "pk_h"], name)) {
    if (rest.length > 0) return undefined;
    const key = createNode({
      fragment: name === "pk" || name === "pk_k" ? "pk_k" : "pk_h",
      keys: [reader.readKey(first)],
    });
    return name.includes("_") ? key : createNode({ fragment: "c", subs: [key] });
  }
  if (name === "older" || name === "after") {
    const number = parseNumber(first, 2 ** 31 - 1);
    return number && rest.length === 0 ? createNode({ fragment: name, number }) : undefined;
  }
  if (isOneOf(Object.keys(HASHES) as (keyof typeof HASHES)[], name)) {
    const isHash = rest.length === 0 && first.length === HASHES[name] * 2 && /^[0-9a-fA-F]*$/.test(first);
    return isHash ? createNode({ fragment: name, hash: Buffer.from(first, "hex") }) : undefined;
  }
  if (name === "multi" || name === "multi_a") {
    const number = parseNumber(first, rest.length);
    if (!number || rest.length > MAX_KEYS[name] || reader.isTapscript !== (name === "multi_a")) return undefined;
    return createNode({ fragment: name, number, keys: rest.map(reader.readKey) });
  }
  if (name === "thresh") {
    const number = parseNumber(first, rest.length);
    const subs = number ? parseSubs(rest) : undefined;
    return number && subs ? createNode({ fragment: name, number, subs }) : undefined;
  }
  if (name === "and_n") {
    const subs = parseSubs(items, 2);
    return subs && createNode({ fragment: "andor", subs: [...subs, createNode({ fragment: "0" })] });
  }
  const isPair = isOneOf(PAIRS, name);
  if (!isPair && name !== "andor") return undefined;
  const subs = parseSubs(items, isPair ? 2 : 3);
  return subs && createNode({ fragment: name, subs });
}

/** A number from 1 to `max`. */
function parseNumber(text: string, max: number): number | undefined {
  const number = /^\d{1,10}$/.test(text) ? Number(text) : 0;
  return number >= 1 && number <= max ? number : undefined;
}
