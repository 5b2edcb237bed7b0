/** Builders for typed settings (`setting.*`), each with its parser. */
import { PodError } from "../errors.ts";
import type { Setting } from "./types.ts";

interface Common {
  readonly help: string;
  readonly env?: string;
  readonly placeholder?: string;
}

/**
 * A setting with a default always has a value. If a `required` one is missing, the program does not start. Any other
 * may be undefined.
 */
type WithDefault<T> = Common & { readonly default: T };
type Required_ = Common & { readonly required: true };

interface SettingBuilder<T, Extra = unknown> {
  (options: WithDefault<T> & Extra): Setting<T>;
  (options: Required_ & Extra): Setting<T>;
  (options: Common & Extra): Setting<T | undefined>;
}

interface AnySettingOptions<T> extends Common {
  readonly default?: T;
  readonly required?: true;
}

/** Makes the builder for one kind of setting from its parser. */
function kind<T, Extra = unknown>(type: (extra: Extra) => string, parse: (text: string, extra: Extra) => T) {
  const build = (options: AnySettingOptions<T> & Extra): Setting<T | undefined> => ({
    type: type(options),
    help: options.help,
    placeholder: options.placeholder,
    env: options.env,
    default: options.default,
    required: options.required === true,
    secret: false,
    parse: (text) => parse(text, options),
  });
  return build as SettingBuilder<T, Extra>;
}

interface Range {
  readonly min?: number;
  readonly max?: number;
}

const expected = (what: string, text: string): never => {
  throw new PodError("config", `expected ${what}, got "${text}"`);
};

function number(text: string, { min = -Number.MAX_VALUE, max = Number.MAX_VALUE }: Range, what: string): number {
  const value = text.trim() === "" ? Number.NaN : Number(text);
  if (!Number.isFinite(value)) return expected(what, text);
  return value < min || value > max ? expected(`${what} from ${min} to ${max}`, text) : value;
}

const integer = (text: string, range: Range): number => {
  const value = number(text, range, "a whole number");
  return Number.isSafeInteger(value) ? value : expected("a whole number", text);
};

function boolean(text: string): boolean {
  if (/^(true|yes|on|1)$/i.test(text)) return true;
  return /^(false|no|off|0)$/i.test(text) ? false : expected("true or false", text);
}

const unitsMs: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };

/** Parses "250ms", "10s", "5m" or "1h". A bare number is refused, because its unit would be a guess. */
function durationMs(text: string, { isTimer = false }: Timed): number {
  const [, digits, unit] = /^(\d+(?:\.\d+)?)(ms|s|m|h)$/.exec(text.trim()) ?? [];
  const factor = unitsMs[unit ?? ""];
  if (factor === undefined) return expected("a duration such as 250ms, 10s or 5m", text);
  const value = Number(digits) * factor;
  return isTimer && value > MAX_TIMER_MS ? expected("a duration of at most 596h", text) : value;
}

interface Timed {
  /** The duration is the delay of a timer. */
  readonly isTimer?: boolean;
}

/** Node.js fires a timer at once if its delay is longer. */
const MAX_TIMER_MS = 2 ** 31 - 1;

interface Choices<T extends string> {
  readonly values: readonly T[];
}

function oneOf<const T extends string>(options: WithDefault<NoInfer<T>> & Choices<T>): Setting<T>;
function oneOf<const T extends string>(options: Required_ & Choices<T>): Setting<T>;
function oneOf<const T extends string>(options: AnySettingOptions<T> & Choices<T>): Setting<T | undefined> {
  const list = options.values.join(" | ");
  const parse = (text: string): T =>
    options.values.find((value) => value.toLowerCase() === text.toLowerCase()) ?? expected(list, text);
  return kind<T>(() => list, parse)(options);
}

interface Parser<T> {
  /** Throws an error that says what was expected. */
  readonly parse: (text: string) => T;
}

function custom<T>(options: WithDefault<NoInfer<T>> & Parser<T>): Setting<T>;
function custom<T>(options: Common & Parser<T>): Setting<T | undefined>;
function custom<T>(options: AnySettingOptions<T> & Parser<T>): Setting<T | undefined> {
  return kind<T>(
    () => "text",
    (text) => options.parse(text),
  )(options);
}

/**
 * The kinds of settings. A `secret` is read from its environment variable, or from the file that `<ENV>_FILE` names. It
 * can't be a flag, which would show it in the process list.
 */
export const setting = {
  string: kind<string>(
    () => "text",
    (text) => text,
  ),
  integer: kind<number, Range>(() => "integer", integer),
  number: kind<number, Range>(
    () => "number",
    (text, range) => number(text, range, "a number"),
  ),
  boolean: kind<boolean>(() => "boolean", boolean),
  durationMs: kind<number, Timed>(() => "duration", durationMs),
  list: kind<readonly string[]>(
    () => "a,b,...",
    (text) =>
      text
        .split(",")
        .map((item) => item.trim())
        .filter(Boolean),
  ),
  oneOf,
  custom,
  secret: (options: Common & { readonly required?: true }): Setting<string | undefined> => ({
    ...kind<string>(
      () => "secret",
      (text) => text,
    )(options),
    secret: true,
  }),
} as const;
