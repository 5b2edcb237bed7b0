/** Builders for the specs of mezod's TOML settings. A spec describes one key: its type, its default, and its effect. */
import { parseDurationMs } from "@coracle/base/duration";
import { MezoError } from "../errors.ts";

export type TomlValue = string | number | bigint | boolean | readonly TomlValue[];

/** A key of a TOML file. `T` is the type that programs read. The file may write it in several ways. */
export interface SettingSpec<T> {
  readonly expected: string;
  /** The default, as it is written in the file. */
  readonly default: TomlValue;
  readonly about: string;
  /** False for keys that are accepted but have no effect, so that mezod's files work unchanged. */
  readonly isUsed: boolean;
  /** Returns undefined if the key can't have this value. */
  readonly read: (value: TomlValue) => T | undefined;
  /** Converts the text of a command line or an environment variable to a TOML value. */
  readonly fromText: (text: string) => TomlValue | undefined;
}

export type SettingSpecs = Readonly<Record<string, SettingSpec<unknown>>>;

/** The values that programs read, by key. */
export type ValuesOf<Specs extends SettingSpecs> = {
  readonly [K in keyof Specs]: Specs[K] extends SettingSpec<infer T> ? T : never;
};

type SettingType<T> = Pick<SettingSpec<T>, "expected" | "read" | "fromText">;

const specBuilder =
  <T>(type: SettingType<T>) =>
  (value: TomlValue, about: string): SettingSpec<T> => ({ ...type, default: value, about, isUsed: true });

const numberOf = (value: TomlValue): number | undefined => {
  // Mezod's own template writes some numbers as strings (`chunk_fetchers = "4"`).
  if (typeof value === "string") return /^[+-]?\d+(\.\d+)?$/.test(value) ? Number(value) : undefined;
  return typeof value === "number" || typeof value === "bigint" ? Number(value) : undefined;
};

const safeInteger = (value: TomlValue): number | undefined => {
  const number = numberOf(value);
  return Number.isSafeInteger(number) ? number : undefined;
};

const booleanOf = (word: string): boolean | undefined =>
  word === "true" ? true : word === "false" ? false : undefined;

export const text = specBuilder<string>({
  expected: "a text",
  read: (value) => (typeof value === "string" ? value : undefined),
  fromText: (input) => input,
});

export const choice = (words: readonly string[]) =>
  specBuilder<string>({
    expected: `one of ${words.join(", ")}`,
    read: (value) => words.find((word) => word === value),
    fromText: (input) => input,
  });

/** A whole number, at least -1. For some keys -1 means "none" or "no limit", as in mezod. */
export const integer = specBuilder<number>({
  expected: "a whole number",
  read: (value) => {
    const number = safeInteger(value);
    return number !== undefined && number >= -1 ? number : undefined;
  },
  fromText: safeInteger,
});

export const decimal = specBuilder<number>({
  expected: "a number, not below 0",
  read: (value) => {
    const number = numberOf(value);
    return number !== undefined && number >= 0 ? number : undefined;
  },
  fromText: numberOf,
});

/** It is written as a text, because TOML's integers end at about 9 BTC. */
export const amount = specBuilder<string>({
  expected: 'an amount in abtc, such as "1000000000000000000"',
  read: (value) => (typeof value === "string" && /^\d{1,78}$/.test(value) ? value : undefined),
  fromText: (input) => input,
});

export const flag = specBuilder<boolean>({
  expected: "true or false",
  read: (value) => (typeof value === "string" ? booleanOf(value) : typeof value === "boolean" ? value : undefined),
  fromText: (input) => booleanOf(input.toLowerCase()),
});

/** A duration, which programs read in milliseconds. */
export const duration = specBuilder<number>({
  expected: 'a duration such as "500ms", "5s" or "2m0s"',
  read: (value) => (typeof value === "string" ? parseDurationMs(value) : undefined),
  fromText: (input) => (parseDurationMs(input) === undefined ? undefined : input),
});

const isText = (value: TomlValue): value is string => typeof value === "string";
const itemsOf = (input: string): readonly string[] =>
  input
    .replace(/^\[(.*)\]$/s, "$1")
    .split(",")
    .map((item) => item.trim().replace(/^(["'])(.*)\1$/, "$2"))
    .filter((item) => item !== "");

export const list = specBuilder<readonly string[]>({
  expected: 'a list of texts such as ["a", "b"]',
  // Like mezod, also accept a single string with commas as a list (`api = "eth,net,web3"`).
  read: (value) => (isText(value) ? itemsOf(value) : Array.isArray(value) && value.every(isText) ? value : undefined),
  fromText: itemsOf,
});

/** A list that is written as a single string with commas, as most lists are in mezod's templates. */
export const commaList = (value: string, about: string): SettingSpec<readonly string[]> => ({
  ...list(value, about),
  fromText: (input) => itemsOf(input).join(","),
});

/** A key that is accepted but has no effect. Its description should say what replaces it here, or that nothing does. */
export const unused = <T>(spec: SettingSpec<T>): SettingSpec<T> => ({ ...spec, isUsed: false });

/** The error for a value that does not match its spec. */
export const refusal = (where: string, { expected }: SettingSpec<unknown>, value: unknown): MezoError =>
  new MezoError("config", `${where} must be ${expected}, and is ${formatValue(value)}`);

function formatValue(value: unknown): string {
  const json = JSON.stringify(value, (_, item) => (typeof item === "bigint" ? String(item) : item)) ?? String(value);
  return json.length > 80 ? `${json.slice(0, 80)}...` : json;
}
