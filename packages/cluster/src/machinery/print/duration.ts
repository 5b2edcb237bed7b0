/** Formats ages as Kubernetes does. Short ones are more precise: `95s`, `7m12s`, `5h3m`, `3d2h`, `45d`. */

const MINUTE = 60;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const YEAR = 365 * DAY;

interface Step {
  /** The step applies to durations below this many seconds. */
  readonly below: number;
  readonly unit: readonly [name: string, seconds: number];
  /** A second, smaller unit. It is omitted if its value is zero. */
  readonly rest?: readonly [name: string, seconds: number];
}

const steps: readonly Step[] = [
  { below: 2 * MINUTE, unit: ["s", 1] },
  { below: 10 * MINUTE, unit: ["m", MINUTE], rest: ["s", 1] },
  { below: 3 * HOUR, unit: ["m", MINUTE] },
  { below: 8 * HOUR, unit: ["h", HOUR], rest: ["m", MINUTE] },
  { below: 2 * DAY, unit: ["h", HOUR] },
  { below: 8 * DAY, unit: ["d", DAY], rest: ["h", HOUR] },
  { below: 2 * YEAR, unit: ["d", DAY] },
  { below: 8 * YEAR, unit: ["y", YEAR], rest: ["d", DAY] },
  { below: Number.POSITIVE_INFINITY, unit: ["y", YEAR] },
];

/** A negative duration means that clocks disagree. Up to a second is ignored; more is shown as `<invalid>`. */
export function humanDuration(ms: number): string {
  const seconds = Math.trunc(ms / 1000);
  if (seconds < -1) return "<invalid>";
  if (seconds < 0) return "0s";
  const step = steps.find(({ below }) => seconds < below);
  if (step === undefined) return "<invalid>";
  const [name, unitSeconds] = step.unit;
  const whole = `${Math.floor(seconds / unitSeconds)}${name}`;
  if (step.rest === undefined) return whole;
  const [restName, restSeconds] = step.rest;
  const rest = Math.floor((seconds % unitSeconds) / restSeconds);
  return rest === 0 ? whole : `${whole}${rest}${restName}`;
}

/** The time since an RFC 3339 timestamp; `<unknown>` if there is none. */
export const since = (timestamp: string | undefined | null, now: number): string =>
  timestamp ? humanDuration(now - Date.parse(timestamp)) : "<unknown>";
