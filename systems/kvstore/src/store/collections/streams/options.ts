/** Parses the ids, range bounds and trimming options of stream commands, with Redis' errors in Redis' order. */
import { wordOf } from "../../../buffers.ts";
import { ReplyError } from "../../../reply.ts";
import { type Args, integer, keyword, quoted, refusal } from "../arguments.ts";
import { FIRST_ID, type Id, LAST_ID, parseId } from "./ids.ts";
import type { TrimOptions } from "./stream.ts";

const INVALID_ID = "Invalid stream ID specified as stream command argument";

export function idIn(word: Buffer | undefined, defaultSequence: bigint = 0n): Id {
  const id = parseId(String(word), defaultSequence);
  if (id === undefined) throw refusal(INVALID_ID);
  return id;
}

/** The lower end of a span or, with `isEnd`, the upper one: `-`, `+`, an id, or `(` and an id that is excluded. */
export function boundIn(word: Buffer | undefined, isEnd: boolean): Id {
  const text = String(word);
  if (text === "-") return FIRST_ID;
  if (text === "+") return LAST_ID;
  const isOpen = text.length > 1 && text.startsWith("(");
  const id = parseId(isOpen ? text.slice(1) : text, isEnd ? LAST_ID & (2n ** 64n - 1n) : 0n);
  if (id === undefined) throw refusal(INVALID_ID);
  if (!isOpen) return id;
  if (id === (isEnd ? FIRST_ID : LAST_ID)) throw refusal(`invalid ${isEnd ? "end" : "start"} ID for the interval`);
  return isEnd ? id - 1n : id + 1n;
}

/** With `~`, trimming stops after this many entries unless LIMIT says otherwise. */
const DEFAULT_APPROXIMATE_LIMIT = 10_000;
const MAXLEN_AND_MINID = "syntax error, MAXLEN and MINID options at the same time are not compatible";

/** An entry that is removed stays pending (KEEPREF), or does not (DELREF). ACKED keeps it until all groups are done. */
export type ReferencePolicy = "KEEPREF" | "DELREF" | "ACKED";

export const isReferencePolicy = (option: string): option is ReferencePolicy =>
  option === "KEEPREF" || option === "DELREF" || option === "ACKED";

const isIdempotence = (option: string): boolean => option === "IDMP" || option === "IDMPAUTO";

/** Whether the arguments of XADD or XTRIM, with the key, have an option that Redis 7 lacks. */
export function hasV2Option(args: Args): boolean {
  for (let at = 1; ; at++) {
    const option = keyword(args[at]);
    if (option === "MAXLEN" || option === "MINID") at += ["~", "="].includes(keyword(args[at + 1])) ? 2 : 1;
    else if (option === "LIMIT") at++;
    else if (option !== "NOMKSTREAM") return isReferencePolicy(option) || isIdempotence(option);
  }
}

interface TrimmingWords {
  readonly policy: ReferencePolicy | undefined;
  /** Undefined if nothing is to be trimmed. */
  readonly trimming: TrimOptions | undefined;
  readonly createsStream: boolean;
  readonly wanted: WantedId;
  /** The arguments after the id. */
  readonly rest: Args;
}

/** The id that XADD names: `*`, `ms-*` or an explicit one. */
export interface WantedId {
  /** Undefined for `*`. */
  readonly id: Id | undefined;
  /** Whether only the milliseconds are given. */
  readonly isPartial: boolean;
}

const ANY_ID: WantedId = { id: undefined, isPartial: false };

function parseAddId(word: Buffer): WantedId {
  const text = wordOf(word);
  if (text === "*") return ANY_ID;
  const isPartial = text.endsWith("-*");
  return { id: idIn(isPartial ? Buffer.from(text.replace(/\*$/, "0")) : word), isPartial };
}

/** Parses `MAXLEN|MINID [=|~] threshold`, `LIMIT count` and XADD's `NOMKSTREAM`, in any order, up to XADD's id. */
export function trimmingIn(words: Args, isAdd: boolean, isV2 = false): TrimmingWords {
  let policy: ReferencePolicy | undefined;
  let threshold: Pick<TrimOptions, "length" | "minId"> | undefined;
  let isApproximate = false;
  let createsStream = true;
  let limit: number | undefined;
  let wanted = ANY_ID;
  let at = 0;
  for (; at < words.length; at++) {
    const option = keyword(words[at]);
    const hasValue = at + 1 < words.length;
    if ((option === "MAXLEN" || option === "MINID") && hasValue) {
      if (threshold) throw refusal(MAXLEN_AND_MINID);
      const sign = at + 2 < words.length ? wordOf(words[at + 1] as Buffer) : "";
      isApproximate = sign === "~";
      if (isApproximate || sign === "=") at++;
      threshold = option === "MAXLEN" ? { length: lengthIn(words[++at]) } : { minId: idIn(words[++at]) };
    } else if (option === "LIMIT" && hasValue) {
      limit = integer(words[++at]);
      if (limit < 0) throw refusal("The LIMIT argument must be >= 0.");
    } else if (isAdd && option === "NOMKSTREAM") createsStream = false;
    else if (isV2 && !policy && isReferencePolicy(option)) policy = option;
    else if (isV2 && isAdd && isIdempotence(option))
      throw refusal(`XADD ${option} is not supported, and nothing was added. To add an entry only once, give it an id`);
    else if (isAdd) {
      wanted = parseAddId(words[at++] as Buffer);
      break;
    } else throw refusal("syntax error");
  }
  const trimming = trimmingOf(threshold, isApproximate, limit, isAdd);
  return { trimming, policy, createsStream, wanted, rest: words.slice(at) };
}

function lengthIn(word: Buffer | undefined): number {
  const length = integer(word);
  if (length < 0) throw refusal("The MAXLEN argument must be >= 0.");
  return length;
}

function trimmingOf(
  threshold: Pick<TrimOptions, "length" | "minId"> | undefined,
  isApproximate: boolean,
  limit: number | undefined,
  isAdd: boolean,
): TrimOptions | undefined {
  if (limit && !threshold) throw refusal("syntax error, LIMIT cannot be used without specifying a trimming strategy");
  if (!isAdd && !threshold) throw refusal("syntax error, XTRIM must be called with a trimming strategy");
  if (limit !== undefined && !isApproximate)
    throw refusal("syntax error, LIMIT cannot be used without the special ~ option");
  if (!threshold) return undefined;
  const { length, minId } = threshold;
  return {
    length,
    minId,
    isApproximate,
    limit: isApproximate ? (limit ?? DEFAULT_APPROXIMATE_LIMIT) || undefined : undefined,
  };
}

export const noGroup = (key: Buffer | undefined, group: Buffer | undefined, where = ""): ReturnType<typeof refusal> =>
  refusal(new ReplyError(`NOGROUP No such key '${quoted(key)}' or consumer group '${quoted(group)}'${where}`));

export const noGroupOf = (key: Buffer | undefined, group: Buffer | undefined): ReturnType<typeof refusal> =>
  refusal(new ReplyError(`NOGROUP No such consumer group '${quoted(group)}' for key name '${quoted(key)}'`));

/** The suffix of XREADGROUP's NOGROUP error. */
export const IN_XREADGROUP = " in XREADGROUP with GROUP option";

/** The error for arguments that a subcommand does not have. */
export const wrongSubcommand = (word: Buffer | undefined, command: string): ReturnType<typeof refusal> =>
  refusal(`unknown subcommand or wrong number of arguments for '${quoted(word)}'. Try ${command} HELP.`);
