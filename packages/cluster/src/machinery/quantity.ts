/**
 * Kubernetes quantities (`100m`, `1.5Gi`, `2e3`), without rounding errors. A quantity is a bigint that counts
 * billionths, the finest step that Kubernetes keeps. Finer values are rounded up, as in Kubernetes.
 */
import { StatusError } from "./errors.ts";

const NANO = 1_000_000_000n;
const powerOfTen = (exponent: number) => 10n ** BigInt(exponent);

/** The factor of each suffix, in billionths. */
const factors: Readonly<Record<string, bigint>> = {
  n: 1n,
  u: powerOfTen(3),
  m: powerOfTen(6),
  "": NANO,
  k: powerOfTen(12),
  M: powerOfTen(15),
  G: powerOfTen(18),
  T: powerOfTen(21),
  P: powerOfTen(24),
  E: powerOfTen(27),
  Ki: NANO << 10n,
  Mi: NANO << 20n,
  Gi: NANO << 30n,
  Ti: NANO << 40n,
  Pi: NANO << 50n,
  Ei: NANO << 60n,
};

/** The groups are sign, whole part, fraction, and either `e` with an exponent, or a suffix. */
const PATTERN = /^([+-]?)(\d{0,40})(?:\.(\d{0,40}))?(?:([eE])([+-]?\d{1,2})|([numkMGTPE]|[KMGTPE]i)?)$/;

const divideUp = (value: bigint, by: bigint) => (value + by - 1n) / by;

/** The quantity in billionths of its unit; undefined if it is malformed. A number is read as its decimal text. */
export function parseQuantity(quantity: string | number): bigint | undefined {
  const match = PATTERN.exec(String(quantity));
  if (!match) return undefined;
  const [, sign, whole = "", fraction = "", , exponent, suffix = ""] = match;
  if (whole + fraction === "") return undefined;
  const power = Number(exponent ?? 0);
  const factor = (factors[suffix] as bigint) * powerOfTen(Math.max(power, 0));
  const magnitude = divideUp(BigInt(whole + fraction) * factor, powerOfTen(fraction.length + Math.max(-power, 0)));
  return sign === "-" ? -magnitude : magnitude;
}

export const isQuantity = (value: unknown): boolean =>
  (typeof value === "string" || typeof value === "number") && parseQuantity(value) !== undefined;

function requireQuantity(quantity: string | number): bigint {
  const value = parseQuantity(quantity);
  if (value === undefined)
    throw new StatusError("BadRequest", `quantities must match the regular expression '${QUANTITY_PATTERN}'`);
  return value;
}

/** The regular expression that Kubernetes quotes when it refuses a quantity. */
export const QUANTITY_PATTERN = "^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$";

/** The quantity as a number of units, such as bytes or cores. Throws BadRequest. */
export const quantityValue = (quantity: string | number): number => Number(requireQuantity(quantity)) / Number(NANO);

/** The quantity in thousandths, rounded up, such as millicores. Throws BadRequest. */
export const quantityMilli = (quantity: string | number): number =>
  Number(divideUp(requireQuantity(quantity), factors.m as bigint));

/** Negative, zero or positive if `a` is less than, equal to or more than `b`. Throws BadRequest. */
export function compareQuantities(a: string | number, b: string | number): number {
  const difference = requireQuantity(a) - requireQuantity(b);
  return difference < 0n ? -1 : difference > 0n ? 1 : 0;
}

export type QuantityFormat = "decimal" | "binary";

const scales: Readonly<Record<QuantityFormat, readonly string[]>> = {
  binary: ["Ei", "Pi", "Ti", "Gi", "Mi", "Ki", "", "m", "u", "n"],
  decimal: ["E", "P", "T", "G", "M", "k", "", "m", "u", "n"],
};

/** Formats billionths in the canonical form: with the largest suffix that needs no fraction. */
export function formatQuantity(value: bigint, format: QuantityFormat): string {
  if (value === 0n) return "0";
  const suffix = scales[format].find((candidate) => value % (factors[candidate] as bigint) === 0n) as string;
  return `${value / (factors[suffix] as bigint)}${suffix}`;
}

/** The canonical form of a quantity (`1000m` is `1`, `1024Mi` is `1Gi`). Anything else is returned as text. */
export function canonicalQuantity(quantity: string | number): string {
  const value = parseQuantity(quantity);
  if (value === undefined) return String(quantity);
  if (/[eE][+-]?\d+$/.test(String(quantity))) return formatExponent(value);
  return formatQuantity(value, /i$/.test(String(quantity)) ? "binary" : "decimal");
}

/** A quantity with an exponent keeps that form. The exponent is a multiple of three. */
function formatExponent(value: bigint): string {
  if (value === 0n) return "0";
  let exponent = -9;
  while (exponent < 18 && value % powerOfTen(exponent + 12) === 0n) exponent += 3;
  return exponent === 0 ? `${value / NANO}` : `${value / powerOfTen(exponent + 9)}e${exponent}`;
}
