/**
 * Random conversations with a Redis server. They contain every command that kvstore shares with Redis, with arguments
 * as odd as clients send them.
 */
import type { Random } from "@coracle/sim";
import { TYPE_ARGUMENTS, TYPE_GRAMMARS, TYPE_PHRASES } from "./random-types.ts";

export type Words = readonly string[];

const NOW_SECONDS = 4_000_000_000;

/** Arguments by kind. Ordinary ones come first, odd ones last. */
const ARGUMENTS: Readonly<Record<string, readonly string[]>> = {
  key: ["a", "b", "c", "n", "f", "a", "b", "c", "", "key:1", "k\0\xff", "{x}y", "a".repeat(300)],
  database: ["0", "1", "15", "0", "2", "16", "-1", "x", ""],
  value: [
    ...["1", "x", "hello world", "", "10", "-5", "3.5", "\0\r\n\xff\x80", "é", "y".repeat(50)],
    ...["z".repeat(1500), "inf"],
  ],
  int: [
    ...["1", "0", "-1", "5", "100", "9223372036854775807", "-9223372036854775808", "9223372036854775808"],
    ...["01", "+1", " 1", "1 ", "1.0", "", "x", "-0", "1e3", "99999999999999999999999", "0x10", "-"],
    ...["4294967296"],
  ],
  offset: [
    ...["0", "1", "-1", "3", "-3", "10", "-100", "200", "x", "", "9223372036854775807"],
    ...["-9223372036854775808", "01", "1.5"],
  ],
  float: [
    ...[
      "1",
      "0.5",
      "-0.25",
      "0.1",
      "1e3",
      "2.5e-1",
      "0",
      "-0",
      "+1",
      ".5",
      "5.",
      "1e400",
      "1e-400",
      "1e4900",
      "1e5000",
    ],
    ...["1e-5000", "inf", "-inf", "+INF", "infinity", "nan", "x", "", " 1", "1 ", "1x", "1e", "e1", ".", "-", "1,5"],
    ...["1e2.5", "\u00001", "1_0", "-.5", "3.14159265358979323846", "-0.3", "1234.1", "1e17", "0.00000000000000001"],
    ...["99999999999.999999", "-0.00000000000000000001"],
  ],
  glob: [
    ...["*", "a*", "?", "[a-c]", "[^a]", "[c-a]", "k*", "\\*", "a\\", "[", "[a", "[]", "[]a]", "[^]", "[^", "[a-"],
    ...["[\\]]", "**", "*?*", "", "[abc", "key:?", "{x}*", "h[^", "*a", "[-a]", "[a-]", "[a\\-c]", "\\", "?*?", "[[]"],
    ...["*[", "[^a-"],
  ],
  seconds: [
    ...["1000", "50000", "0", "-1", "x", "", "9223372036854775807", "-9223372036854775808", "9223372036854775", "1.5"],
  ],
  millis: ["1000000", "90000000", "0", "-1", "x", "9223372036854775807", "-9223372036854775808", "99999999"],
  at: [`${NOW_SECONDS}`, `${NOW_SECONDS + 9}`, "1", "0", "-1", "x", "9223372036854775807", "01"],
  atms: [`${NOW_SECONDS}123`, `${NOW_SECONDS}999`, "1", "0", "-1", "x"],
  flagOption: ["NX", "XX", "nx", "FOO", "", "NXX"],
  expireOption: ["NX", "XX", "GT", "LT", "nx", "FOO", "", "NXX"],
  attribute: ["LIB-NAME", "lib-ver", "FOO"],
  // Redis checks a name only up to a zero byte.
  clientName: ["a", "key:1", "", "two words", "\xff", "a\n"],
  bit: ["0", "1", "0", "1", "2", "-1", "x", ""],
  bitOffset: ["0", "7", "8", "100", "-1", "x", "4294967296", ""],
  word: ["FOO", "", "*", "get", "TYPE", "string", "MATCH", "COUNT"],
  ...TYPE_ARGUMENTS,
};

/** Options of SET and GETEX, with their values. */
const SET_OPTIONS = [
  ...["NX", "XX", "GET", "KEEPTTL", "nx", "Get", "FOO", "PERSIST", "EX", "EX seconds", "PX millis"],
  ...[
    `EXAT ${NOW_SECONDS}`,
    "EXAT 0",
    "exat x",
    `PXAT ${NOW_SECONDS}123`,
    "PXAT -1",
    "EX seconds PX millis",
    "",
    "EX KEEPTTL",
    "ex seconds",
  ],
];
/** Only valid times: kvstore checks them before it knows whether the key exists. */
const GETEX_OPTIONS = [
  ...["EX 1000", "px 1000000", `EXAT ${NOW_SECONDS}`, "EXAT 1", "PERSIST", "NX", "", "EX 5000 PX 9", "persist EX 7"],
];
const SCAN_OPTIONS = ["MATCH glob", "COUNT int", "TYPE string", "TYPE hash", "MATCH", "FOO", "TYPE word", "match glob"];

/**
 * Each command's arguments: either a kind, or literal text. `?` marks those that may be left out, and `*` those that
 * may be repeated. `set` and `scan` stand for options.
 */
