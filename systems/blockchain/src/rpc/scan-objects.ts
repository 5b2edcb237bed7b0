/** Parses the "scan objects" of JSON-RPC, descriptors with ranges, and derives their scripts. */
import { type Descriptor, type Descriptors, type ParseOptions, parseDescriptors } from "../descriptors/descriptor.ts";
import { DescriptorError } from "../descriptors/errors.ts";
import { HARDENED } from "../descriptors/key.ts";
import type { DescriptorPrefixes } from "../descriptors/parse-key.ts";
import type { Expansion } from "../descriptors/scripts.ts";
import { requireFreeHeap } from "../limits/limits.ts";
import { inSlices, mapSteps, type Steps } from "../time-slices.ts";
import { RpcError, throwInvalidParameter } from "./errors.ts";
import { param } from "./method.ts";
import { isObject } from "./values.ts";

/** A descriptor with its range of indexes. Both ends are inclusive. */
export interface ScanObject {
  readonly text: string;
  readonly descriptor: Descriptor;
  readonly first: number;
  readonly last: number;
}

const DEFAULT_LAST = 1000;
const MAX_RANGE = 1_000_000;

export function readDescriptors(text: string, prefixes: DescriptorPrefixes, options?: ParseOptions): Descriptors {
  try {
    return parseDescriptors(text, prefixes, options);
  } catch (cause) {
    if (!(cause instanceof DescriptorError)) throw cause;
    throw new RpcError("invalidAddressOrKey", cause.message, { cause });
  }
}

/** Reads the last index, or the first and the last one. */
export function readRange(value: unknown): readonly [first: number, last: number] {
  const [first, last] =
    typeof value === "number" ? [0, value] : Array.isArray(value) && value.length === 2 ? value : [];
  if (!Number.isSafeInteger(first) || !Number.isSafeInteger(last))
    throwInvalidParameter("Range must be specified as end or as [begin,end]");
  if (Array.isArray(value) && first > last)
    throwInvalidParameter("Range specified as [begin,end] must not have begin after end");
  if (first < 0) throwInvalidParameter("Range should be greater or equal than 0");
  if (last < 0 || last >= HARDENED) throwInvalidParameter("End of range is too high");
  if (last >= first + MAX_RANGE) throwInvalidParameter("Range is too large");
  return [first, last];
}

/** Reads a descriptor, or an object with `desc` and `range`. Returns one for each path. */
function readScanObject(value: unknown, prefixes: DescriptorPrefixes): readonly ScanObject[] {
  const { desc, range } = typeof value === "string" ? { desc: value, range: undefined } : fieldsOf(value);
  if (desc === undefined || desc === null)
    throw new RpcError("invalidParameter", "Descriptor needs to be provided in scan object");
  if (typeof desc !== "string") throw new RpcError("type", "desc must be a string");
  const [first, last] = range === undefined || range === null ? [0, DEFAULT_LAST] : readRange(range);
  return readDescriptors(desc, prefixes).map((descriptor) => ({
    text: desc,
    descriptor,
    ...(descriptor.isRange ? { first, last } : { first: 0, last: 0 }),
  }));
}

function fieldsOf(value: unknown): { readonly desc?: unknown; readonly range?: unknown } {
  if (isObject(value)) return value;
  throw new RpcError("invalidParameter", "Scan object needs to be either a string or an object");
}

/** Throws RpcError if that takes a private key which is not given. */
export function expansionAt({ text, descriptor }: Pick<ScanObject, "text" | "descriptor">, index: number): Expansion {
  const expansion = descriptor.expand(index);
  if (expansion) return expansion;
  throw new RpcError("invalidAddressOrKey", `Cannot derive script without private keys: '${text}'`);
}

/** Reads all objects, then calls `use` for each index of their ranges. */
export function* expandAll(
  given: readonly unknown[],
  prefixes: DescriptorPrefixes,
  use: (expansion: Expansion, source: ScriptSource) => void,
): Steps<void> {
  for (const object of (yield* mapSteps(given, (each) => readScanObject(each, prefixes))).flat())
    for (let index = object.first; index <= object.last; index++) {
      use(expansionAt(object, index), { descriptor: object.descriptor, index });
      if (index % 1000 === 999) requireFreeHeap();
      yield;
    }
}

/** Where a wanted script comes from. */
export interface ScriptSource {
  readonly descriptor: Descriptor;
  readonly index: number;
}

/** The scripts to scan for. The keys are the scripts' bytes as latin1 strings. */
export type WantedScripts = ReadonlyMap<string, ScriptSource>;

/**
 * The maximum number of scripts in one scan, over all descriptors.
 * @limit blockchain: scripts in one `scantxoutset` or `scanblocks` | the call gets error -8
 */
const MAX_SCRIPTS = 1_000_000;

export const scanObjects = param.list("what to look for", param.json("a descriptor, or an object with desc and range"));

/** Only the action `start` needs them. */
export function requireScanObjects(objects: readonly unknown[] | undefined): readonly unknown[] {
  if (!objects) throw new RpcError("misc", "scanobjects argument is required for the start action");
  return objects;
}

export async function wantedScripts(
  objects: readonly unknown[],
  prefixes: DescriptorPrefixes,
  signal: AbortSignal,
): Promise<WantedScripts> {
  const wanted = new Map<string, ScriptSource>();
  const steps = expandAll(objects, prefixes, ({ scripts }, source) => {
    for (const script of scripts) wanted.set(script.toString("latin1"), source);
    if (wanted.size > MAX_SCRIPTS)
      throw new RpcError("invalidParameter", `At most ${MAX_SCRIPTS} scripts can be scanned for at once`);
  });
  await inSlices(steps, signal);
  return wanted;
}
