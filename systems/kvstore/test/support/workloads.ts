/** Writes that between them run every operation of the log, and the keys that they need. */

import { findCommand } from "../../src/server/commands/commands.ts";
import { type OperationName, operation } from "../../src/store/apply/operations.ts";
import {
  decodeOperation,
  encodeEntry,
  encodeOperation,
  inDatabase,
  type Operation,
} from "../../src/store/encoding/entry.ts";
import { storedValue } from "../../src/store/encoding/value.ts";
import { type Words, wordsOf } from "./conversation.ts";
import { many } from "./every-type.ts";
import type { SoloServer } from "./solo-server.ts";

type Random = (below: number) => number;

export const SEED = Number(process.env.TEST_SEED ?? 1);
export const NOW = 1_700_000_000_000;
const FAR = "4000000000000";
const lines = (text: string) => text.split(/\s*[;\n]\s*/).map(wordsOf);
/** Long enough that a dozen fill several nodes of a tree. */
const member = (i: number) => `m${i}`.padEnd(400, ".");

/** `@3` stands for a long member. A key's first letter is its type; `2` makes a second key, and `0` a packed one. */
export const COMMAND_WORKLOADS = lines(`set L v; mset K a H b new c; set K v xx get pxat ${FAR}; msetnx new a other b
  del K L H Z; incr K; incrbyfloat K 1.5; append K x; setrange K 9 x; setbit K 99 1; getdel K
  pexpireat L ${FAR}; pexpireat H 1; persist K; rename L H; copy Z H replace; copy L new db 3; move H 2; swapdb 0 1
  flushdb; flushall; bitop or L K K2; bitfield K incrby u8 0 1; pfadd P x y; pfmerge P P2
  append B @1; setrange B 16350 abcd; setbit B 400000 1; bitfield B set u16 130810 7 set u8 0 1; bitop not B B; copy B W replace
  hset H @1 x @99 y; hset H0 @1 x; hmset H a b; hsetnx H a b; hdel H @0 @1; hincrby H n 1; hincrbyfloat H n 0.5
  hexpire H 9000 fields 2 @0 @1; hpexpire H0 9000000 fields 1 a; hexpireat H 1 fields 1 @2
  hpexpireat H ${FAR} fields 1 @3; hpersist H fields 1 @0
  sadd S a b; sadd S0 @1; srem S @1 @2; smove S S0 @1; spop S 2; sinterstore L S S2; sunionstore S0 S0 S; sdiffstore new S S0
  lpush L a; rpush L @1 @2 @3 @4 @5 @6; rpush L0 @1 @2 @3 @4 @5 @6; lpushx L a; rpushx L a; lpop L; rpop L 7
  lmpop 2 new L left count 99; lmove L L2 left right; lmove L L right left; rpoplpush L new; lset L 7 a
  linsert L before @3 @99; lrem L 0 @4; ltrim L 6 7; sort L alpha store Z
  zadd Z 99 @1 0.5 a; zadd Z0 1 @1; zincrby Z 5 @2; zrem Z @1 @7; zremrangebyrank Z 1 7; zremrangebyscore Z 2 3
  zremrangebylex Z - +; zpopmin Z; zpopmax Z 2; zmpop 1 Z min; zunionstore Z0 2 Z0 Z; zinterstore L 2 Z S
  zdiffstore new 2 Z Z0; zrangestore new Z 0 2; geoadd G 13 38 b; georadius G 13 38 500 km store L
  georadiusbymember G @0 500 km store new; geosearchstore new G frommember @0 byradius 500 km
  xadd X maxlen 2 9-0 f v; xadd new 1-0 f v; xdel X 2-0; xtrim X maxlen 1; xsetid X 99-0; xgroup create new g $ mkstream
  set K v ifeq 1 keepttl; delex B ifne x; delifeq K 1; msetex 2 K a H b xx keepttl; increx K persist; bitop one L K B
  hsetex H pxat ${FAR} fields 2 @1 x new y; hgetex H persist fields 1 @0; hgetdel H fields 2 @0 @1
  hexpire H0 9000 fields 1 a nx; hpexpire H0 9000000 fields 1 a lt; hexpireat H 1 xx lt fields 1 @0; hpexpireat H0 1 fields 1 a nx
  zunionstore new 1 Z0 aggregate count; zinterstore new 1 Z0 aggregate count; geosearchstore new G bypolygon 3 12 37 15 37 13 40
  xadd X delref maxlen 2 9-0 f v; xtrim X maxlen 1 delref; xdelex X delref ids 1 1-0; xackdel X g ids 1 1-0; xnack X g fail ids 1 1-0
  xgroup destroy X g; xgroup delconsumer X g c; xack X g 1-0; xclaim X g d 0 1-0; xautoclaim X g d 0 0`);

