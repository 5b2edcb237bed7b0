/** Reads descriptors (BIP 380 to 386). What is allowed where, and how errors are worded, is as in Bitcoin Core. */
import { formatAddress, parseAddress } from "../address/address.ts";
import { scriptOf } from "../address/scripts.ts";
import { DescriptorError } from "./errors.ts";
import type { Expression, LeafExpression, MiniscriptExpression, TreeExpression } from "./expression.ts";
import type { KeyExpression } from "./key.ts";
import { sanityError } from "./miniscript/node.ts";
import { parseMiniscript } from "./miniscript/parse.ts";
import { type DescriptorPrefixes, type KeyForms, parseKey } from "./parse-key.ts";
import { argumentsOf, splitExpression, splitList } from "./syntax.ts";

/** Where a function stands: on its own, or inside `sh`, `wsh` or `tr`. */
type ScriptContext = "top" | "sh" | "wsh" | "tr";

interface Reader {
  readonly text: string;
  readonly context: ScriptContext;
  readonly prefixes: DescriptorPrefixes;
}

interface Rule {
  readonly contexts: readonly ScriptContext[];
  /** The error message in any other context. */
  readonly otherwise: string;
  read(name: string, reader: Reader): Expression | LeafExpression;
}

const MAX_KEYS = 20;
const MAX_KEYS_BARE = 3;
const MAX_KEYS_TAPSCRIPT = 999;
const MAX_REDEEM_SCRIPT_BYTES = 520;
const MAX_TREE_DEPTH = 128;

const fail = (message: string): never => {
  throw new DescriptorError(message);
};

const KEY_FORMS: Readonly<Record<ScriptContext, KeyForms>> = {
  top: "any",
  sh: "any",
  wsh: "compressed",
  tr: "taproot",
};

function readKey(name: string, text: string, forms: KeyForms, prefixes: DescriptorPrefixes): KeyExpression {
  try {
    return parseKey(text, forms, prefixes);
  } catch (error) {
    if (error instanceof DescriptorError) throw new DescriptorError(`${name}: ${error.message}`, { cause: error });
    throw error;
  }
}

const readSingleKey = (name: string, { text, context, prefixes }: Reader): Expression =>
  ({ name, key: readKey(`${name}()`, text, KEY_FORMS[context], prefixes) }) as Expression;

function readMultisig(name: string, { text, context, prefixes }: Reader): Expression {
  const [threshold = "", ...texts] = splitList(text) ?? fail("Multi: expected ',', got ')'");
  const required = /^\d{1,9}$/.test(threshold)
    ? Number(threshold)
    : fail(`Multi threshold '${threshold}' is not valid`);
  checkCount(texts.length, context);
  const keys = texts.map((key) => readKey("Multi", key, KEY_FORMS[context], prefixes));
  if (required < 1) return fail(`Multisig threshold cannot be ${required}, must be at least 1`);
  if (required > keys.length)
    return fail(
      `Multisig threshold cannot be larger than the number of keys; threshold is ${required} but only ${keys.length} keys specified`,
    );
  const size = 3 + keys.reduce((sum, key) => sum + key.publicKeyBytes + 1, 0);
  if (context === "sh" && size > MAX_REDEEM_SCRIPT_BYTES)
    return fail(`P2SH script is too large, ${size} bytes is larger than ${MAX_REDEEM_SCRIPT_BYTES} bytes`);
  return { name, required, keys } as Expression;
}

function checkCount(count: number, context: ScriptContext): void {
  const [kind, max] = context === "tr" ? (["multi_a", MAX_KEYS_TAPSCRIPT] as const) : (["multisig", MAX_KEYS] as const);
  if (count < 1 || count > max)
    fail(`Cannot have ${count} keys in ${kind}; must have between 1 and ${max} keys, inclusive`);
  if (context === "top" && count > MAX_KEYS_BARE)
    fail(`Cannot have ${count} pubkeys in bare multisig; only at most ${MAX_KEYS_BARE} pubkeys`);
}

const wrapperReader =
  (context: "sh" | "wsh") =>
  (_: string, { text, prefixes }: Reader): Expression => ({
    name: context,
    inner: parseExpression({ text, context, prefixes }) as Expression,
  });

function readTaproot(_: string, { text, prefixes }: Reader): Expression {
  const [keyText, rest] = splitExpression(text);
  const key = readKey("tr()", keyText, "taproot", prefixes);
  if (rest === "") return { name: "tr", key, tree: undefined };
  if (rest[0] !== ",") return fail(`tr: expected ',', got '${rest[0]}'`);
  return { name: "tr", key, tree: parseTree(rest.slice(1), prefixes, 0) };
}

function readRawTaproot(_: string, { text, prefixes }: Reader): Expression {
  if (splitExpression(text)[1] !== "") return fail("rawtr(): only one key expected.");
  return { name: "rawtr", key: parseKey(text, "taproot", prefixes) };
}

