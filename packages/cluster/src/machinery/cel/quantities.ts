/** Quantities and URLs in CEL (https://kubernetes.io/docs/reference/using-api/cel/#kubernetes-quantity-library). */
import { isDeepStrictEqual } from "node:util";
import type { Environment } from "@marcbachmann/cel-js";
import { parseQuantity } from "../quantity.ts";
import { type FunctionOverload, parseOrThrow, register } from "./functions.ts";

const NANO = 1_000_000_000n;

class CelQuantity {
  /** In billionths. */
  readonly amount: bigint;
  constructor(amount: bigint) {
    this.amount = amount;
  }
}

class CelUrl {
  readonly scheme: string;
  readonly host: string;
  readonly port: string;
  readonly path: string;
  readonly query: string;
  constructor([, scheme = "", host = "", port = "", path = "", query = ""]: readonly string[]) {
    this.scheme = scheme;
    this.host = host;
    this.port = port;
    this.path = path;
    this.query = query;
  }
}

const ABSOLUTE =
  /^(?:([a-z][a-z\d+.-]*):\/\/(?:[^@/?#]*@)?(\[[^\]/?#]*\]|[^:/?#]*)(?::(\d*))?)?(\/[^?#]*)?(?:\?(.*))?$/i;

/** Undefined if the text is neither an absolute URL nor an absolute path. */
function parseUrl(text: string): CelUrl | undefined {
  const parts = text === "" ? null : ABSOLUTE.exec(text);
  return parts && (parts[1] || parts[4]) ? new CelUrl(parts) : undefined;
}

const readQuantity = parseOrThrow("quantity", (text) => {
  const amount = parseQuantity(text);
  return amount === undefined ? undefined : new CelQuantity(amount);
});

const compare = (a: CelQuantity, b: CelQuantity): bigint => (a.amount < b.amount ? -1n : a.amount > b.amount ? 1n : 0n);

function queryOf({ query }: CelUrl): Record<string, string[]> {
  const values = new Map<string, string[]>();
  for (const [key, value] of new URLSearchParams(query)) {
    const known = values.get(key);
    if (known) known.push(value);
    else values.set(key, [value]);
  }
  return Object.fromEntries(values);
}

const functions: readonly FunctionOverload[] = [
  ["isQuantity(string): bool", (text: string) => parseQuantity(text) !== undefined],
  ["quantity(string): Quantity", readQuantity],
  ["Quantity.sign(): int", (a: CelQuantity) => compare(a, new CelQuantity(0n))],
  ["Quantity.isInteger(): bool", ({ amount }: CelQuantity) => amount % NANO === 0n],
  ["Quantity.asInteger(): int", asInteger],
  ["Quantity.asApproximateFloat(): double", ({ amount }: CelQuantity) => Number(amount) / Number(NANO)],
  ["Quantity.compareTo(Quantity): int", compare],
  ["Quantity.isLessThan(Quantity): bool", (a: CelQuantity, b: CelQuantity) => a.amount < b.amount],
  ["Quantity.isGreaterThan(Quantity): bool", (a: CelQuantity, b: CelQuantity) => a.amount > b.amount],
  ["Quantity.add(Quantity): Quantity", (a: CelQuantity, b: CelQuantity) => new CelQuantity(a.amount + b.amount)],
  ["Quantity.add(int): Quantity", (a: CelQuantity, b: bigint) => new CelQuantity(a.amount + b * NANO)],
  ["Quantity.sub(Quantity): Quantity", (a: CelQuantity, b: CelQuantity) => new CelQuantity(a.amount - b.amount)],
  ["Quantity.sub(int): Quantity", (a: CelQuantity, b: bigint) => new CelQuantity(a.amount - b * NANO)],
  ["isURL(string): bool", (text: string) => parseUrl(text) !== undefined],
  ["url(string): URL", parseOrThrow("URL", parseUrl)],
  ["URL.getScheme(): string", ({ scheme }: CelUrl) => scheme],
  ["URL.getHost(): string", ({ host, port }: CelUrl) => (port === "" ? host : `${host}:${port}`)],
  ["URL.getHostname(): string", ({ host }: CelUrl) => host.replace(/^\[|\]$/g, "")],
  ["URL.getPort(): string", ({ port }: CelUrl) => port],
  ["URL.getEscapedPath(): string", ({ path }: CelUrl) => path],
  ["URL.getQuery(): map<string, list<string>>", queryOf],
];

function asInteger({ amount }: CelQuantity): bigint {
  if (amount % NANO !== 0n) throw new RangeError("cannot convert value to integer");
  return amount / NANO;
}

export function addQuantities(environment: Environment): Environment {
  environment
    .registerType("Quantity", CelQuantity)
    .registerType("URL", CelUrl)
    .registerOperator("Quantity == Quantity", (a: CelQuantity, b: CelQuantity) => a.amount === b.amount)
    .registerOperator("URL == URL", (a: CelUrl, b: CelUrl) => isDeepStrictEqual(a, b));
  return register(environment, functions);
}
