/** Durations in Go's format, which Kubernetes, etcd, geth and CometBFT all use, and as people type them. */

const UNIT_MS = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1000, m: 60_000, h: 3_600_000 };
const PART = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h)/gy;
const MAX_LENGTH = 100;

/** Parses a duration without a sign, such as `1h2m3.5s`, into milliseconds. Only 0 needs no unit. Undefined if invalid. */
export function parseDurationMs(text: string): number | undefined {
  if (text === "0") return 0;
  if (text === "" || text.length > MAX_LENGTH) return undefined;
  const parts = [...text.matchAll(PART)];
  if (parts.map(([part]) => part).join("") !== text) return undefined;
  return parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * UNIT_MS[unit as keyof typeof UNIT_MS], 0);
}

const DAY_MS = 24 * UNIT_MS.h;
const HUMAN_UNITS: readonly (readonly [RegExp, number])[] = [
  [/^ns$/, UNIT_MS.ns],
  [/^[uµ]s$/, UNIT_MS.us],
  [/^(ms|milliseconds?)$/, UNIT_MS.ms],
  [/^(s|secs?|seconds?)$/, UNIT_MS.s],
  [/^(m|mins?|minutes?)$/, UNIT_MS.m],
  [/^(h|hrs?|hours?)$/, UNIT_MS.h],
  [/^(d|days?)$/, DAY_MS],
  [/^(w|weeks?)$/, 7 * DAY_MS],
];
const HUMAN_PART = /(\d+(?:\.\d*)?|\.\d+) *([a-zµ]+) */gy;

/**
 * Parses Go's format, and also days, weeks and units as words (`2w`, `1 hour 30 min`), into milliseconds. Undefined if
 * invalid, and for a number without a unit. Months and years are invalid, because their length varies.
 */
export function parseHumanDurationMs(text: string): number | undefined {
  if (text === "" || text.length > MAX_LENGTH) return undefined;
  const parts = [...text.matchAll(HUMAN_PART)];
  if (parts.map(([part]) => part).join("") !== text) return undefined;
  const unitMs = (unit: string): number => HUMAN_UNITS.find(([names]) => names.test(unit))?.[1] ?? Number.NaN;
  const ms = parts.reduce((sum, [, amount, unit = ""]) => sum + Number(amount) * unitMs(unit), 0);
  // In floating point, 1.1 times 3,600,000 is not a whole number.
  return Number.isNaN(ms) ? undefined : Number(ms.toPrecision(15));
}

/**
 * For settings that count milliseconds or seconds: turns a duration into that count, such as `2m` into `120`. Any other
 * text is returned as it is, so a bare number keeps its meaning, and the setting's own parser reports mistakes.
 */
export function durationAsCount(text: string, unit: "ms" | "s"): string {
  const ms = parseHumanDurationMs(text);
  return ms === undefined ? text : String(ms / UNIT_MS[unit]);
}