function parseTree(text: string, prefixes: DescriptorPrefixes, depth: number): TreeExpression {
  if (depth > MAX_TREE_DEPTH) return fail(`tr() supports at most ${MAX_TREE_DEPTH} nesting levels`);
  if (!text.startsWith("{")) return parseExpression({ text, context: "tr", prefixes }) as LeafExpression;
  const [left, right, ...more] = (text.endsWith("}") ? splitList(text.slice(1, -1)) : undefined) ?? [];
  if (left === undefined) return fail("tr(): expected '}' after script expression");
  if (right === undefined) return fail("tr(): expected ',' after script expression");
  if (more.length > 0) return fail("tr(): expected '}' after script expression");
  return [parseTree(left, prefixes, depth + 1), parseTree(right, prefixes, depth + 1)];
}

function readAddress(_: string, { text, prefixes }: Reader): Expression {
  try {
    const destination = parseAddress(text, prefixes);
    return { name: "addr", text: formatAddress(destination, prefixes), script: scriptOf(destination) };
  } catch (error) {
    throw new DescriptorError("Address is not valid", { cause: error });
  }
}

function readRaw(_: string, { text }: Reader): Expression {
  if (text === "" || text.length % 2 !== 0 || !/^[0-9a-fA-F]+$/.test(text)) return fail("Raw script is not hex");
  return { name: "raw", text: text.toLowerCase(), script: Buffer.from(text, "hex") };
}

const RULES: Readonly<Record<string, Rule>> = {
  pk: { contexts: ["top", "sh", "wsh", "tr"], otherwise: "", read: readSingleKey },
  pkh: {
    contexts: ["top", "sh", "wsh"],
    otherwise: "Can only have pkh at top level, in sh(), or in wsh()",
    read: readSingleKey,
  },
  combo: { contexts: ["top"], otherwise: "Can only have combo() at top level", read: readSingleKey },
  multi: {
    contexts: ["top", "sh", "wsh"],
    otherwise: "Can only have multi/sortedmulti at top level, in sh(), or in wsh()",
    read: readMultisig,
  },
  sortedmulti: {
    contexts: ["top", "sh", "wsh"],
    otherwise: "Can only have multi/sortedmulti at top level, in sh(), or in wsh()",
    read: readMultisig,
  },
  multi_a: { contexts: ["tr"], otherwise: "Can only have multi_a/sortedmulti_a inside tr()", read: readMultisig },
  sortedmulti_a: { contexts: ["tr"], otherwise: "Can only have multi_a/sortedmulti_a inside tr()", read: readMultisig },
  wpkh: {
    contexts: ["top", "sh"],
    otherwise: "Can only have wpkh() at top level or inside sh()",
    read: (name, { text, prefixes }) => ({ name, key: readKey("wpkh()", text, "compressed", prefixes) }) as Expression,
  },
  sh: { contexts: ["top"], otherwise: "Can only have sh() at top level", read: wrapperReader("sh") },
  wsh: {
    contexts: ["top", "sh"],
    otherwise: "Can only have wsh() at top level or inside sh()",
    read: wrapperReader("wsh"),
  },
  addr: { contexts: ["top"], otherwise: "Can only have addr() at top level", read: readAddress },
  tr: { contexts: ["top"], otherwise: "Can only have tr at top level", read: readTaproot },
  rawtr: { contexts: ["top"], otherwise: "Can only have rawtr at top level", read: readRawTaproot },
  raw: { contexts: ["top"], otherwise: "Can only have raw() at top level", read: readRaw },
};

const WITHOUT_FUNCTION: Readonly<Partial<Record<ScriptContext, string>>> = {
  sh: "A function is needed within P2SH",
  wsh: "A function is needed within P2WSH",
};

/** Parses Miniscript, or fails with `otherwise`. */
function miniscriptOr(otherwise: string, { text, context, prefixes }: Reader): MiniscriptExpression {
  const forms = KEY_FORMS[context === "wsh" ? "wsh" : "tr"];
  const node = parseMiniscript(text, {
    isTapscript: context !== "wsh",
    readKey: (key) => parseKey(key, forms, prefixes),
  });
  if (!node) return fail(otherwise);
  if (context !== "wsh" && context !== "tr") return fail("Miniscript expressions can only be used in wsh or tr.");
  const problem = sanityError(node);
  return problem === undefined ? { name: "miniscript", node } : fail(problem);
}

/** Reads a descriptor without its checksum. Throws `DescriptorError`. */
export function parseExpression(reader: Reader): Expression | LeafExpression {
  const { text, context, prefixes } = reader;
  const name = text.slice(0, Math.max(0, text.indexOf("(")));
  const rule = Object.hasOwn(RULES, name) && !(name === "pkh" && context === "tr") ? RULES[name] : undefined;
  const inner = argumentsOf(name, text);
  if (rule === undefined || inner === undefined)
    return miniscriptOr(
      WITHOUT_FUNCTION[context] ?? `'${text.slice(0, 100)}' is not a valid descriptor function`,
      reader,
    );
  if (!rule.contexts.includes(context)) return fail(rule.otherwise);
  return rule.read(name, { text: inner, context, prefixes });
}
