/** Reads the moment of a restore as people and their logs write it, but only if it can mean nothing else. */

import { formatTime } from "@coracle/base";
import { parseHumanDurationMs } from "@coracle/base/duration";
import { BackupError } from "./errors.ts";
import { DAY_MS } from "./units.ts";

const CLOCK_TIME = /^(?:(\d{4}-\d\d-\d\d)[T ])?(\d\d?:\d\d)(:\d\d(?:\.\d{1,9})?)? ?(Z|UTC|GMT|[+-][\d:]+(?: UTC)?)?$/;
/** Go prints `+0000 UTC`. Names such as CST or IST stand for several zones. */
const OFFSET = /^(?:([+-])([01]\d|2[0-3])(?::?([0-5]\d))?|Z|UTC|GMT|\+0000 UTC)$/;
/** Ten digits are the years 2001 to 2286. */
const UNIX_SECONDS = /^@?(\d{10}(?:\.\d{1,9})?)$/;

export interface ParseTimeOptions {
  /**
   * The present. Without it, `10 minutes ago` and times without a date are refused: in a stored setting, they would
   * mean another moment at each start.
   */
  readonly nowMs?: number;
}

/**
 * Parses a time into milliseconds since 1970: RFC 3339, also without seconds or with a zone such as `UTC`, `+0100` or
 * `+00`; Unix seconds; a time of today with a zone; or a duration followed by `ago`. Throws `bad-setting`.
 */
export function parseTime(text: string, { nowMs }: ParseTimeOptions = {}): number {
  const typed = text.trim();
  const [, seconds] = UNIX_SECONDS.exec(typed) ?? [];
  if (seconds !== undefined) return unixTime(text, seconds, nowMs);
  if (!typed.endsWith(" ago")) return clockTime(text, nowMs);
  const agoMs = parseHumanDurationMs(typed.slice(0, -" ago".length));
  if (agoMs === undefined || agoMs > requireNow(text, nowMs)) throw notATime(text);
  return Math.floor(requireNow(text, nowMs) - agoMs);
}

function unixTime(text: string, seconds: string, nowMs = Number.POSITIVE_INFINITY): number {
  const [whole, fraction = ""] = seconds.split(".");
  const timeMs = Number(`${whole}${fraction.padEnd(3, "0").slice(0, 3)}`);
  // 2027011511 is more likely a date with an hour than a moment in 2034.
  if (timeMs > nowMs + DAY_MS) throw notATime(text);
  return timeMs;
}

function clockTime(text: string, nowMs: number | undefined): number {
  const [, date, minute, second = ":00", zone] = CLOCK_TIME.exec(text.trim().toUpperCase()) ?? [];
  const offsetMs = offsetOf(zone ?? "Z");
  if (minute === undefined || offsetMs === undefined) throw notATime(text);
  const day = date ?? new Date(requireNow(text, nowMs) + offsetMs).toISOString().slice(0, 10);
  const local = `${day}T${minute.padStart(5, "0")}`;
  const localMs = Date.parse(`${local}${second}Z`);
  // Date.parse takes February 30 for a day in March.
  if (Number.isNaN(localMs) || !formatTime(localMs).startsWith(local)) throw notATime(text);
  if (zone === undefined)
    throw invalid(`The time "${text}" has no time zone. Add Z for UTC, or an offset such as +01:00.`);
  const timeMs = localMs - offsetMs;
  // To take yesterday instead would turn a wrong zone into the loss of a day.
  if (date === undefined && timeMs > requireNow(text, nowMs))
    throw invalid(`The time "${text}" has not come yet today. Check its zone, or add the date.`);
  return timeMs;
}

function offsetOf(zone: string): number | undefined {
  const match = OFFSET.exec(zone);
  if (!match) return undefined;
  const [, sign, hours = "0", minutes = "0"] = match;
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

function requireNow(text: string, nowMs: number | undefined): number {
  if (nowMs !== undefined) return nowMs;
  throw invalid(`The time "${text}" depends on when it is read. Write it with a date, such as 2027-01-15T11:59:30Z.`);
}

const invalid = (message: string): BackupError => new BackupError("bad-setting", message);

const notATime = (text: string): BackupError =>
  invalid(`"${text}" is not a time in RFC 3339, such as 2027-01-15T11:59:30Z.`);
