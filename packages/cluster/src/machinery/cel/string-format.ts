/** CEL's `format`, with the verbs of https://pkg.go.dev/github.com/google/cel-go/ext#Strings. */

const VERB = /%(?:%|(?:\.(\d{1,4}))?([sdfexXbo])|[\s\S]?)/g;
/** JavaScript's limit. */
const MAX_DIGITS = 100;

export function formatText(text: string, values: readonly unknown[]): string {
  let argumentIndex = 0;
  return text.replace(VERB, (clause, precision: string | undefined, name: string | undefined) => {
    if (clause === "%%") return "%";
    const write = name === undefined ? undefined : verbs[name];
    if (write === undefined) throw new SyntaxError(`unrecognized formatting clause "${clause.slice(1)}"`);
    if (argumentIndex >= values.length) throw new RangeError(`index ${argumentIndex} out of range`);
    return write(values[argumentIndex++], Math.min(Number(precision ?? 6), MAX_DIGITS));
  });
}

const verbs: Readonly<Record<string, (value: unknown, digits: number) => string>> = {
  s: textOf,
  d: (value) => String(integerOf(value)),
  f: (value, digits) => fixed(doubleOf(value), digits),
  e: (value) => scientific(doubleOf(value)),
  x: (value) => hexOf(value),
  X: (value) => hexOf(value).toUpperCase(),
  b: (value) => (typeof value === "boolean" ? String(Number(value)) : integerOf(value).toString(2)),
  o: (value) => integerOf(value).toString(8),
};

/** Cached by the number of digits, since they are slow to create. */
const fixedFormats = new Map<number, Intl.NumberFormat>();

/** With commas between thousands, as cel-go does. */
function fixed(value: number, digits: number): string {
  const size = { minimumFractionDigits: digits, maximumFractionDigits: digits };
  const format =
    fixedFormats.get(digits) ?? new Intl.NumberFormat("en-US", { ...size, roundingMode: "halfEven" } as object);
  fixedFormats.set(digits, format);
  return format.format(value);
}

/** Scientific notation as cel-go writes it, always with six digits: `1.500000×10⁰³`. */
function scientific(value: number): string {
  const [mantissa, exponent = ""] = value.toExponential(6).split("e");
  const digits = exponent.slice(1).padStart(2, "0");
  return `${mantissa}×10${exponent.startsWith("-") ? "⁻" : ""}${digits.replace(/\d/g, (digit) => "⁰¹²³⁴⁵⁶⁷⁸⁹"[Number(digit)] ?? "")}`;
}

/** An integer, signed or not. */
function integerOf(value: unknown): bigint {
  const whole = (value as object | null)?.valueOf();
  if (typeof whole === "bigint") return whole;
  throw new TypeError("a whole number is needed to format it so");
}

function doubleOf(value: unknown): number {
  if (typeof value === "number") return value;
  throw new TypeError("a double is needed to format it so");
}

const hexOf = (value: unknown): string =>
  typeof value === "string" || value instanceof Uint8Array
    ? Buffer.from(value as string).toString("hex")
    : integerOf(value).toString(16);

/** What `%s` writes. */
export function textOf(value: unknown): string {
  if (typeof value === "number") return doubleText(value);
  if (value instanceof Uint8Array) return Buffer.from(value).toString();
  if (value instanceof Date) return value.toISOString().replace(/\.?0*Z$/, "Z");
  if (Array.isArray(value)) return `[${value.map(innerText).join(", ")}]`;
  return isMap(value) ? mapText(value) : String(value);
}

/** Values inside lists and maps are written as CEL literals. */
function innerText(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "number") return value.toFixed(6);
  if (value instanceof Uint8Array) return `b${JSON.stringify(textOf(value))}`;
  if (value instanceof Date) return `timestamp(${JSON.stringify(textOf(value))})`;
  return value?.constructor?.name === "Duration" ? `duration("${value}")` : textOf(value);
}

const isMap = (value: unknown): value is object =>
  value instanceof Map || (typeof value === "object" && value !== null && value.constructor === Object);

function mapText(value: object): string {
  const entries = value instanceof Map ? [...value] : Object.entries(value);
  const parts = entries.map(([key, inner]) => `${innerText(key)}:${innerText(inner)}`);
  return `{${parts.sort().join(", ")}}`;
}

/** Like `%g` in Go: the shortest text, with an exponent for numbers that are large or very small. */
function doubleText(value: number): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? "NaN" : `${value > 0 ? "+" : "-"}Inf`;
  const [mantissa, exponent = ""] = value.toExponential().split("e");
  const isPlain = Number(exponent) >= -4 && Number(exponent) < 6;
  if (isPlain) return Object.is(value, -0) ? "-0" : String(value);
  return `${mantissa}e${exponent[0]}${exponent.slice(1).padStart(2, "0")}`;
}
