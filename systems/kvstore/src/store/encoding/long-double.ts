/**
 * Adds decimal numbers as Redis does: in the 80-bit format of x86 (64 bits of precision), written with 17 decimal
 * places. Doubles would show rounding errors (0.1 + 0.2), and replicas on different machines must get the same result.
 * Arithmetic on integers of any size is exact and the same everywhere.
 *
 * A number is `mantissa * 2^exponent`.
 */
export interface LongDouble {
  readonly mantissa: bigint;
  readonly exponent: number;
}

const PRECISION_BITS = 64;
const MAX_EXPONENT = 16384;
/** The exponent of the smallest number in the format; anything smaller is zero. */
const MIN_EXPONENT = -16446;
const DIGITS = 17n;
const UNIT = 10n ** DIGITS;
/**
 * A text has at most `MAX_TEXT` digits, so a decimal exponent beyond `MAX_DECIMAL_EXPONENT` is outside of the format
 * whatever the digits are.
 */
const MAX_TEXT = 5120;
const MAX_DECIMAL_EXPONENT = 3 * MAX_TEXT;

const DECIMAL = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d+))?$/;
const INFINITE = /^[+-]?inf(inity)?$/i;

export const MAX: LongDouble = { mantissa: 2n ** BigInt(PRECISION_BITS) - 1n, exponent: MAX_EXPONENT - PRECISION_BITS };

export type Sum = string | "not a number" | "infinite";

/** The sum as text. The arguments may themselves be infinite. */
export function addDecimals(left: string, right: string): Sum {
  const [a, b] = [parse(left), parse(right)];
  if (a === undefined || b === undefined) return "not a number";
  if (a === "infinite" || b === "infinite") return "infinite";
  const sum = add(a, b);
  return sum ? format(sum) : "infinite";
}

/** Undefined if the sum is too large for the format. */
export function add(a: LongDouble, b: LongDouble): LongDouble | undefined {
  const exponent = Math.min(a.exponent, b.exponent);
  const sum = round(align(a, exponent) + align(b, exponent), 1n, exponent);
  return sum === "infinite" ? undefined : sum;
}

export function isLess(a: LongDouble, b: LongDouble): boolean {
  const exponent = Math.min(a.exponent, b.exponent);
  return align(a, exponent) < align(b, exponent);
}

export const negated = ({ mantissa, exponent }: LongDouble): LongDouble => ({ mantissa: -mantissa, exponent });

const align = ({ mantissa, exponent }: LongDouble, to: number): bigint => mantissa << BigInt(exponent - to);

/** Undefined for text that is not a number, or that is not zero but too small for the format. */
export function parse(text: string): LongDouble | "infinite" | undefined {
  if (text.length > MAX_TEXT) return undefined;
  if (INFINITE.test(text)) return "infinite";
  const [, sign, whole = "", fraction = "", power = "0"] = DECIMAL.exec(text) ?? [];
  if (sign === undefined || whole + fraction === "") return undefined;
  const digits = BigInt(whole + fraction) * (sign === "-" ? -1n : 1n);
  const exponent = Number(power) - fraction.length;
  if (digits === 0n) return { mantissa: 0n, exponent: 0 };
  if (Math.abs(exponent) > MAX_DECIMAL_EXPONENT) return undefined;
  const scale = 10n ** BigInt(Math.abs(exponent));
  const number = exponent < 0 ? round(digits, scale, 0) : round(digits * scale, 1n, 0);
  // Redis rejects a number that is too large or too small for the format.
  return number === "infinite" || number.mantissa === 0n ? undefined : number;
}

/** The number in the format that is nearest to `numerator / denominator * 2^exponent`; at a tie, the even one. */
function round(numerator: bigint, denominator: bigint, exponent: number): LongDouble | "infinite" {
  if (numerator === 0n) return { mantissa: 0n, exponent: 0 };
  const magnitude = numerator < 0n ? -numerator : numerator;
  const bits = bitLength(magnitude) - bitLength(denominator);
  // Keep at least one bit more than the precision, for rounding.
  const shift = Math.min(PRECISION_BITS + 1 - bits, exponent - MIN_EXPONENT);
  const [top, bottom] =
    shift >= 0 ? [magnitude << BigInt(shift), denominator] : [magnitude, denominator << BigInt(-shift)];
  const extra = Math.max(0, bitLength(top / bottom) - PRECISION_BITS);
  const mantissa = nearest(top, bottom << BigInt(extra));
  const resultExponent = exponent - shift + extra;
  if (bitLength(mantissa) + resultExponent > MAX_EXPONENT) return "infinite";
  return { mantissa: numerator < 0n ? -mantissa : mantissa, exponent: resultExponent };
}

const bitLength = (value: bigint): number => (value === 0n ? 0 : value.toString(2).length);

/** The integer nearest to a quotient of positive numbers; at a tie, the even one. */
function nearest(top: bigint, bottom: bigint): bigint {
  const [quotient, twice] = [top / bottom, (top % bottom) * 2n];
  const isUp = twice > bottom || (twice === bottom && quotient % 2n === 1n);
  return isUp ? quotient + 1n : quotient;
}

/** Omits trailing zeros, and the sign of a zero. */
export function format({ mantissa, exponent }: LongDouble): string {
  const magnitude = (mantissa < 0n ? -mantissa : mantissa) * UNIT;
  const scaled = exponent >= 0 ? magnitude << BigInt(exponent) : nearest(magnitude, 1n << BigInt(-exponent));
  const fraction = String(scaled % UNIT)
    .padStart(Number(DIGITS), "0")
    .replace(/0+$/, "");
  const text = fraction === "" ? String(scaled / UNIT) : `${scaled / UNIT}.${fraction}`;
  return mantissa < 0n && text !== "0" ? `-${text}` : text;
}
