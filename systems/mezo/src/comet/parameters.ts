/**
 * Parses parameters of CometBFT's RPC. In JSON, 64-bit numbers are strings and bytes are base64 or hex. In a URL,
 * values are plain, quoted or 0x...
 */
import { MezoError } from "../errors.ts";

interface Kind<T> {
  /** Returns undefined if the value has another type. */
  readonly fromJson: (value: unknown) => T | undefined;
  readonly fromUrl: (text: string) => T | undefined;
  readonly expected: string;
}

const unquoted = (text: string): string => /^"(.*)"$/s.exec(text)?.[1] ?? text;
const hexBytes = (text: string): Buffer | undefined =>
  /^([0-9a-f]{2})*$/i.test(text) ? Buffer.from(text, "hex") : undefined;
const prefixed = (text: string): Buffer | undefined => (/^0x/i.test(text) ? hexBytes(text.slice(2)) : undefined);
const safeInteger = (value: unknown): number | undefined => {
  const number = typeof value === "string" && /^-?\d{1,16}$/.test(value) ? Number(value) : value;
  return Number.isSafeInteger(number) ? (number as number) : undefined;
};

export const integer: Kind<number> = {
  expected: "a whole number",
  fromJson: safeInteger,
  fromUrl: (text) => safeInteger(unquoted(text)),
};

export const flag: Kind<boolean> = {
  expected: "true or false",
  fromJson: (value) => (typeof value === "boolean" ? value : undefined),
  fromUrl: (text) => (text === "true" ? true : text === "false" ? false : undefined),
};

export const text: Kind<string> = {
  expected: "a text",
  fromJson: (value) => (typeof value === "string" ? value : undefined),
  fromUrl: unquoted,
};

export const bytes: Kind<Uint8Array> = {
  expected: "bytes: base64 in JSON, 0x... in a URL",
  fromJson: (value) =>
    typeof value === "string" && /^[A-Za-z0-9+/]*={0,2}$/.test(value) ? Buffer.from(value, "base64") : undefined,
  fromUrl: (given) => prefixed(given) ?? (/^".*"$/s.test(given) ? Buffer.from(unquoted(given)) : undefined),
};

export const hexadecimal: Kind<Uint8Array> = {
  expected: "bytes in hex",
  fromJson: (value) => (typeof value === "string" ? hexBytes(value) : undefined),
  fromUrl: (given) => prefixed(given) ?? hexBytes(unquoted(given)),
};

export type Kinds = Readonly<Record<string, Kind<unknown>>>;
export type Values<K extends Kinds> = { readonly [Name in keyof K]?: K[Name] extends Kind<infer T> ? T : never };

/** Throws MezoError `usage`. Like CometBFT, treats empty values as missing and ignores unknown parameters. */
export function valuesFromUrl(kinds: Kinds, query: URLSearchParams): Values<Kinds> {
  return read(kinds, "fromUrl", (name) => query.get(name) || undefined);
}

/** Accepts an object, or a list of all parameters in order. Throws MezoError `usage`. */
export function valuesFromJson(kinds: Kinds, params: unknown): Values<Kinds> {
  const names = Object.keys(kinds);
  if (params === undefined || params === null) return {};
  if (typeof params !== "object") throw new MezoError("usage", "params must be an object or a list");
  if (Array.isArray(params) && params.length !== names.length)
    throw new MezoError("usage", `expected ${names.length} parameters (${names.join(", ")}), got ${params.length}`);
  const valueAt = (name: string, i: number): unknown =>
    Array.isArray(params) ? params[i] : (Object.getOwnPropertyDescriptor(params, name)?.value as unknown);
  return read(kinds, "fromJson", valueAt);
}

function read(
  kinds: Kinds,
  from: "fromJson" | "fromUrl",
  valueAt: (name: string, index: number) => unknown,
): Values<Kinds> {
  const entries = Object.entries(kinds).flatMap(([name, kind], index) => {
    const value = valueAt(name, index);
    if (value === undefined || value === null) return [];
    const result = kind[from](value as never);
    if (result === undefined) throw new MezoError("usage", `${name} must be ${kind.expected}`);
    return [[name, result]];
  });
  return Object.fromEntries(entries);
}
