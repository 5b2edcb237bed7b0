/** Validates a CronJob's schedule and time zone, with the messages of Kubernetes' library, github.com/robfig/cron. */
import { parseDurationMs } from "@coracle/base/duration";
import { type FieldError, invalid } from "../../validation/field-error.ts";

interface Bounds {
  readonly min: number;
  readonly max: number;
  readonly names?: readonly string[];
}

const months = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const days = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

/** The fields are: minute, hour, day of month, month, day of week. */
const fieldBounds: readonly Bounds[] = [
  { min: 0, max: 59 },
  { min: 0, max: 23 },
  { min: 1, max: 31 },
  { min: 1, max: 12, names: months },
  { min: 0, max: 6, names: days },
];

const descriptors = ["@yearly", "@annually", "@monthly", "@weekly", "@daily", "@midnight", "@hourly"];
const EVERY = "@every ";

/** The interval of a schedule such as `@every 90s`. Undefined for any other. */
export const intervalMsOf = (schedule: string): number | undefined =>
  schedule.startsWith(EVERY) ? parseDurationMs(schedule.slice(EVERY.length)) : undefined;

/** Why the schedule is invalid; undefined if it is valid. */
function scheduleProblem(schedule: string): string | undefined {
  if (schedule === "") return "empty spec string";
  if (schedule.startsWith("@")) return descriptorProblem(schedule);
  const parts = schedule.trim().split(/\s+/);
  if (parts.length !== fieldBounds.length)
    return `expected exactly ${fieldBounds.length} fields, found ${parts.length}: [${parts.join(" ")}]`;
  return firstOf(
    parts.flatMap((part, index) => part.split(",").map((range) => rangeProblem(range, fieldBounds[index]!))),
  );
}

const firstOf = (problems: readonly (string | undefined)[]) => problems.find((problem) => problem !== undefined);

function descriptorProblem(schedule: string): string | undefined {
  if (descriptors.includes(schedule) || intervalMsOf(schedule) !== undefined) return undefined;
  if (!schedule.startsWith(EVERY)) return `unrecognized descriptor: ${schedule}`;
  const duration = schedule.slice(EVERY.length);
  return `failed to parse duration ${schedule}: time: invalid duration ${JSON.stringify(duration)}`;
}

function rangeProblem(text: string, { min, max, names = [] }: Bounds): string | undefined {
  const [span = "", step, ...surplusSteps] = text.split("/");
  const [low = "", high, ...surplusEnds] = span.split("-");
  const isWildcard = low === "*" || low === "?";
  if (!isWildcard && surplusEnds.length > 0) return `too many hyphens: ${text}`;
  const start = isWildcard ? min : numberOf(low, names, min);
  const end = isWildcard ? max : numberOf(high ?? low, names, min);
  const parsedStep = step === undefined ? 1 : numberOf(step, [], 0);
  for (const value of [start, end, parsedStep]) if (typeof value === "string") return value;
  if (surplusSteps.length > 0) return `too many slashes: ${text}`;
  const [from, statedEnd, stepSize] = [start as number, end as number, parsedStep as number];
  const to = step !== undefined && high === undefined ? max : statedEnd;
  if (from < min) return `beginning of range (${from}) below minimum (${min}): ${text}`;
  if (to > max) return `end of range (${to}) above maximum (${max}): ${text}`;
  if (from > to) return `beginning of range (${from}) beyond end of range (${to}): ${text}`;
  return stepSize === 0 ? `step of range should be a positive number: ${text}` : undefined;
}

/** The number that a text stands for, as digits or as a name. If it is invalid, returns what is wrong with it. */
function numberOf(text: string, names: readonly string[], firstNameValue: number): number | string {
  const named = names.indexOf(text.toLowerCase());
  if (named >= 0) return named + firstNameValue;
  if (!/^[-+]?\d+$/.test(text))
    return `failed to parse int from ${text}: strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`;
  return Number(text) < 0 ? `negative number (${Number(text)}) not allowed: ${text}` : Number(text);
}

export function validateSchedule(field: string, schedule: string): FieldError[] {
  if (/TZ/.test(schedule))
    return [invalid(field, schedule, "cannot use TZ or CRON_TZ in schedule, use timeZone field instead")];
  const problem = scheduleProblem(schedule);
  return problem === undefined ? [] : [invalid(field, schedule, problem)];
}

export function validateTimeZone(field: string, zone: unknown): FieldError[] {
  if (zone === undefined) return [];
  const problem = zoneProblem(String(zone));
  return problem === undefined ? [] : [invalid(field, zone, problem)];
}

function zoneProblem(zone: string): string | undefined {
  if (zone === "") return "timeZone must be nil or non-empty string";
  if (zone.toLowerCase() === "local")
    return "timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones";
  try {
    new Intl.DateTimeFormat("en", { timeZone: zone });
    return undefined;
  } catch {
    return `unknown time zone ${zone}`;
  }
}
