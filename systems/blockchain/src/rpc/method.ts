/** Declares JSON-RPC methods with typed parameters, and checks a call's arguments, by position or by name. */

import { bytesFromHex } from "../primitives/bytes.ts";
import { hashFromText } from "../primitives/hash.ts";
import type { RpcCode } from "../rpc-codes.ts";
import { RpcError } from "./errors.ts";
import { isObject } from "./values.ts";

export interface Parameter<T> {
  readonly help: string;
  readonly isOptional: boolean;
  /** For an object parameter: the names of its fields that may also be passed as named parameters. */
  readonly fields?: readonly string[];
  /** Throws RpcError `type` or `invalidParameter`. */
  read(value: unknown, name: string): T;
}

export type ParameterTable = Readonly<Record<string, Parameter<unknown>>>;
export type ValuesOf<P extends ParameterTable> = {
  readonly [K in keyof P]: P[K] extends Parameter<infer T> ? T : never;
};

export interface Call {
  /** Aborts when the client disconnects or the node stops. */
  readonly signal: AbortSignal;
  /** The wallet that the path names (`/wallet/NAME`). */
  readonly wallet: string | undefined;
  /** Registers a callback for when the result has been written. Without it, the call ends when the method returns. */
  readonly whenWritten?: (done: () => void) => void;
}

export interface Method<Context> {
  readonly name: string;
  readonly category: string;
  readonly help: string;
  readonly parameters: ParameterTable;
  run(context: Context, values: Readonly<Record<string, unknown>>, call: Call): unknown;
}

/** Derives the types of the function's values from the parameters. */
export function method<Context, const P extends ParameterTable>(
  name: string,
  category: string,
  help: string,
  parameters: P,
  run: (context: Context, values: ValuesOf<P>, call: Call) => unknown,
): Method<Context> {
  return {
    name,
    category,
    help,
    parameters,
    run: (context, values, call) => run(context, values as ValuesOf<P>, call),
  };
}

const defineParameter = <T>(help: string, read: (value: unknown, name: string) => T): Parameter<T> => ({
  help,
  isOptional: false,
  read,
});

/** JSON's types by Bitcoin Core's names. */
const typeOf = (value: unknown): string =>
  value === null ? "null" : Array.isArray(value) ? "array" : typeof value === "boolean" ? "bool" : typeof value;

const throwWrongType = (name: string, value: unknown, expected: string): never => {
  throw new RpcError("type", `${name}: JSON value of type ${typeOf(value)} is not of expected type ${expected}`);
};

const isNullish = (value: unknown): value is undefined | null => value === undefined || value === null;

/** A number as JSON writes it. The groups are the digits after its point, and its exponent. */
export const DECIMAL = /^-?\d+(?:\.(\d+))?(?:e([+-]?\d{1,3}))?$/i;

/** The types of parameters. */
export const param = {
  string: (help: string) =>
    defineParameter(help, (value, name) => (typeof value === "string" ? value : throwWrongType(name, value, "string"))),
  /** `errorCode` is for numbers out of range. */
  integer: (
    help: string,
    min = Number.MIN_SAFE_INTEGER,
    max = Number.MAX_SAFE_INTEGER,
    errorCode: RpcCode = "invalidParameter",
  ) =>
    defineParameter(help, (value, name) => {
      if (typeof value !== "number") return throwWrongType(name, value, "number");
      if (!Number.isSafeInteger(value) || (errorCode === "misc" && (value < min || value > max)))
        throw new RpcError("misc", `${name}: JSON integer out of range`);
      if (value < min || value > max) throw new RpcError(errorCode, `${name} is out of range`);
      return value;
    }),
  number: (help: string) =>
    defineParameter(help, (value, name) =>
      typeof value === "number" && Number.isFinite(value) ? value : throwWrongType(name, value, "number"),
    ),
  boolean: (help: string) =>
    defineParameter(help, (value, name) => (typeof value === "boolean" ? value : throwWrongType(name, value, "bool"))),
  /** Amounts and fee rates can be numbers or text. The errors are Bitcoin Core's. */
  amount: (help: string) =>
    defineParameter(help, (value) => {
      if (typeof value !== "number" && typeof value !== "string")
        throw new RpcError("type", "Amount is not a number or string");
      if (!DECIMAL.test(String(value))) throw new RpcError("type", "Invalid amount");
      return Number(value);
    }),
  /** Returns the hash in internal byte order. */
  hash: (help: string) =>
    defineParameter(help, (value, name) => {
      if (typeof value !== "string") return throwWrongType(name, value, "string");
      const hash = hashFromText(value);
      if (hash !== undefined) return hash;
      const shown = value.slice(0, 100);
      const why =
        value.length === 64
          ? `hexadecimal string (not '${shown}')`
          : `of length 64 (not ${value.length}, for '${shown}')`;
      throw new RpcError("invalidParameter", `${name} must be ${why}`);
    }),
  /** `errorCode` is for text that is not hexadecimal. `contentName` names the content in that error's message. */
  hex: (help: string, errorCode: RpcCode = "deserialization", contentName = "TX") =>
    defineParameter(help, (value, name) => {
      if (typeof value !== "string") return throwWrongType(name, value, "string");
      const bytes = bytesFromHex(value);
      if (bytes) return bytes;
      const failure = errorCode === "deserialization" ? `${contentName} decode failed. ` : "";
      throw new RpcError(errorCode, `${failure}${name} must be hexadecimal string (not '${value.slice(0, 100)}')`);
    }),
  /** Any JSON. The method checks it itself. */
  json: (help: string) => defineParameter(help, (value) => value),
  object: (help: string) =>
    defineParameter(help, (value, name) => (isObject(value) ? value : throwWrongType(name, value, "object"))),
  /** `elementName` is what errors call an element; default: its index. */
  list: <T>(help: string, element: Parameter<T>, elementName?: string) =>
    defineParameter(help, (value, name) =>
      Array.isArray(value)
        ? (value as unknown[]).map((each, index) => element.read(each, elementName ?? `${name}[${index}]`))
        : throwWrongType(name, value, "array"),
    ),
  /** `errorCode` is for any other text. */
  oneOf: <const T extends string>(help: string, values: readonly T[], errorCode: RpcCode = "invalidParameter") =>
    defineParameter(help, (value, name) => {
      if (typeof value !== "string") return throwWrongType(name, value, "string");
      const found = values.find((each) => each === value);
      if (found !== undefined) return found;
      throw new RpcError(errorCode, `'${value.slice(0, 100)}' is not a valid ${name}: one of ${values.join(", ")}`);
    }),
  /** A verbosity level: a number, or false and true for 0 and 1. */
  verbosity: (help: string) =>
    defineParameter(help, (value, name) => {
      if (typeof value === "boolean") return value ? 1 : 0;
      return typeof value === "number" && Number.isInteger(value) ? value : throwWrongType(name, value, "number");
    }),
};

