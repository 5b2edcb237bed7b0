/** Random commands that a server rewrites for its replicas: those that depend on its clock, on chance, or on blocking. */
import type { Random } from "@coracle/sim";
import type { Words } from "./random-commands.ts";

/** No time to live below is between this and a day. */
export const SHORT_LIFE_MS = 8;

/** `a|b` is a choice, `?` an optional word, and `,` joins words. A server refuses what it does not know. */
const THEMES = [
  `set K 1 px T nx|xx|get?; set K 2 keepttl; psetex K T 3; setex K 99999 4; getex K px,T|persist|pxat,1; getdel K; getset K 5
   incr K; incrbyfloat K 0.1; append K 1; pexpire K T nx|xx|gt|lt?; persist K; setnx K 6; msetnx K 7 K 8; renamenx K K
   setrange K 3 x; setbit K 40000 1; bitop or|xor|diff|one K K K; msetex 2 K 1 K 2 nx|xx? px,T|keepttl
   set K 9 ifeq|ifne N px,T?; delifeq K N; delex K ifeq|ifne N; increx K byint,N|byfloat,0.5? px,T?`,
  `hset K F 1 F 2; hset K F 3; hpexpire K T nx|xx|gt|lt? fields 2 F F; hexpire K 99999|0 fields 1 F; hpersist K fields 1 F
   hincrby K F 1; hincrbyfloat K F 0.5; hsetnx K F 4; hdel K F; hget K F; hgetall K; hrandfield K
   hsetex K fnx|fxx|nx|xx? px,T|keepttl|pxat,1? fields 2 F 5 F 6; hgetex K px,T|persist|pxat,1 fields 2 F F
   hgetdel K fields 2 F F`,
  `sadd K F F N N; spop K N?; smove K K F; sunionstore|sinterstore|sdiffstore K K K; sort K alpha store K`,
  `rpush K N N N; blpop|brpop K K 0.001; blmove K K left right 0.001; brpoplpush K K 0.001; blmpop 0.001 2 K K left count N
   lmpop 1 K right; sort K desc? limit,0,2? store K`,
  `zadd K N F N N; bzpopmin|bzpopmax K K 0.001; bzmpop 0.001 2 K K min count N; zmpop 1 K max; zincrby K 0.1 F
   zunionstore|zinterstore K 2 K K weights 0.1 3; geoadd K 13.3 38.1 F`,
  `xadd K * F N; xadd K * limit 1; xadd K nomkstream? maxlen ~ N limit,N? * F N; xadd K N-* F N; xdel K N-0
   xtrim K maxlen,~,N|minid,~,9999999999999 limit,N?; xgroup create K g 0|$ mkstream; xgroup create K g 0 mkstream
   xreadgroup group g F count N noack? streams K >; xreadgroup group g F streams K >|0; xack K g N-0
   xgroup createconsumer K g c & xautoclaim K g c 0|2 0 count N justid?; xgroup setid K g 0|$; xgroup delconsumer K g F
   xdelex K keepref|delref|acked ids 1 N-0; xackdel K g keepref|delref|acked ids 1 N-0; xnack K g silent|fail ids 1 N-0
   xadd K delref|acked maxlen ~? N N-* F N; xtrim K maxlen ~? N delref|acked; xreadgroup group g F claim 0 streams K >`,
  `pfadd K F N; pfcount K K?; pfmerge K K; pfdebug todense K`,
];

const FOR_ANY_TYPE = `pexpire K T; pexpire K T; persist K; rename K K; copy K K replace? db,1?; move K 0|1; select 0|0|1
  swapdb 0 1; unlink K; debug sleep 0.002; debug sleep 0.002; publish|spublish news F; function load replace? L
  function flush|delete,f|delete,g`;

const linesOf = (text: string): readonly string[] => text.split(/[;\n]\s*/);

const libraryOf = (name: string, result: string): string =>
  `#!lua name=${name}\nredis.register_function('${name}', function() return ${result} end)`;

function wordsOf(random: Random, line: string): Words {
  const choices: Readonly<Record<string, readonly string[]>> = {
    K: ["x", "x", "y", "z"],
    F: ["f", "g", "h"],
    N: ["1", "2", "3", "5"],
    T: ["1", "3", String(SHORT_LIFE_MS), "99999999"],
    L: [libraryOf("f", "1"), libraryOf("f", "2"), libraryOf("g", "3")],
  };
  return line
    .split(" ")
    .filter((word) => !word.endsWith("?") || random.chance(0.5))
    .flatMap((word) => random.pick(word.replace("?", "").split("|")).split(","))
    .map((word) => word.replace(/[A-Z]/, (kind) => random.pick(choices[kind] ?? [])));
}

export function propagatingCommands(random: Random, length: number): Words[] {
  const theme = linesOf(random.pick(THEMES));
  return Array.from({ length }, (): Words[] => {
    const line = random.pick(random.chance(0.75) ? theme : linesOf(FOR_ANY_TYPE));
    const commands = line.split(" & ").map((part) => wordsOf(random, part));
    if (random.chance(0.1)) return commands.map((words) => ["eval", "return redis.call(unpack(ARGV))", "0", ...words]);
    // In a transaction, nothing blocks.
    return line.includes("0.001") || random.chance(0.1) ? [["multi"], ...commands, ["exec"]] : commands;
  }).flat();
}
