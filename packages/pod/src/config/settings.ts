/** Builders for typed settings (`setting.*`), each with its parser. */
import { MAX_TIMER_MS } from "@coracle/base/async";
import { parseHumanDurationMs } from "@coracle/base/duration";
import { PodError } from "../errors.ts";
import type { Setting } from "./types.ts";

interface CommonOptions {
  readonly help: string;
  readonly env?: string;
  readonly placeholder?: string;
}

/**
 * A setting with a default always has a value. If a `required` one is missing, the program does not start. Any other
 * may be undefined.
 */
type WithDefault<T> = CommonOptions & { readonly default: T };
type Mandatory = CommonOptions & { readonly required: true };

interface SettingBuilder<T, Extra = unknown> {
  (options: WithDefault<T> & Extra): Setting<T>;
  (options: Mandatory & Extra): Setting<T>;
  (options: CommonOptions & Extra): Setting<T | undefined>;
}

interface AnySettingOptions<T> extends CommonOptions {
  readonly default?: T;
  readonly required?: true;
}

/** Makes the builder for one kind of setting. `type` names it in the help; `Extra` are its own options, like `min`. */
function builderFor<T, Extra = unknown>(type: (extra: Extra) => string, parse: (text: string, extra: Extra) => T) {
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

const throwExpected = (expected: string, text: string): never => {
  throw new PodError("config", `expected ${expected}, got "${text}"`);
};

function number(text: string, { min = -Number.MAX_VALUE, max = Number.MAX_VALUE }: Range, expected: string): number {
  const value = text.trim() === "" ? Number.NaN : Number(text);
  if (!Number.isFinite(value)) return throwExpected(expected, text);
  return value < min || value > max ? throwExpected(`${expected} from ${min} to ${max}`, text) : value;
}

const integer = (text: string, range: Range): number => {
  const value = number(text, range, "a whole number");
  return Number.isSafeInteger(value) ? value : throwExpected("a whole number", text);
};

function boolean(text: string): boolean {
  if (/^(true|yes|on|1)$/i.test(text)) return true;
  return /^(false|no|off|0)$/i.test(text) ? false : throwExpected("true or false", text);
}

/** Parses "250ms", "10s", "1h30m" or "7 days". A bare number is refused, because its unit would be a guess. */
function durationMs(text: string, { isTimer = false }: DurationOptions): number {
  const value = parseHumanDurationMs(text.trim());
  if (value === undefined) return throwExpected("a duration such as 250ms, 10s or 5m", text);
  return isTimer && value > MAX_TIMER_MS ? throwExpected("a duration of at most 596h", text) : value;
}

interface DurationOptions {
  /** The duration is the delay of a timer. */
  readonly isTimer?: boolean;
}

interface Choices<T extends string> {
  readonly values: readonly T[];
}

function oneOf<const T extends string>(options: WithDefault<NoInfer<T>> & Choices<T>): Setting<T>;
function oneOf<const T extends string>(options: Mandatory & Choices<T>): Setting<T>;
function oneOf<const T extends string>(options: AnySettingOptions<T> & Choices<T>): Setting<T | undefined> {
  const list = options.values.join(" | ");
  const parse = (text: string): T =>
    options.values.find((value) => value.toLowerCase() === text.toLowerCase()) ?? throwExpected(list, text);
  return builderFor<T>(() => list, parse)(options);
}

interface Parser<T> {
  /** Throws an error that says what was expected. */
  readonly parse: (text: string) => T;
}

function custom<T>(options: WithDefault<NoInfer<T>> & Parser<T>): Setting<T>;
function custom<T>(options: CommonOptions & Parser<T>): Setting<T | undefined>;
function custom<T>(options: AnySettingOptions<T> & Parser<T>): Setting<T | undefined> {
  return builderFor<T>(
    () => "text",
    (text) => options.parse(text),
  )(options);
}

/**
 * The kinds of settings. A `secret` is read from its environment variable, or from the file that `<ENV>_FILE` names. It
 * can't be a flag, which would show it in the process list.
 */
export const setting = {
  string: builderFor<string>(
    () => "text",
    (text) => text,
  ),
  integer: builderFor<number, Range>(() => "integer", integer),
  number: builderFor<number, Range>(
    () => "number",
    (text, range) => number(text, range, "a number"),
  ),
  boolean: builderFor<boolean>(() => "boolean", boolean),
  durationMs: builderFor<number, DurationOptions>(() => "duration", durationMs),
  list: builderFor<readonly string[]>(
    () => "a,b,...",
    (text) =>
      text
        .split(",")
        .map((item) => item.trim())
        .filter(Boolean),
  ),
  oneOf,
  custom,
  secret: (options: CommonOptions & { readonly required?: true }): Setting<string | undefined> => ({
    ...builderFor<string>(
      () => "secret",
      (text) => text,
    )(options),
    secret: true,
  }),
} as const;
