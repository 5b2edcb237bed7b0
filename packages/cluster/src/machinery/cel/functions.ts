/** Helpers for registering functions in an environment of CEL, the Common Expression Language. */
import type { Environment } from "@marcbachmann/cel-js";

/** A function's signature, in the syntax of the CEL library, and what it does. */
export type FunctionOverload = readonly [signature: string, handler: (...args: never[]) => unknown];

export function register(environment: Environment, functions: readonly FunctionOverload[]): Environment {
  for (const [signature, handler] of functions) environment.registerFunction(signature, handler as () => unknown);
  return environment;
}

export const parseOrThrow =
  <T>(typeName: string, parse: (text: string) => T | undefined) =>
  (text: string): T => {
    const value = parse(text);
    if (value === undefined) throw new TypeError(`${JSON.stringify(text)} is not a valid ${typeName}`);
    return value;
  };