export const optional = <T>(parameter: Parameter<T>): Parameter<T | undefined> => ({
  help: parameter.help,
  isOptional: true,
  read: (value, name) => (isNullish(value) ? undefined : parameter.read(value, name)),
});

export const withDefault = <T>(parameter: Parameter<T>, value: T): Parameter<T> => ({
  help: parameter.help,
  isOptional: true,
  read: (given, name) => (isNullish(given) ? value : parameter.read(given, name)),
});

/** The names of `fields` may also be given beside the other parameters, instead of this one. */
export const withFields = <T>(parameter: Parameter<T>, fields: readonly string[]): Parameter<T> => ({
  ...parameter,
  fields,
});

/** Reads the values of a call, by position or by name. Throws RpcError. */
export function readParameters(
  { name, parameters }: Pick<Method<never>, "name" | "parameters">,
  given: unknown,
): Readonly<Record<string, unknown>> {
  const named = byName(name, parameters, given);
  const all = Object.entries(parameters);
  // As in Bitcoin Core, missing parameters are reported before invalid ones.
  for (const [key, { isOptional, help }] of all)
    if (isNullish(named.get(key)) && !isOptional) throw new RpcError("misc", `${name}: ${key} is missing (${help})`);
  return Object.fromEntries(all.map(([key, parameter]) => [key, parameter.read(named.get(key), key)] as const));
}

function byName(method: string, parameters: ParameterTable, given: unknown): ReadonlyMap<string, unknown> {
  const names = Object.keys(parameters);
  if (Array.isArray(given)) {
    if (given.length > names.length)
      throw new RpcError("misc", `${method}: ${given.length} parameters given, ${names.length} are the most`);
    return new Map(given.map((value, index) => [names[index] as string, value]));
  }
  if (typeof given !== "object" && given !== undefined)
    throw new RpcError("invalidRequest", "Params must be an array or object");
  const named = new Map(Object.entries(given ?? {}));
  addPositional(names, named);
  // Bitcoin Core still accepts `verbose` as the old name of `verbosity`.
  if (named.has("verbose") && !names.includes("verbose") && names.includes("verbosity")) {
    named.set("verbosity", named.get("verbose"));
    named.delete("verbose");
  }
  return nestNamedFields(parameters, named);
}

/** Puts named fields into the object that they belong to. */
function nestNamedFields(
  parameters: ParameterTable,
  named: ReadonlyMap<string, unknown>,
): ReadonlyMap<string, unknown> {
  const unmatched = [...named].filter(([key]) => !Object.hasOwn(parameters, key));
  const [firstUnmatched] = unmatched[0] ?? [];
  if (firstUnmatched === undefined) return named;
  const [objectName = "", { fields = [] } = {}] =
    Object.entries(parameters).find(([, parameter]) => parameter.fields) ?? [];
  const [unknown] = unmatched.find(([key]) => !fields.includes(key)) ?? [];
  if (unknown !== undefined) throw new RpcError("invalidParameter", `Unknown named parameter ${unknown}`);
  if (named.has(objectName))
    throw new RpcError("invalidParameter", `Parameter ${objectName} conflicts with parameter ${firstUnmatched}`);
  return new Map([...named, [objectName, Object.fromEntries(unmatched)]]);
}

/** `args` has the first parameters by position, as `bitcoin-cli -named` sends them beside the named ones. */
function addPositional(names: readonly string[], named: Map<string, unknown>): void {
  const positional = named.get("args");
  if (!Array.isArray(positional) || names.includes("args")) return;
  named.delete("args");
  for (const [index, value] of positional.entries()) {
    const name = names[index];
    if (name === undefined)
      throw new RpcError("misc", `${positional.length} parameters given, ${names.length} are the most`);
    if (named.has(name))
      throw new RpcError("invalidParameter", `Parameter ${name} specified twice both as positional and named argument`);
    named.set(name, value);
  }
}

/** Runs one call. May reject with any error. */
export type Invoke = (method: string, params: unknown, call: Call) => Promise<unknown>;
