/** Requests as one would type them: at redis-cli's prompt, or with etcdctl or curl in a shell. Pure. */
import { quoted } from "@coracle/base/quote";
import type { Fields } from "./protobuf.ts";

const ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t", '"': '\\"', "\\": "\\\\" };

const escaped = (character: string): string =>
  ESCAPES[character] ?? Buffer.from(character).toString("hex").replaceAll(/../g, "\\x$&");

/** redis-cli and `etcdctl txn` read the same escapes. */
const inQuotes = (word: string): string => `"${word.replaceAll(/["\\]|[^ -~]/gu, escaped)}"`;
const wordText = (word: string): string => (/^[!#-&(-[\]-~]+$/.test(word) ? word : inQuotes(word));

export const redisText = (words: readonly string[]): string => words.map(wordText).join(" ");

type Field = Fields[number] | undefined;
/** What a field adds to the command. Protocol Buffers take 0 for an absent field, so that is not asked. */
type Words = (value: Field) => string | readonly string[];

const hex: Words = (lease) => BigInt(lease as bigint).toString(16);
const flag = (name: string) => (value: Field) => `--${name}=${value}`;
const SORT_TARGETS = ["KEY", "VERSION", "CREATE", "MODIFY", "VALUE"];
/** The end of a range, where a zero byte stands for no end. */
const rangeEnd: Words = (end) => (end === "\0" ? "--from-key" : String(end));

/** By the methods and field numbers of `rpc.proto`. */
const COMMANDS: Readonly<Record<string, { readonly name: string; readonly [field: number]: Words }>> = {
  "KV/Range": {
    name: "get",
    1: String,
    2: rangeEnd,
    3: flag("limit"),
    4: flag("rev"),
    5: (order) => `--order=${order === 1 ? "ASCEND" : "DESCEND"}`,
    6: (target) => `--sort-by=${SORT_TARGETS[Number(target)]}`,
    7: () => "--consistency=s",
    8: () => "--keys-only",
    9: () => ["--count-only", "--write-out=fields"],
    10: flag("min-mod-rev"),
    11: flag("max-mod-rev"),
    12: flag("min-create-rev"),
    13: flag("max-create-rev"),
  },
  "KV/Put": {
    name: "put",
    1: String,
    2: String,
    3: (lease) => `--lease=${hex(lease)}`,
    4: () => "--prev-kv",
    5: () => "--ignore-value",
    6: () => "--ignore-lease",
  },
  "KV/DeleteRange": { name: "del", 1: String, 2: rangeEnd, 3: () => "--prev-kv" },
  "KV/Compact": { name: "compaction", 1: String, 2: () => "--physical" },
  "Watch/Watch": {
    name: "watch",
    1: String,
    2: String,
    3: flag("rev"),
    4: () => "--progress-notify",
    6: () => "--prev-kv",
  },
  "Lease/LeaseGrant": { name: "lease grant", 1: String },
  "Lease/LeaseRevoke": { name: "lease revoke", 1: hex },
  "Lease/LeaseKeepAlive": { name: "lease keep-alive --once", 1: hex },
  "Lease/LeaseTimeToLive": { name: "lease timetolive", 1: hex, 2: () => "--keys" },
  "v3lockpb.Lock/Lock": { name: "lock", 1: String },
};

const jsonOf = (value: unknown): string =>
  JSON.stringify(value, (_, each: unknown) => (typeof each === "bigint" ? String(each) : each));

/** `rest` collects what etcdctl has no words for. */
function wordsOf(method: string, request: Fields, rest: string[]): string[] {
  const command = COMMANDS[method];
  const given = Object.entries(request).filter(([, value]) => value);
  // Without a value, `put` would wait for one on its standard input.
  if (method === "KV/Put" && !request[2] && !request[5]) given.splice(1, 0, ["2", ""]);
  const words = given.flatMap(([field, value]) => {
    const toWords = command?.[Number(field)];
    if (!toWords) rest.push(`field ${field} of ${method} is ${jsonOf(value)}`);
    return toWords?.(value) ?? [];
  });
  return [...(command?.name.split(" ") ?? []), ...words];
}

const listOf = (field: Field): readonly Fields[] => [field ?? []].flat() as Fields[];
const RELATIONS = ["=", ">", "<", "!="];
/** A Compare has their operands in the fields 4 to 8. */
const TARGETS = ["version", "create", "mod", "value", "lease"];
const REQUESTS = ["KV/Range", "KV/Put", "KV/DeleteRange", "KV/Txn"];

/** The comparisons, the requests on success, and those on failure, each ended by an empty line. */
function txnLines(txn: Fields, rest: string[]): string[] {
  const comparisons = listOf(txn[1]).map((compare) => {
    const target = Number(compare[2] ?? 0);
    if (compare[64]) rest.push(`the comparison of ${compare[3]} reaches up to ${compare[64]}`);
    const operand = compare[4 + target] ?? (TARGETS[target] === "value" ? "" : 0);
    return `${TARGETS[target]}(${inQuotes(String(compare[3]))}) ${RELATIONS[Number(compare[1] ?? 0)]} ${inQuotes(String(operand))}`;
  });
  const branch = (field: Field): string[] =>
    listOf(field)
      .flatMap((request) => Object.entries(request))
      .map(([kind, request]) => redisText(wordsOf(REQUESTS[Number(kind) - 1] ?? kind, request as Fields, rest)))
      .filter(Boolean);
  return [...comparisons, "", ...branch(txn[2]), "", ...branch(txn[3]), ""];
}

const shellWord = (word: string): string => (/^[ -~]*$/.test(word) ? quoted(word) : `$'${dollarText(word)}'`);
const dollarText = (word: string): string => word.replaceAll(/['\\]|[^ -~]/gu, escaped);

/** What etcdctl can't send follows as a comment. */
export function etcdctlText(method: string, request: Fields): string {
  if (method !== "KV/Txn" && !COMMANDS[method]) return `# ${method} ${jsonOf(request)}`;
  const rest: string[] = [];
  // A WatchRequest has the request to create a watch in its first field.
  const fields = method === "Watch/Watch" ? (listOf(request[1])[0] ?? {}) : request;
  const line =
    method === "KV/Txn"
      ? `printf '%s\\n' ${txnLines(fields, rest).map(shellWord).join(" ")} | etcdctl txn`
      : `etcdctl ${wordsOf(method, fields, rest).map(shellWord).join(" ")}`;
  return rest.length === 0 ? line : `${line} # ${rest.join("; ")}`;
}

/** `$URL` stands for the member. */
export const curlText = (method: string, path: string, body?: string): string =>
  `curl -X ${method} "$URL"${shellWord(path)}${body === undefined ? "" : ` --data-raw ${shellWord(body)}`}`;
