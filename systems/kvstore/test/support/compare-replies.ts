/** Compares the answers of two servers to the same conversation, and ignores only what may differ. */
import { type Frame, flat } from "./frames.ts";
import type { Words } from "./random-commands.ts";

const TIMES = new Set(["ttl", "pttl", "expiretime", "pexpiretime"]);
/** The answers to these commands are specific to each server, but their errors are not. */
const OWN_WORDS = new Set(["client", "command", "config", "slowlog", "latency"]);
/** The servers get a command at nearly the same time. Times that differ by less than this count as equal. */
const TIME_TOLERANCE_MS = 20_000;

/** Answers whose order is up to Redis, with the number of items that belong together. */
const UNORDERED: Readonly<Record<string, number>> = {
  ...{ smembers: 1, sinter: 1, sunion: 1, sdiff: 1, spop: 1, sscan: 1 },
  ...{ hgetall: 2, hkeys: 1, hvals: 1, hscan: 2, zscan: 2 },
  ...{ geosearch: 1, georadius: 1, georadius_ro: 1, georadiusbymember: 1 },
};
/** The answers to these commands are random, so only their form is compared. */
const RANDOM = new Set(["srandmember", "hrandfield", "zrandmember", "randomkey"]);
/** With a word of this length, Redis stores a small hash like a large one. */
const LONG_WORD = 64;

/** Returns the commands that were answered differently, with both answers. */
export function differences(commands: readonly Words[], ours: readonly Frame[], theirs: readonly Frame[]): string[] {
  const found: string[] = [];
  let queued: Words[] | undefined;
  const isLarge = commands.some((words) => words.slice(2).some((word) => word.length > LONG_WORD));
  for (const [index, words] of commands.entries()) {
    const [our, their] = [ours[index], theirs[index]];
    const name = words[0]?.toLowerCase();
    const pairs: [Words, Frame | undefined, Frame | undefined][] =
      name === "exec" && queued && our?.items.length === queued.length && their?.items.length === queued.length
        ? queued.map((inner, i) => [inner, our.items[i], their.items[i]])
        : [[words, our, their]];
    // kvstore accepts this, so the streams differ from here on.
    if (their && flat(their).includes("smaller than current max_deleted_entry_id")) break;
    for (const [inner, a, b] of pairs)
      if (comparable(inner, a, b, isLarge) !== comparable(inner, b, a, isLarge))
        found.push(`${JSON.stringify(inner)}\n  kvstore ${shown(a)}\n  redis   ${shown(b)}`);
    if (their?.text === "+QUEUED") queued?.push(words);
    else if (name === "multi" && their?.text === "+OK") queued = [];
    else if (name === "exec" || name === "discard") queued = undefined;
  }
  return found;
}

const shown = (frame: Frame | undefined): string => JSON.stringify(frame && flat(frame))?.slice(0, 300) ?? "nothing";

/** Returns the frame as text, without what may differ from `other`. */
function comparable(words: Words, frame: Frame | undefined, other: Frame | undefined, isLarge: boolean): string {
  if (!frame) return "nothing";
  const name = words[0]?.toLowerCase() ?? "";
  if (TIMES.has(name) && areTimesAlike(name, frame.text, other?.text)) return "the time";
  if (name === "httl" || name === "hpttl") return flat(frame).replace(/:\d{9,}/g, "the time");
  if (OWN_WORDS.has(name) && frame.text[0] !== "-") return frame.text[0] as string;
  if (words[1]?.toLowerCase() === "genpass" && frame.text[0] !== "-") return "a password";
  if (words[1]?.toLowerCase() === "cat" && frame.text[0] !== "-") return "commands of a category";
  if (name === "keys") return sorted(frame);
  if (name === "scan" && frame.items.length === 2) return frame.items.map(sorted).join();
  // In SORT, Redis may report an error that an earlier command caused.
  if (name.startsWith("sort") && [frame, other].some((one) => one?.text.startsWith("-ERR One or more")))
    return "sorted";
  // Redis repeats the command's name as it was typed.
  if (frame.text.startsWith("-ERR exactly one of")) return frame.text.toLowerCase();
  // With ANY, a search may return any of its matches.
  if (name.startsWith("geo") && words.includes("ANY") && frame.text[0] === "*") return frame.text;
  if (RANDOM.has(name) && frame.text[0] !== "-") return /^\$\d/.test(frame.text) ? "one" : frame.text;
  if (name.startsWith("sort") && isUnsorted(words) && frame.text[0] !== "-") return frame.text;
  if (name in UNORDERED && (isLarge || name[0] === "s" || (name[0] === "g" && !isSorted(words))))
    return unordered(frame, words.some((word) => /^novalues$/i.test(word)) ? 1 : (UNORDERED[name] as number));
  if (name === "xpending") return flat(frame).replace(/, :\d+(?=, :\d+\])/g, ", idle");
  // Ignore how Redis stores a stream in memory, and when it last saw consumers and entries.
  if (name === "xinfo") return flat(frame).replace(/(radix-tree-\w+|idle|inactive), :\d+|:1\d{12}\b/g, "$1");
  if (name === "hello") return flat(frame).replace(/ id, :\d+| 7\.4\.\d+/g, "");
  return flat(frame);
}

/** Leaves out the empty key, which Redis matches with `*` but not with `**`. */
const sorted = ({ text, items }: Frame): string =>
  [
    text[0],
    ...items
      .map(flat)
      .filter((item) => item !== "$0 ")
      .sort(),
  ].join();

const isSorted = (words: Words): boolean => words.some((word) => /^(asc|desc|count)$/i.test(word));

/** If SORT's BY has no placeholder for a member, a set stays in Redis' own order. */
const isUnsorted = (words: Words): boolean =>
  words.some((word, i) => i > 1 && word.toLowerCase() === "by" && !words[i + 1]?.includes("*"));

/** Sorts the items. An answer may also consist of a cursor and a list. */
function unordered({ text, items }: Frame, together: number): string {
  const list = items[1]?.items.length && items.length === 2 ? items[1].items : items;
  const groups: string[] = [];
  for (let i = 0; i < list.length; i += together)
    groups.push(
      list
        .slice(i, i + together)
        .map(flat)
        .join(" "),
    );
  return [text, ...groups.sort()].join();
}

function areTimesAlike(name: string, ours: string, theirs = ""): boolean {
  const [a, b] = [Number(ours.slice(1)), Number(theirs.slice(1))];
  const unit = name.startsWith("p") ? 1 : 1000;
  return a > 0 && b > 0 && Math.abs(a - b) * unit <= TIME_TOLERANCE_MS;
}
