/** The Protocol Buffers field types with which messages are declared. TypeScript's types are inferred from them. */
import type { Message } from "./message.ts";

/**
 * `key`: bytes as a string with one character per byte, which compares like the bytes. `int`: any integer below 2^53.
 * `id` and `uid`: 64-bit identifiers, signed and unsigned.
 */
export type Kind = "bytes" | "key" | "text" | "int" | "id" | "uid" | "bool" | "message";

export interface Field<T> {
  readonly number: number;
  readonly kind: Kind;
  readonly isRepeated: boolean;
  /** The value that a missing field gets when it is read. Repeated fields get a new array each time. */
  readonly absent: T;
  /** A function, so that messages may contain each other. */
  readonly of?: () => Message<unknown>;
  /** The field's name in the documented API, if it is not the table's name written with underscores. */
  readonly documented?: string | undefined;
  /** For an enumeration: the documented names of its values, by number. */
  readonly values?: readonly string[];
  /** A 32-bit integer, which is a number in JSON. Longer ones are strings there. */
  readonly isShort?: boolean;
}

export const noBytes: Buffer = Buffer.alloc(0);

const scalar =
  <T>(kind: Kind, absent: T) =>
  (number: number, documented?: string): Field<T> => ({ number, kind, isRepeated: false, absent, documented });

const list =
  <T>(kind: Kind) =>
  (number: number, documented?: string): Field<T[]> => ({ number, kind, isRepeated: true, absent: [], documented });

export const bytes = scalar<Uint8Array>("bytes", noBytes);
export const key = scalar("key", "");
export const text = scalar("text", "");
export const int = scalar("int", 0);
export const id = scalar("id", 0n);
export const uid = scalar("uid", 0n);
export const bool = scalar("bool", false);
export const keys = list<string>("key");
export const texts = list<string>("text");

export const int32 = (number: number): Field<number> => ({ ...int(number), isShort: true });

/** `not-equal` becomes `NOT_EQUAL`, as documented. */
const valuesOf = (names: readonly string[]): readonly string[] =>
  names.map((name) => name.toUpperCase().replaceAll("-", "_"));

export const choice = (number: number, names: readonly string[]): Field<number> => ({
  ...int(number),
  values: valuesOf(names),
});

export const choices = (number: number, names: readonly string[]): Field<number[]> => ({
  ...list<number>("int")(number),
  values: valuesOf(names),
});

/** A message within a message; undefined if missing. */
export const one = <T>(number: number, of: () => Message<T>, documented?: string): Field<T | undefined> => ({
  number,
  kind: "message",
  isRepeated: false,
  absent: undefined,
  of,
  documented,
});

export const many = <T>(number: number, of: () => Message<T>): Field<T[]> => ({
  number,
  kind: "message",
  isRepeated: true,
  absent: [],
  of,
});