const GRAMMAR: Readonly<Record<string, string>> = {
  get: "key",
  getset: "key value",
  getdel: "key",
  getex: "key getex*",
  set: "key value set*",
  setnx: "key value",
  setex: "key seconds value",
  psetex: "key millis value",
  mget: "key key*",
  mset: "key value pair*",
  msetnx: "key value pair*",
  strlen: "key",
  append: "key value",
  getrange: "key offset offset",
  substr: "key offset offset",
  setrange: "key offset value",
  incr: "key",
  decr: "key",
  incrby: "key int",
  decrby: "key int",
  incrbyfloat: "key float",
  exists: "key key*",
  touch: "key key*",
  del: "key key*",
  unlink: "key key*",
  type: "key",
  dbsize: "",
  keys: "glob",
  scan: "0 scan* COUNT 1000",
  rename: "key key",
  renamenx: "key key",
  copy: "key key REPLACE?",
  persist: "key",
  ttl: "key",
  pttl: "key",
  expiretime: "key",
  pexpiretime: "key",
  // With a relative time, the result of GT and LT would depend on the millisecond.
  expire: "key seconds flagOption?",
  pexpire: "key millis flagOption?",
  expireat: "key at expireOption* ",
  pexpireat: "key atms expireOption*",
  flushdb: "SYNC?",
  flushall: "ASYNC?",
  setbit: "key bitOffset bit",
  getbit: "key bitOffset",
  bitcount: "key range?",
  ping: "value?",
  echo: "value",
  multi: "",
  exec: "",
  discard: "",
  unwatch: "",
  nosuchcommand: "word* glob*",
  "client getname": "",
  "client setname": "clientName",
  "client nosuch": "key?",
  "object encoding": "none",
  "object refcount": "none",
  "object nosuch": "key",
  "config get": "maxmemory-policy nothing",
  "client id": "x",
  "command count": "x",
  "command nosuch": "",
  "memory nosuch": "key",
  hello: "nover",
  "client no-evict": "on",
  "client no-touch": "switch",
  "client setinfo": "attribute clientName",
  "client kill id 999999999 maxage": "int",
  "waitaof 0 -1": "int",
  "client kill": "value",

  "client list": "word",
};
/** Commands that any conversation may have, often enough that its keys get into several databases. */
const DATABASE_GRAMMAR = [
  "select database",
  "move key database",
  "swapdb database database",
  "copy key key DB database REPLACE?",
  "flushdb",
];
const THEMES = [{}, ...Object.values(TYPE_GRAMMARS)];
const NAMES = Object.keys(GRAMMAR);

function expand(random: Random, grammar: string): string[] {
  return grammar
    .split(" ")
    .filter(Boolean)
    .flatMap((token) => {
      const kind = token.replace(/[?*]$/, "");
      if (token.endsWith("?")) return random.chance(0.6) ? argument(random, kind) : [];
      if (token.endsWith("*") && token.length > 1)
        return Array.from({ length: random.int(4) }, () => argument(random, kind)).flat();
      return argument(random, kind);
    });
}

function argument(random: Random, kind: string): string[] {
  if (kind === "set") return expand(random, random.pick(SET_OPTIONS));
  if (kind === "getex") return expand(random, random.pick(GETEX_OPTIONS));
  if (kind === "scan") return expand(random, random.pick(SCAN_OPTIONS));
  if (kind === "pair") return expand(random, "key value");
  if (kind === "range")
    return expand(
      random,
      random.pick(["offset offset", "offset offset BYTE", "offset offset BIT", "offset", "offset offset FOO"]),
    );
  const phrases = TYPE_PHRASES[kind];
  if (phrases) return expand(random, random.pick(phrases));
  const choices = ARGUMENTS[kind];
  if (!choices) return [kind];
  // Half of the time, choose one of the first, ordinary values.
  return [random.chance(0.5) ? random.pick(choices.slice(0, 4)) : random.pick(choices)];
}

/** Most commands are about one type, so that they find values of it. */
function command(random: Random, theme: Readonly<Record<string, string>>): Words {
  const names = Object.keys(theme);
  // The first command of a type adds values to its keys.
  const own = random.chance(0.3) ? names.slice(0, 1) : names;
  const name = random.pick(names.length > 0 && random.chance(0.9) ? own : NAMES);
  const words = [...name.split(" "), ...expand(random, theme[name] ?? GRAMMAR[name] ?? "")];
  if (random.chance(0.03) && words.length > 1 && name !== "spop") words.pop();
  if (random.chance(0.03) && name !== "getex") words.push(...argument(random, "word"));
  if (random.chance(0.1)) words[0] = words[0]?.toUpperCase() ?? "";
  return words;
}

/** Watches a key, and changes it in between or not. Some changes are undone. */
function watching(random: Random): Words[] {
  const key = random.pick(["a", "b", "c"]);
  const undone = [
    ["rename", key, "own:aside"],
    ["rename", "own:aside", key],
  ];
  const change = random.pick([[], [], [["append", key, "more"]], undone]);
  return [["discard"], ["watch", key, "n"], ...change, ["multi"], ["get", key], ["set", key, "new"], ["exec"]];
}

/** Redis creates the consumer even if it claims nothing, and kvstore does not. So it exists before. */
function withConsumer(words: Words): Words[] {
  const [name = "", key = "", group = "", consumer = ""] = words;
  return /^x(auto)?claim$/i.test(name) ? [["xgroup", "createconsumer", key, group, consumer], words] : [words];
}

/** Returns `length` commands, or a few more. */
export function conversation(random: Random, length: number): Words[] {
  const words: Words[] = [];
  const wanted = process.env.REDIS_FUZZ_TYPE;
  const theme = (wanted && TYPE_GRAMMARS[wanted]) || random.pick(THEMES);
  const databaseShare = random.pick([0, 0.15]);
  while (words.length < length)
    if (random.chance(databaseShare)) words.push(expand(random, random.pick(DATABASE_GRAMMAR)));
    else words.push(...(random.chance(0.04) ? watching(random) : withConsumer(command(random, theme))));
  return words;
}
