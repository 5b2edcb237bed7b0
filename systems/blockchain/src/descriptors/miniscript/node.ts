/** The syntax tree of Miniscript (BIP 379): builds its nodes, prints them as text, and checks that they are sane. */
import type { KeyExpression, TextForm } from "../key.ts";
import { type Fragment, WRAPPERS } from "./fragments.ts";
import { type Costs, costsOf } from "./limits.ts";
import { has, type Properties, propertiesOf } from "./properties.ts";

export interface MiniscriptFields {
  readonly fragment: Fragment;
  readonly isTapscript: boolean;
  readonly subs?: readonly Miniscript[];
  /** Keys of this expression itself. */
  readonly keys?: readonly KeyExpression[];
  /** The threshold or the timelock. For the wrapper `n:`, how often it is repeated: a run of them is one node. */
  readonly number?: number;
  readonly hash?: Buffer;
}

export interface Miniscript extends Required<Omit<MiniscriptFields, "hash">> {
  readonly hash: Buffer | undefined;
  readonly properties: Properties;
  readonly costs: Costs;
  readonly depth: number;
  /** The number of expressions in it. */
  readonly count: number;
  /** An identifier for each key in the expression, to find duplicates. */
  readonly keyNames: readonly string[];
  readonly repeatsKeys: boolean;
}

/** Thrown for expressions that would take too long to judge. No sane script is that large. */
export class TooLargeError extends Error {}

const MAX_DEPTH = 400;
export const MAX_EXPRESSIONS = 2000;
const MAX_SUBS = 200;
const MAX_OPERATIONS = 201;
const MAX_WITNESS_ITEMS = 100;
const MAX_STACK_ITEMS = 1000;

/** Throws `TooLargeError`. */
export function miniscript({
  fragment,
  isTapscript,
  subs = [],
  keys = [],
  number = 0,
  hash,
}: MiniscriptFields): Miniscript {
  const depth = 1 + subs.reduce((max, sub) => Math.max(max, sub.depth), 0);
  const count = subs.reduce((sum, sub) => sum + sub.count, 1);
  if (depth > MAX_DEPTH || count > MAX_EXPRESSIONS || subs.length > MAX_SUBS) throw new TooLargeError();
  const properties = subs.map((sub) => sub.properties);
  const inferred = subs.every((sub) => sub.properties !== 0)
    ? propertiesOf(fragment, { subs: properties, number, isTapscript })
    : 0;
  const keyNames = subs.length === 0 ? keys.map(nameOf) : subs.flatMap((sub) => sub.keyNames);
  return {
    ...{ fragment, isTapscript, subs, keys, number, hash, depth, count },
    properties: ["B", "V", "K", "W"].some((type) => has(inferred, type)) ? inferred : 0,
    costs: costsOf(fragment, { subs: subs.map(({ costs }) => costs), properties, number, keys: keys.length }),
    keyNames,
    repeatsKeys: subs.some(({ repeatsKeys }) => repeatsKeys) || new Set(keyNames).size < keyNames.length,
  };
}

const nameOf = (key: KeyExpression): string => key.derive(0)?.publicKey.toString("hex") ?? key.text("public") ?? "";

/** All keys, in the order in which they are written. */
export const allKeys = ({ keys, subs }: Pick<Miniscript, "keys" | "subs">): readonly KeyExpression[] =>
  subs.length === 0 ? keys : subs.flatMap(allKeys);

/** The same expression with other keys. */
export const withOtherKeys = (node: Miniscript, change: (key: KeyExpression) => KeyExpression): Miniscript => ({
  ...node,
  keys: node.keys.map(change),
  subs: node.subs.map((sub) => withOtherKeys(sub, change)),
});

/** Undefined if this form needs a private key that is not known. */
export function miniscriptText(node: Miniscript, form: TextForm): string | undefined {
  const [wrappers, inner] = wrappersOf(node);
  const text = plainText(inner, form);
  return wrappers === "" || text === undefined ? text : `${wrappers}:${text}`;
}

