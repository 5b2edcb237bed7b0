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
  /** Repeated fields get a new array each time. */
  readonly defaultValue: T;
  /** A function, so that messages may contain each other. */
  readonly messageType?: () => Message<unknown>;
  /** The field's name in etcd's .proto file, if that is not our name in snake case. */
  readonly protoName?: string | undefined;
  /** For an enumeration: the documented names of its values, by number. */
  readonly values?: readonly string[];
  /** In JSON, 32-bit integers are numbers, and 64-bit ones strings. */
  readonly is32Bit?: boolean;
}

export const noBytes: Buffer = Buffer.alloc(0);

const scalar =
  <T>(kind: Kind, defaultValue: T) =>
  (number: number, protoName?: string): Field<T> => ({ number, kind, isRepeated: false, defaultValue, protoName });

const list =
  <T>(kind: Kind) =>
  (number: number, protoName?: string): Field<T[]> => ({ number, kind, isRepeated: true, defaultValue: [], protoName });

export const bytes = scalar<Uint8Array>("bytes", noBytes);
export const key = scalar("key", "");
export const text = scalar("text", "");
export const int = scalar("int", 0);
export const id = scalar("id", 0n);
export const uid = scalar("uid", 0n);
export const bool = scalar("bool", false);
export const keys = list<string>("key");
export const texts = list<string>("text");

export const int32 = (number: number): Field<number> => ({ ...int(number), is32Bit: true });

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
export const one = <T>(number: number, messageType: () => Message<T>, protoName?: string): Field<T | undefined> => ({
  number,
  kind: "message",
  isRepeated: false,
  defaultValue: undefined,
  messageType,
  protoName,
});

export const many = <T>(number: number, messageType: () => Message<T>): Field<T[]> => ({
  number,
  kind: "message",
  isRepeated: true,
  defaultValue: [],
  messageType,
});
