import { isObject } from "../json.ts";

/**
 * A set of fields as Kubernetes stores it (FieldsV1): a tree whose keys are `f:name`, `k:{"key":"value"}` or `v:value`.
 * A node without keys is a member of the set. A node with keys is a member only if it has the key `.`. Trees are never
 * changed, so they can be shared.
 */
export interface FieldSet {
  readonly [element: string]: FieldSet;
}

export const noFields: FieldSet = {};

/** Whether a value sent by a client is such a tree. */
export const isFields = (value: unknown): value is FieldSet =>
  isObject(value) &&
  Object.entries(value).every(([element, child]) => /^(\.$|[fvki]:)/.test(element) && isFields(child));

const SELF = ".";

const hasKeys = (fields: FieldSet) => {
  for (const _ in fields) return true;
  return false;
};

export const isMember = (fields: FieldSet): boolean => Object.hasOwn(fields, SELF) || !hasKeys(fields);

/** Expects the root of a set. */
export const isEmptySet = (root: FieldSet): boolean => !hasKeys(root);

export const elements = (fields: FieldSet): string[] => Object.keys(fields).filter((element) => element !== SELF);

const childOf = (fields: FieldSet | undefined, element: string): FieldSet | undefined =>
  fields && Object.hasOwn(fields, element) ? fields[element] : undefined;

/** Builds a node. Undefined if it is neither a member nor has members below it. */
export function node(member: boolean, children: FieldSet): FieldSet | undefined {
  if (!hasKeys(children)) return member ? noFields : undefined;
  return member ? { [SELF]: noFields, ...children } : children;
}

type Combine = (a: FieldSet | undefined, b: FieldSet | undefined) => FieldSet | undefined;

/** Combines two trees element by element. A root is never a member, so an empty result at the root is the empty set. */
function combine(
  a: FieldSet | undefined,
  b: FieldSet | undefined,
  keep: (inA: boolean, inB: boolean) => boolean,
): FieldSet | undefined {
  const children: Record<string, FieldSet> = {};
  const names = new Set([...(a ? elements(a) : []), ...(b ? elements(b) : [])]);
  for (const name of names) {
    const child = combine(childOf(a, name), childOf(b, name), keep);
    if (child) children[name] = child;
  }
  return node(keep(a !== undefined && isMember(a), b !== undefined && isMember(b)), children);
}

const either = (inA: boolean, inB: boolean) => inA || inB;
const both = (inA: boolean, inB: boolean) => inA && inB;
const onlyFirst = (inA: boolean, inB: boolean) => inA && !inB;

const unionNodes: Combine = (a, b) => (a && b ? combine(a, b, either) : (a ?? b));
const intersectNodes: Combine = (a, b) => (a && b ? combine(a, b, both) : undefined);

/** Handles empty sets first: an empty root is not a member, while an empty node below it is. */
export const union = (a: FieldSet, b: FieldSet): FieldSet =>
  isEmptySet(a) ? b : isEmptySet(b) ? a : (unionNodes(a, b) ?? noFields);
export const intersect = (a: FieldSet, b: FieldSet): FieldSet => intersectNodes(a, b) ?? noFields;
export const subtract = (a: FieldSet, b: FieldSet): FieldSet =>
  overlaps(a, b) ? (combine(a, b, onlyFirst) ?? noFields) : a;

/** Whether the two sets have a member in common. Expects their roots. */
export function overlaps(a: FieldSet, b: FieldSet): boolean {
  return elements(b).some((element) => {
    const [inA, inB] = [childOf(a, element), childOf(b, element)];
    return inA && inB && ((isMember(inA) && isMember(inB)) || overlaps(inA, inB));
  });
}

/** The paths of all members, each as a list of path elements. */
export function* membersOf(root: FieldSet, path: readonly string[] = []): Generator<readonly string[]> {
  for (const element of elements(root)) {
    const child = root[element] as FieldSet;
    const childPath = [...path, element];
    if (isMember(child)) yield childPath;
    yield* membersOf(child, childPath);
  }
}

/** A path as Kubernetes prints it: `.spec.containers[name="web"].image`. */
export const formatPath = (path: readonly string[]): string => path.map(formatElement).join("");

function formatElement(element: string): string {
  const text = element.slice(2);
  if (element.startsWith("f:")) return `.${text}`;
  if (element.startsWith("k:")) return `[${formatKeys(text)}]`;
  return `[=${text}]`;
}

/** Returns the text unchanged if it is not JSON, since clients can send anything. */
function formatKeys(text: string): string {
  try {
    const keys = Object.entries(JSON.parse(text) as Record<string, unknown>);
    return keys.map(([key, value]) => `${key}=${JSON.stringify(value)}`).join(",");
  } catch {
    return text;
  }
}
