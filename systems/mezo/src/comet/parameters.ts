/**
 * Parses parameters of CometBFT's RPC. In JSON, 64-bit numbers are strings and bytes are base64 or hex. In a URL,
 * values are plain, quoted or 0x...
 */
import { MezoError } from "../errors.ts";

interface Parser<T> {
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

export const integer: Parser<number> = {
  expected: "a whole number",
  fromJson: safeInteger,
  fromUrl: (text) => safeInteger(unquoted(text)),
};

export const flag: Parser<boolean> = {
  expected: "true or false",
  fromJson: (value) => (typeof value === "boolean" ? value : undefined),
  fromUrl: (text) => (text === "true" ? true : text === "false" ? false : undefined),
};

export const text: Parser<string> = {
  expected: "a text",
  fromJson: (value) => (typeof value === "string" ? value : undefined),
  fromUrl: unquoted,
};

export const bytes: Parser<Uint8Array> = {
  expected: "bytes: base64 in JSON, 0x... in a URL",
  fromJson: (value) =>
    typeof value === "string" && /^[A-Za-z0-9+/]*={0,2}$/.test(value) ? Buffer.from(value, "base64") : undefined,
  fromUrl: (given) => prefixed(given) ?? (/^".*"$/s.test(given) ? Buffer.from(unquoted(given)) : undefined),
};

export const hexadecimal: Parser<Uint8Array> = {
  expected: "bytes in hex",
  fromJson: (value) => (typeof value === "string" ? hexBytes(value) : undefined),
  fromUrl: (given) => prefixed(given) ?? hexBytes(unquoted(given)),
};

export type Parsers = Readonly<Record<string, Parser<unknown>>>;
export type Values<K extends Parsers> = { readonly [Name in keyof K]?: K[Name] extends Parser<infer T> ? T : never };

/** Throws MezoError `usage`. Like CometBFT, treats empty values as missing and ignores unknown parameters. */
export function valuesFromUrl(parsers: Parsers, query: URLSearchParams): Values<Parsers> {
  return read(parsers, "fromUrl", (name) => query.get(name) || undefined);
}

/** Accepts an object, or a list of all parameters in order. Throws MezoError `usage`. */
export function valuesFromJson(parsers: Parsers, params: unknown): Values<Parsers> {
  const names = Object.keys(parsers);
  if (params === undefined || params === null) return {};
  if (typeof params !== "object") throw new MezoError("usage", "params must be an object or a list");
  if (Array.isArray(params) && params.length !== names.length)
    throw new MezoError("usage", `expected ${names.length} parameters (${names.join(", ")}), got ${params.length}`);
  const valueAt = (name: string, i: number): unknown =>
    Array.isArray(params) ? params[i] : (Object.getOwnPropertyDescriptor(params, name)?.value as unknown);
  return read(parsers, "fromJson", valueAt);
}

function read(
  parsers: Parsers,
  from: "fromJson" | "fromUrl",
  valueAt: (name: string, index: number) => unknown,
): Values<Parsers> {
  const entries = Object.entries(parsers).flatMap(([name, parser], index) => {
    const value = valueAt(name, index);
    if (value === undefined || value === null) return [];
    const result = parser[from](value as never);
    if (result === undefined) throw new MezoError("usage", `${name} must be ${parser.expected}`);
    return [[name, result]];
  });
  return Object.fromEntries(entries);
}