/** The wrappers around an expression, as letters. `t:X` is `and_v(X,1)`, `l:X` is `or_i(0,X)`, and `u:X` is `or_i(X,0)`. */
function wrappersOf(node: Miniscript): readonly [wrappers: string, inner: Miniscript] {
  let letters = "";
  for (let inner = node; ;) {
    const [x, y] = inner.subs;
    const { fragment } = inner;
    let next: readonly [string, Miniscript | undefined] | undefined;
    if ((WRAPPERS as readonly string[]).includes(fragment) && !isKeyCheck(inner)) next = [fragment, x];
    else if (fragment === "and_v" && y?.fragment === "1") next = ["t", x];
    else if (fragment === "or_i" && x?.fragment === "0") next = ["l", y];
    else if (fragment === "or_i" && y?.fragment === "0") next = ["u", x];
    if (!next?.[1]) return [letters, inner];
    letters += fragment === "n" ? "n".repeat(inner.number) : next[0];
    inner = next[1];
  }
}

/** `pk()` and `pkh()` are short for `c:pk_k()` and `c:pk_h()`. */
const isKeyCheck = ({ fragment, subs: [x] }: Miniscript): boolean =>
  fragment === "c" && (x?.fragment === "pk_k" || x?.fragment === "pk_h");

function plainText(node: Miniscript, form: TextForm): string | undefined {
  const { fragment, subs, keys, number, hash } = node;
  if (fragment === "0" || fragment === "1") return fragment;
  if (isKeyCheck(node))
    return functionText(subs[0]?.fragment === "pk_k" ? "pk" : "pkh", subs[0]?.keys.map((key) => key.text(form)) ?? []);
  const isAndN = fragment === "andor" && subs[2]?.fragment === "0";
  return functionText(isAndN ? "and_n" : fragment, [
    ...(number > 0 ? [String(number)] : []),
    ...(hash ? [hash.toString("hex")] : []),
    ...keys.map((key) => key.text(form)),
    ...(isAndN ? subs.slice(0, 2) : subs).map((sub) => miniscriptText(sub, form)),
  ]);
}

const functionText = (name: string, parts: readonly (string | undefined)[]): string | undefined =>
  parts.includes(undefined) ? undefined : `${name}(${parts.join()})`;

function isWithinLimits({ costs, isTapscript, properties }: Miniscript): boolean {
  const { satisfy } = costs.stack;
  const resultItems = has(properties, "V") ? 0 : 1;
  if (isTapscript) return satisfy === undefined || satisfy.peak + resultItems <= MAX_STACK_ITEMS;
  const operations = costs.keys.satisfy === undefined ? 0 : costs.fixed + costs.keys.satisfy;
  return operations <= MAX_OPERATIONS && (satisfy === undefined || satisfy.items + resultItems <= MAX_WITNESS_ITEMS);
}

const isSaneSubexpression = (node: Miniscript): boolean =>
  has(node.properties, "mk") && !node.repeatsKeys && isWithinLimits(node);

/** The innermost expression that is not sane. */
function findInsaneSub(node: Miniscript): Miniscript | undefined {
  for (const sub of node.subs) {
    const found = findInsaneSub(sub);
    if (found) return found;
  }
  return isSaneSubexpression(node) ? undefined : node;
}

/** Why an expression can't be a whole script, in Bitcoin Core's words. Undefined if it can. */
export function sanityError(root: Miniscript): string | undefined {
  const isSane = isSaneSubexpression(root) && has(root.properties, "Bs");
  if (isSane && root.costs.stack.satisfy) return undefined;
  const node = findInsaneSub(root) ?? root;
  const text = miniscriptText(node, "public");
  if (node.properties === 0) return `${text} is invalid`;
  if (isSane) return `${text} is not satisfiable`;
  return `${text} is not sane${reasonOf(node, node === root)}`;
}

function reasonOf(node: Miniscript, isRoot: boolean): string {
  if (!has(node.properties, "m")) return ": malleable witnesses exist";
  if (isRoot && !has(node.properties, "s")) return ": witnesses without signature exist";
  if (!has(node.properties, "k")) return ": contains mixes of timelocks expressed in blocks and seconds";
  if (node.repeatsKeys) return ": contains duplicate public keys";
  return isWithinLimits(node) ? "" : ": needs witnesses that may exceed resource limits";
}
