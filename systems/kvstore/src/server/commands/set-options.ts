/** The options that SET, MSETEX and GETEX share. One kind of expiry is allowed; if repeated, the last one counts. */

import { ReplyError, SYNTAX_ERROR } from "../../reply.ts";
import { COMPARISONS } from "../../store/strings/conditions.ts";
import { type Args, at, keyword } from "../command.ts";
import { futureTime, TIME_OPTIONS } from "./expiry.ts";

interface ValuedOption {
  readonly option: string;
  readonly value: Buffer;
}

export interface SetOptions {
  /** A combination of N (NX), X (XX), C (a comparison), G (GET), K (KEEPTTL) and P (PERSIST). */
  readonly flags: string;
  /** Milliseconds since 1970. */
  readonly expiresAt: number | undefined;
  /** IFEQ or the like. */
  readonly comparison: ValuedOption | undefined;
}

const FLAGS: Readonly<Record<string, string>> = { NX: "N", XX: "X", GET: "G", KEEPTTL: "K", PERSIST: "P" };
/** The flags (letters) of one group exclude each other: N and X; K, P and T, which stands for a time. */
const EXCLUSIVE_GROUPS = ["NX", "KPT"];

/** `allowed` are the command's flags. As in Redis, the syntax of all options is checked before the time is. */
export function setOptions(command: string, allowed: string, args: Args, now: number): SetOptions | ReplyError {
  let flags = "";
  let time: ValuedOption | undefined;
  let comparison: ValuedOption | undefined;
  for (let i = 0; i < args.length; i++) {
    const option = keyword(args[i]);
    const flag = option in TIME_OPTIONS ? "T" : (FLAGS[option] ?? (COMPARISONS.has(option) ? "C" : undefined));
    if (!flag || !(flag === "T" || allowed.includes(flag)) || clashes(flags, flag)) return SYNTAX_ERROR;
    // Redis takes NX and XX after a comparison, but not before it.
    if (flag === "C" && /[NX]/.test(flags)) return SYNTAX_ERROR;
    flags += flag;
    if (flag !== "T" && flag !== "C") continue;
    const earlier = flag === "T" ? time : comparison;
    if (++i === args.length || (earlier && earlier.option !== option)) return SYNTAX_ERROR;
    if (flag === "T") time = { option, value: at(args, i) };
    else comparison = { option, value: at(args, i) };
  }
  const unit = time && TIME_OPTIONS[time.option];
  const expiresAt = time && unit && futureTime(time.value, unit, now, command);
  return expiresAt instanceof ReplyError ? expiresAt : { flags: flags.replaceAll("T", ""), expiresAt, comparison };
}

/** Whether a SET with these arguments compares the old value. A time is never such a word. */
export function hasComparison(args: Args): boolean {
  for (let i = 2; i + 1 < args.length; i++)
    if (at(args, i).length > 2 && COMPARISONS.has(keyword(args[i]))) return true;
  return false;
}

const clashes = (flags: string, flag: string): boolean =>
  flags !== "" &&
  EXCLUSIVE_GROUPS.some(
    (group) => group.includes(flag) && [...flags].some((other) => other !== flag && group.includes(other)),
  );