/** Operations that the server makes itself, each after a `!`. */
export const INTERNAL_WORKLOADS = lines(`!edit xreadgroup X g d > 0 ""; !edit note \x02 mark name text; !edit clear-keys
  !edit restore-consumer X g d 1 1; !edit restore-pending X g c 2-0 1 1; !edit restore-new new
  !edit xreadgroup-claim X g d > 0 "" 0
  !reap 100; !rewind 1; !split W; !query lrange L 0 -1`);

export const BLOCKING_WORKLOADS = lines(`blpop L 0; brpop L 0; blmove L L2 left right 0; brpoplpush L new 0
  blmpop 0 1 L left count 7; bzpopmin Z 0; bzpopmax Z 0; bzmpop 0 1 Z min count 3`);

export const expanded = (words: Words): Words => words.map((word) => (word[0] === "@" ? member(+word.slice(1)) : word));

/** The commands that make a key. The last one changes a row that the first has made, if it can in place. */
const MAKERS: Record<string, (key: string, items: (make: (i: number) => string) => string) => string> = {
  K: (key) => `set ${key} 1 pxat ${FAR}; incr ${key}`,
  W: (key) => `setrange ${key} 5000 whole`,
  B: (key) => `!split; setrange ${key} 33500 split; setbit ${key} 1 1`,
  P: (key) => `pfadd ${key} ${key}`,
  G: (key) => `geoadd ${key} 13.1 38.1 @0 13.2 38.2 @1`,
  H: (key, items) => `hset ${key} a 1 ${items((i) => `@${i} v`)}; hpexpireat ${key} ${FAR} fields 1 @0`,
  S: (key, items) => `sadd ${key} a ${items((i) => `@${i}`)}`,
  L: (key, items) => `rpush ${key} a ${items((i) => `@${i}`)}; lpush ${key} b; rpush ${key} c`,
  Z: (key, items) => `zadd ${key} 0 a ${items((i) => `${i} @${i}`)}; zadd ${key} 0 b 50 c`,
  X: (key) =>
    `xadd ${key} 1-0 f v; xadd ${key} 2-0 f v; xadd ${key} 3-0 f v; xgroup create ${key} g 0; xclaim ${key} g c 0 1-0 force`,
};

/** The commands that make the keys which a workload names; without any, a few of all sorts. */
function setupOf(workload: Words, random: Random): Words[] {
  const named = workload.filter((word) => /^[A-Z]\d?$/.test(word));
  return [...new Set(named.length > 0 ? named : ["K", "H", "L"])].flatMap((key) => {
    const size = key.endsWith("0") ? 0 : 8 + random(6);
    return lines(MAKERS[key[0]](key, (make) => many(size, (i) => [make(i)]).join(" "))).map(expanded);
  });
}

/** What the primary would log. */
export function operationOf([name, ...words]: Words, now: number) {
  const args = expanded(words).map((word) => Buffer.from(word));
  const planned = name.startsWith("!")
    ? operation(name.slice(1) as OperationName, ...args)
    : findCommand(name).plan(args, now, { clearKeys: (scope) => operation("clear", ...scope) }, 0);
  return decodeOperation(encodeOperation(planned));
}

/** Replaces the data by the workload's keys. By chance, some of their rows are in LMDB, and the rest in memory. */
export async function prepare(solo: SoloServer, workload: Words, random: Random, database = 0): Promise<void> {
  const apply = (...operations: Operation[]) => solo.log.propose(encodeEntry(NOW, operations));
  const setup = setupOf(workload, random).map((words) => inDatabase(operationOf(words, NOW), database));
  const garbage = ["sadd gone @1", "del gone"].map((line) => operationOf(wordsOf(line), NOW));
  const written = random(3) === 0 ? 1 + random(setup.length) : 0;
  await apply(operation("clear"), ...setup.slice(0, written));
  if (written > 0) await solo.store.flush();
  await apply(...setup.slice(written));
  if (workload[0] === "!reap") await apply(...garbage, operation("put", "due", storedValue(Buffer.of(1), NOW)));
}
