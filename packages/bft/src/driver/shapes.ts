/**
 * Schema validators ("shapes") for JSON from peers. They refuse wrong types, long lists and long strings, and drop
 * fields that the shape does not name.
 */
import { WireError } from "@coracle/wire";

export type Shape<T> = (value: unknown) => T;

const refuse = (): never => {
  throw new WireError("protocol", "a malformed message");
};

export const number: Shape<number> = (value) => (Number.isSafeInteger(value) ? (value as number) : refuse());

export const bool: Shape<boolean> = (value) => (typeof value === "boolean" ? value : refuse());

export const text =
  (maxLength: number): Shape<string> =>
  (value) =>
    typeof value === "string" && value.length <= maxLength && !value.includes("\n") ? value : refuse();

export const oneOf =
  <T extends string>(...choices: readonly T[]): Shape<T> =>
  (value) =>
    choices.find((choice) => choice === value) ?? refuse();

export const optional =
  <T>(shape: Shape<T>): Shape<T | undefined> =>
  (value) =>
    value === undefined || value === null ? undefined : shape(value);

export const list =
  <T>(shape: Shape<T>, maxLength: number): Shape<readonly T[]> =>
  (value) =>
    Array.isArray(value) && value.length <= maxLength ? value.map(shape) : refuse();

export const record =
  <T extends object>(fields: { readonly [Name in keyof T]-?: Shape<T[Name]> }): Shape<T> =>
  (value) => {
    if (typeof value !== "object" || value === null) return refuse();
    const given = value as Readonly<Record<string, unknown>>;
    const result: Record<string, unknown> = {};
    for (const [name, shape] of Object.entries<Shape<unknown>>(fields)) {
      const field = Object.hasOwn(given, name) ? shape(given[name]) : shape(undefined);
      if (field !== undefined) result[name] = field;
    }
    return result as T;
  };
