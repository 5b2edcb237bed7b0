/**
 * Random calls of the commands and options that came after Redis 7.4. In a template, `<name>` stands for one of that
 * rule's alternatives, and `_` for an empty word. The alternatives after `||` are rare, and mostly wrong.
 */
import type { Random } from "@coracle/sim";
import type { Words } from "./conversation.ts";

const RULES: Readonly<Record<string, string>> = {
  key: "a | a | b || none | list",
  value: `1 | x | x | 5 || _ | IFEQ | ${"y".repeat(300)}`,
  time: "EXAT 4000000000 | pxat 4000000009123 || EX x | PX -1 | EX 9223372036854775807 | EXAT",
  // Those of x and of 1.
  digest: "eaf06c6480b2cd11 | EAF06C6480B2CD11 | 65cd25028f98f158 || zzzzzzzzzzzzzzzz",
  comparison: "IFEQ <value> | ifne <value> | IFDEQ <digest> | IFDNE <digest> || IFEQ | FOO 1",
  setOption: " | | GET | KEEPTTL | <time> || NX | XX | IFEQ x | EX 0",
  pairs: "1 <key> <value> | 2 <key> <value> <key> <value> || 0 a 1 | x a 1 | 9 a 1 | -1 a 1 | 4294967296 a 1",
  msetOption: " | | NX | xx | KEEPTTL | <time> || GET | PERSIST | EX 0",
  integer: "1 | 5 | -3 | 0 | 12 || 9223372036854775807 | -9223372036854775808 | x | 1.5 | _",
  float: "0.1 | -2.5 | 3 | 1e2 || inf | -inf | x | 1e4932 | -1e4932 | nan",
  bounds: " | LBOUND <integer> | ubound <integer> | LBOUND -4 UBOUND <integer> || LBOUND | UBOUND 1 UBOUND 2",
  floatBounds: " | LBOUND <float> | UBOUND <float> | LBOUND -1.1 UBOUND <float>",
  increxOption: " | | SATURATE | <time> | <time> ENX | PERSIST || ENX | PXAT 1 | EX 0 | BYINT 2 | FOO",
  operator: "DIFF | diff1 | ANDOR | ONE",
  sources: "<key> <key> | <key> c <key> | a b c c || a",
  field: "f | g | h || FIELDS | _",
  fields:
    "FIELDS 1 <field> | fields 2 <field> <field> || FIELDS 0 f | FIELDS 9 f | FIELDS x f | FOO 1 f | FIELDS 1 | FIELDS 1 f g",
  values: "FIELDS 1 <field> <value> | FIELDS 2 f <value> g 2 || FIELDS 0 f 1 | FIELDS 9 f 1 | FIELDS 1 f | FIELDS",
  getOption: " | | | <time> | PERSIST || PXAT 1 | EX 0 | KEEPTTL | FNX | FIELDS 1 f",
  hsetOption: " | | | <time> | KEEPTTL | FNX | fxx || FXX PXAT 1 | PERSIST",
  condition: "NX | XX | GT | lt",
  at: "4000000000 | 4000000005 | 4000000020",
  id: "1 | 2 | 3 | 4 | 5-0 | 6 || 99 | x | 0",
  ids: "IDS 1 <id> | ids 2 <id> <id> || IDS 0 1 | IDS 9 1 | IDS x 1 | IDS 1 1 2 | IDS | FOO 1 1",
  group: "g | g | h || none",
  consumer: "c | d",
  policy: " | KEEPREF | DELREF | ACKED | acked || ACKED DELREF",
  trim: "MAXLEN 4 | MAXLEN = 6 | MINID <id> || MAXLEN 0 | MAXLEN x | MAXLEN 1 LIMIT 1",
  mode: "SILENT | fail || FOO",
  nackOption: " | | FORCE | RETRYCOUNT 7 || RETRYCOUNT -1 | RETRYCOUNT x | RETRYCOUNT | FOO",
  idle: "0 | 900000 || -1 | x",
  noAck: " | | NOACK",
  combined: "2 <key> <key> | 3 a b set | 2 a set WEIGHTS 2 0.5 || 2 a b WEIGHTS inf -inf",
  aggregate: "AGGREGATE COUNT | aggregate count || AGGREGATE COUNT AGGREGATE MAX | COUNT",
  longitude: "10 | 11.3 | 12.1 | 13.7 | 15 || 200 | x",
  latitude: "40 | 41.2 | 42.9 | 44",
  vertex: "<longitude> <latitude>",
  polygon: "3 9 39 <vertex> 16 45 | 5 9 39 16 39 <vertex> <vertex> 9 45 || 2 1 1 2 2 | x 1 1 2 2 | 90 1 1 2 2",
  geoOption: " | WITHDIST | WITHHASH | COUNT 2 || BYRADIUS 1 km | FROMLONLAT 1 1",
  keyCondition: " | NX | xx",
  fieldCondition: " | FNX | fxx",
  validTime: " | EXAT 4000000000 | PXAT 4000000009123",
  validOption: "<keyCondition> <validTime> | KEEPTTL <keyCondition>",
};

export interface Theme {
  readonly setup?: string;
  readonly calls: string;
  /** Reads of all that the calls may change. */
  readonly state: string;
}

const forKeys = (reads: string): string =>
  ["a", "b", "none", "list"].map((key) => reads.replaceAll("#", key)).join("|");
