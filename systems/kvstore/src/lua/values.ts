/** Lua's values. Strings have one character per byte, so they can hold any bytes. `undefined` is nil. */
import { formatGeneral } from "./float-format.ts";
import type { LuaTable } from "./table.ts";

export type Value = undefined | boolean | number | string | LuaTable | LuaFunction;

/** Takes and returns any number of values. */
export type LuaFunction = (args: readonly Value[]) => readonly Value[];

export const NOTHING: readonly Value[] = [];

/** An error raised by a program. It carries any value, which `pcall` returns. */
export class LuaError extends Error {
  override readonly name = "LuaError";
  readonly value: Value;
  /** Where the error was raised, as `chunk:line`; undefined if the value already contains it. */
  readonly location: string | undefined;

  constructor(value: Value, location?: string) {
    super(typeof value === "string" ? value : "(error object)");
    this.value = value;
    this.location = location;
  }
}

export function typeOf(value: Value): string {
  if (value === undefined) return "nil";
  return typeof value === "object" ? value.type : typeof value;
}

export const isTrue = (value: Value): boolean => value !== undefined && value !== false;

/** Formats a number like `%.14g`. */
function numberText(value: number): string {
  if (Number.isInteger(value) && Math.abs(value) < 1e14) return Object.is(value, -0) ? "-0" : String(value);
  if (Number.isNaN(value)) return "-nan";
  if (!Number.isFinite(value)) return value > 0 ? "inf" : "-inf";
  return formatGeneral(value, 14);
}

const DECIMAL = /^[+-]?(\d+(?:\.\d*)?|\.\d+)([eE][+-]?\d+)?$/;
const INFINITE = /^[+-]?inf(inity)?$/i;
const HEXADECIMAL = /^([+-]?)0[xX]([0-9a-fA-F]+)$/;
/** Longer texts are not converted to numbers. */
const MAX_NUMBER_TEXT = 400;

/** Converts a string to a number, as Lua does where a number is expected. Undefined if it is not one. */
export function numberIn(text: string): number | undefined {
  const trimmed = text.length > MAX_NUMBER_TEXT ? "" : text.trim();
  if (DECIMAL.test(trimmed)) return Number(trimmed);
  if (INFINITE.test(trimmed)) return trimmed.startsWith("-") ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  const [, sign, digits] = HEXADECIMAL.exec(trimmed) ?? [];
  if (digits === undefined) return undefined;
  return Number.parseInt(digits, 16) * (sign === "-" ? -1 : 1);
}

export function toNumber(value: Value): number | undefined {
  if (typeof value === "number") return value;
  return typeof value === "string" ? numberIn(value) : undefined;
}

/** Converts strings and numbers to text. Undefined for other values. */
export function toText(value: Value): string | undefined {
  if (typeof value === "string") return value;
  return typeof value === "number" ? numberText(value) : undefined;
}
