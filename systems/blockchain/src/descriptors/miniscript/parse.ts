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

const includes = <T extends string>(all: readonly T[], text: string): text is T =>
  (all as readonly string[]).includes(text);

/** Undefined if the text is not Miniscript. `sanityError` checks whether the expression is sane. */
export function parseMiniscript(text: string, reader: Reader): Miniscript | undefined {
  const node = readOrNothing(text, reader);
  if (!node) return undefined;
  const placeholder = Buffer.alloc(reader.isTapscript ? 32 : 33);
  const size = miniscriptScript(node, () => placeholder).length;
  return size <= MAX_SCRIPT_BYTES[reader.isTapscript ? "tapscript" : "witness"] ? node : undefined;
}

function readOrNothing(text: string, reader: Reader): Miniscript | undefined {
  if (text.length > MAX_LENGTH || (text.match(/[(,]/g)?.length ?? 0) > MAX_PARTS) return undefined;
  try {
    return read(text, reader, 0);
  } catch (error) {
    if (error instanceof TooLargeError) return undefined;
    throw error;
  }
}

function read(text: string, reader: Reader, depth: number): Miniscript | undefined {
  const letters = /^([a-z]+):/.exec(text)?.[1] ?? "";
  const wrappers = letters.match(/n+|./g) ?? [];
  const inside = depth + wrappers.length + 1;
  if (inside > MAX_DEPTH || letters.includes("vv")) return undefined;
  const make = (parts: Omit<MiniscriptFields, "isTapscript">): Miniscript =>
    miniscript({ ...parts, isTapscript: reader.isTapscript });
  const inner = readPlain(letters === "" ? text : text.slice(letters.length + 1), reader, inside, make);
  return wrappers.reduceRight<Miniscript | undefined>((node, wrapper) => node && wrap(wrapper, node, make), inner);
}

type Make = (parts: Omit<MiniscriptFields, "isTapscript">) => Miniscript;

/** A wrapper is one letter, or several `n`. */
function wrap(letter: string, node: Miniscript, make: Make): Miniscript | undefined {
  if (letter.startsWith("n")) return make({ fragment: "n", subs: [node], number: letter.length });
  if (includes(WRAPPERS, letter)) return make({ fragment: letter, subs: [node] });
  if (letter === "t") return make({ fragment: "and_v", subs: [node, make({ fragment: "1" })] });
  if (letter === "l") return make({ fragment: "or_i", subs: [make({ fragment: "0" }), node] });
  return letter === "u" ? make({ fragment: "or_i", subs: [node, make({ fragment: "0" })] }) : undefined;
}

function readPlain(text: string, reader: Reader, depth: number, make: Make): Miniscript | undefined {
  if (text === "0" || text === "1") return make({ fragment: text });
  const [, name = "", inner] = /^([a-z_0-9]+)\((.*)\)$/s.exec(text) ?? [];
  const items = inner === undefined ? undefined : splitList(inner);
  if (!items) return undefined;
  const [first = "", ...rest] = items;
  const subs = (texts: readonly string[], count = texts.length): readonly Miniscript[] | undefined => {
    if (texts.length !== count) return undefined;
    const found: Miniscript[] = [];
    for (const each of texts) {
      const sub = read(each, reader, depth);
      if (!sub) return undefined;
      found.push(sub);
    }
    return found;
  };
  if (includes(["pk", "pkh", "pk_k", "pk_h"], name)) {
    if (rest.length > 0) return undefined;
    const key = make({ fragment: name === "pk" || name === "pk_k" ? "pk_k" : "pk_h", keys: [reader.readKey(first)] });
    return name.includes("_") ? key : make({ fragment: "c", subs: [key] });
  }
  if (name === "older" || name === "after") {
    const number = numberOf(first, 2 ** 31 - 1);
    return number && rest.length === 0 ? make({ fragment: name, number }) : undefined;
  }
  if (includes(Object.keys(HASHES) as (keyof typeof HASHES)[], name)) {
    const isHash = rest.length === 0 && first.length === HASHES[name] * 2 && /^[0-9a-fA-F]*$/.test(first);
    return isHash ? make({ fragment: name, hash: Buffer.from(first, "hex") }) : undefined;
  }
  if (name === "multi" || name === "multi_a") {
    const number = numberOf(first, rest.length);
    if (!number || rest.length > MAX_KEYS[name] || reader.isTapscript !== (name === "multi_a")) return undefined;
    return make({ fragment: name, number, keys: rest.map(reader.readKey) });
  }
  if (name === "thresh") {
    const number = numberOf(first, rest.length);
    const found = number ? subs(rest) : undefined;
    return number && found ? make({ fragment: name, number, subs: found }) : undefined;
  }
  if (name === "and_n") {
    const found = subs(items, 2);
    return found && make({ fragment: "andor", subs: [...found, make({ fragment: "0" })] });
  }
  const isPair = includes(PAIRS, name);
  if (!isPair && name !== "andor") return undefined;
  const found = subs(items, isPair ? 2 : 3);
  return found && make({ fragment: name, subs: found });
}

/** A number from 1 to `max`. */
function numberOf(text: string, max: number): number | undefined {
  const number = /^\d{1,10}$/.test(text) ? Number(text) : 0;
  return number >= 1 && number <= max ? number : undefined;
}