const STRING_STATE = forKeys("get # | pexpiretime #");
const HASH_STATE = forKeys("hlen # | hmget # f g h FIELDS _ | hpexpiretime # FIELDS 5 f g h FIELDS _");
const SORTED_STATE = forKeys("zrange # 0 -1 WITHSCORES");

export const REDIS_THEMES: Readonly<Record<string, Theme>> = {
  strings: {
    calls: `set <key> <value> | set <key> <value> <setOption> <comparison> <setOption> | set <key> <value> <comparison>
      | delex <key> <comparison> | digest <key> | msetex <pairs> <msetOption> <msetOption> | pexpiretime <key>
      || delex <key> | delex <key> IFDEQ 12 | set <key> 1 IFDNE 12`,
    state: STRING_STATE,
  },
  counters: {
    calls: `increx <key> <bounds> <increxOption> | increx <key> BYINT <integer> <increxOption> <bounds> <increxOption>
      | increx b <floatBounds> BYFLOAT <float> <increxOption> | pexpiretime <key>
      || set <key> <integer> | set b <float> | del <key>`,
    state: STRING_STATE,
  },
  bitmaps: {
    setup: "set c a-longer-value",
    calls: "set <key> <value> | bitop <operator> <key> <sources> | get <key> || setrange <key> 17000 <value>",
    state: STRING_STATE,
  },
  hashes: {
    calls: `hsetex <key> <hsetOption> <hsetOption> <values> | hsetex <key> <values> <hsetOption> | hgetdel <key> <fields>
      | hgetex <key> <getOption> <fields> <getOption> | hexpireat <key> <at> FIELDS 2 f g <condition>
      | hpexpiretime <key> FIELDS 3 f g h | hincrbyfloat <key> f 0.5`,
    state: HASH_STATE,
  },
  streams: {
    setup: `${[1, 2, 3, 4, 5, 6].map((id) => `xadd a ${id} f v`).join("|")} | xgroup create a g 0 | xgroup create a h 2
      | xadd b 1 f v | xadd b 2 f v | xreadgroup GROUP g c COUNT 4 STREAMS a >`,
    calls: `xadd <key> <policy> <trim> 7-* f v | xtrim <key> <trim> <policy> | xdelex <key> <policy> <ids>
      | xackdel <key> <group> <policy> <ids> | xnack a <group> <mode> <ids> <nackOption> | xack a <group> <id>
      | xreadgroup GROUP <group> <consumer> COUNT 2 STREAMS a > | xpending a <group> | xpending a <group> - + 99
      | xreadgroup GROUP <group> <consumer> CLAIM <idle> <noAck> STREAMS a > | xadd a 7-* f v
      || xdelex a <ids> <policy> | xread CLAIM 0 STREAMS a 0 | xnack <key> g FAIL FORCE <nackOption> <ids>`,
    state: forKeys("xrange # - + | xpending # g | xpending # g - + 99 | xpending # h - + 99"),
  },
  "sorted sets": {
    setup: "sadd set f g",
    calls: `zadd <key> 3 <field> 0 <field> | zunion <combined> <aggregate> WITHSCORES | zinter <combined> <aggregate> WITHSCORES
      | zunionstore <key> <combined> <aggregate> | zinterstore <key> <combined> <aggregate>`,
    state: SORTED_STATE,
  },
};

/** Where both servers have a command, kvstore has Redis' error texts. So most of those calls are valid here. */
export const VALKEY_THEMES: Readonly<Record<string, Theme>> = {
  strings: {
    calls: `set <key> <value> | set <key> <value> IFEQ <value> <validTime> | set <key> <value> GET IFEQ <value> KEEPTTL
      | delifeq <key> <value> | msetex 2 <key> <value> <key> 1 <validOption> || delifeq a | set a 1 NX IFEQ 1`,
    state: STRING_STATE,
  },
  hashes: {
    calls: `hsetex <key> <fieldCondition> <validOption> FIELDS 2 <field> <value> g 1 | hgetdel <key> FIELDS 2 g <field>
      | hgetex <key> <validTime> FIELDS 2 f g | hgetex <key> PERSIST FIELDS 1 <field> | hincrbyfloat <key> g 0.5
      | hexpireat <key> <at> XX LT FIELDS 2 f g | hexpireat <key> <at> GT XX FIELDS 1 g | hincrby <key> f 1`,
    state: HASH_STATE,
  },
  "sorted sets": {
    setup: "geoadd a 10.5 40.7 f 11.8 43.1 g 13.2 41.4 h 14.6 43.9 i 12.4 42.2 j 30 30 k | sadd set f",
    calls: `geosearch <key> BYPOLYGON <polygon> ASC <geoOption> | geosearchstore b <key> BYPOLYGON <polygon>
      | zscan <key> 0 NOSCORES || sscan set 0 NOSCORES | scan 0 noscores`,
    state: SORTED_STATE,
  },
};

const wordsIn = (text: string): Words => (text.match(/\S+/g) ?? []).map((word) => (word === "_" ? "" : word));

export const commandsIn = (text = ""): Words[] => (text ? text.split("|").map(wordsIn) : []);

function choose(random: Random, rule: string): string {
  const [usual = "", rare] = rule.split("||");
  const choice = random.pick((rare !== undefined && random.chance(0.12) ? rare : usual).split("|"));
  return choice.replace(/<(\w+)>/g, (_, name) => choose(random, RULES[name] as string));
}

export const randomCall = (random: Random, { calls }: Theme): Words => wordsIn(choose(random, calls));
