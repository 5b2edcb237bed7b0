/** The same commands to kvstore and to a real Redis must get the same answers, byte for byte. */
import { Redis } from "ioredis";
import { beforeAll, describe, expect, it } from "vitest";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { sharedRedis74, sharedSolo } from "./support/fixtures.ts";
import { resp, talk } from "./support/raw.ts";
import { redis74 } from "./support/redis-server.ts";
import { startSolo } from "./support/solo-server.ts";

const MANY = Array.from({ length: 300 }, (_, i) => i);

/**
 * One conversation per name. Commands are separated by `|` or a new line, and words by blanks. `_` stands for the empty
 * string.
 */
const CONVERSATIONS: Readonly<Record<string, string>> = {
  strings: `SET a 1 | GET a | GET none | SET a 2 GET | SET none 1 GET | STRLEN a | STRLEN none | APPEND a xyz | APPEND fresh x
    GETRANGE a 0 -1 | GETRANGE a -3 -2 | GETRANGE a 5 2 | GETRANGE a -100 100 | GETRANGE a 0 -100 | GETRANGE a x 1 | GETRANGE none 0 1
    SETRANGE a 6 tail | GET a | SETRANGE a -1 x | SETRANGE none 0 _ | EXISTS none | SUBSTR a 1 2
    SETNX a 1 | SETNX n 1 | GETSET a new | GETSET n2 x | GETDEL a | GETDEL a | SET _ empty | GET _ | SET e _ | GET e | STRLEN e`,
  "points on the northern and eastern edge": `GEOADD g NX CH 0 85.05112878 north 180 0 180 179.99999999999997 0 east
    EVAL return{redis.call('geopos','g','180')[1][1]+0.5,redis.call('geopos','g','east')[1][1]+0.5} 0
    GEOSEARCH g FROMLONLAT 0 85.05112878 BYRADIUS 1 km | ZREM g 180 | GEOADD g 180 86 x | GEOADD g 180.1 0 x | GEOADD g 180 x x`,
  "set options": `SET a 1 NX | SET a 2 NX | SET a 2 XX | SET b 2 XX | SET a 3 NX XX | SET a 3 EX 0 | SET a 3 EX -1 | SET a 3 EX x | SET a 3 EX
    SET a 3 EX 10 PX 10 | SET a 3 EX 100 KEEPTTL | SET a 3 KEEPTTL EX 100 | SET a 3 FOO | SET a 3 PX 100000 | SET a 4 KEEPTTL | TTL a
    SET a 5 | TTL a | SET a x NX GET | SET fresh x NX GET | SET a 1 EX 99999999999999999 | SETEX a 0 x | SETEX a 10 x | PSETEX a -1 x | SETEX a y x`,
  numbers: `INCR n | INCR n | DECR n | INCRBY n 10 | DECRBY n 3 | GET n | SET s abc | INCR s | INCRBY n x | INCRBY n 9223372036854775807
    SET big 9223372036854775807 | INCR big | DECRBY n -9223372036854775808 | SET pad 01 | INCR pad | SET sp 1_ | SET neg -5 | INCR neg
    INCRBYFLOAT f 1.5 | INCRBYFLOAT f 1.5 | INCRBYFLOAT f -3 | INCRBYFLOAT f x | INCRBYFLOAT s 1 | INCRBYFLOAT f 3.0e3 | INCRBYFLOAT n 0.25
    INCRBYFLOAT tenth 0.1 | INCRBYFLOAT tenth 0.2 | INCRBYFLOAT tenth 1234.1 | INCRBYFLOAT tenth 1e4000 | INCRBYFLOAT tenth 1e5000`,
  "multi-key commands": `MSET a 1 b 2 | MGET a b c | MSET a | MSET a 1 b | MSETNX a 1 c 3 | MGET a c | MSETNX c 3 d 4 | MGET c d | MSETNX d
    EXISTS a b a none | DEL a none | UNLINK b a | EXISTS a | TOUCH c d x | DBSIZE | TYPE c | TYPE none | DEL | MGET`,
  expiry: `SET a 1 | TTL a | PTTL none | EXPIRE a 100 | TTL a | EXPIRE a 200 NX | EXPIRE a 200 XX | EXPIRE a 100 GT | EXPIRE a 300 LT | EXPIRE a 50 LT
    TTL a | EXPIRE none 10 | EXPIRE a x | EXPIRE a 10 FOO | EXPIRE a 10 NX XX | EXPIRE a 10 GT LT | PERSIST a | PERSIST a | PERSIST none
    EXPIREAT a 33333333333 | EXPIRETIME a | PEXPIREAT a 33333333333444 | PEXPIRETIME a | EXPIRETIME none | PEXPIRE a 100000 | TTL a
    SET b 1 | EXPIRETIME b | EXPIRE b -1 | EXISTS b | EXPIRE a 9223372036854775807 | PEXPIREAT a 9223372036854770000 | EXPIRE a 9223370399119966 | EXPIRE a -9223372036854776
    PEXPIREAT a -9223372036854770000 | EXISTS a | SET a 1 | SET k 1 | EXPIRE k 10 GT | EXPIRE k 10 LT | TTL k
    SET l 1 PX 900719925474099 | SET l 2 PX 9223372036854775807 | PSETEX l 900719925474099 3 | GETEX l PX 900719925474099 | SETEX l 9223372036854775 4
    EVAL return(redis.call('set',KEYS[1],1,'PX',ARGV[1],'XX')) 1 l 900719925474099 | GET l`,
  "reads between writes in a transaction": `RPUSH l ${MANY.join(" ")} | ZADD z ${MANY.map((i) => `${i} m${i}`).join(" ")}
    MULTI | LINDEX l 3 | LRANGE l 0 3 | LPOS l 3 | LPOP l | LSET l 2 changed | LINDEX l 2 | LINSERT l BEFORE changed new | LRANGE l 0 3 | RPOPLPUSH l l | LINDEX l 0
    ZRANGE z 0 2 WITHSCORES | ZINCRBY z 500 m0 | ZPOPMIN z | ZRANGE z 0 1 | ZREM z m3 | ZREVRANGE z 0 1 | ZADD z 0 first | ZRANGEBYSCORE z 0 2 | EXEC`,
  keys: `MSET user:1 a user:2 b user:10 c other d | KEYS other | KEYS none* | KEYS user:1? | KEYS user:[^2-9] | RENAME other thing | GET thing | RENAME other x
    RENAMENX thing user:1 | RENAMENX thing fresh | SCAN x | SCAN 0 COUNT 0 | SCAN 0 COUNT x | SCAN 0 FOO | FLUSHDB | DBSIZE | FLUSHALL FOO`,
  transactions: `MULTI | SET a 1 | INCR a | GET a | SETNX a 5 | EXEC | EXEC | DISCARD | MULTI | MULTI | DISCARD | MULTI | SET a | EXEC
    MULTI | NOPE | EXEC | WATCH a | SET a 9 | MULTI | SET a 3 | EXEC | GET a | WATCH a | UNWATCH | SET a 4 | MULTI | GET a | EXEC
    MULTI | SET s x | INCR s | GET s | EXEC | MULTI | EXEC | WATCH | MULTI | WATCH a | DISCARD | MULTI | PING | ECHO hi | EXEC`,
  connection: `PING | PING hi | PING a b | ECHO hi | ECHO | SELECT 0 | SELECT 99 | SELECT x | CLIENT GETNAME | CLIENT SETNAME me | CLIENT GETNAME
    NOSUCH | NOSUCH a b | GET | GET a b | HELLO 4 | HELLO x | AUTH x | AUTH a b c | HELLO 3 FOO
    HELLO 3 SETNAME other FOO | CLIENT GETNAME | CLIENT SETINFO lib-name é | CLIENT KILL MAXAGE 0 | CLIENT KILL MAXAGE 99999`,
  clients: `CLIENT KILL 1.2.3.4:5 | CLIENT KILL ID x | CLIENT KILL ID 0 | CLIENT KILL ID 99999 | CLIENT KILL TYPE foo | CLIENT KILL USER foo
    CLIENT KILL SKIPME maybe | CLIENT KILL ADDR | CLIENT KILL FOO bar | CLIENT KILL TYPE normal | CLIENT KILL a b c | CLIENT LIST ID x
    CLIENT LIST TYPE | CLIENT LIST TYPE foo | CLIENT LIST TYPE master | CLIENT LIST ID | CLIENT LIST ID 99999 | CLIENT LIST FOO | CLIENT
    CLIENT NO-EVICT x | CLIENT NO-EVICT ON | CLIENT GETREDIR | CLIENT UNBLOCK x | CLIENT UNBLOCK 99999 | CONFIG GET | CONFIG FOO | CONFIG`,
  getex: `SET a 1 | GETEX a EX 0 | GETEX a EX x | GETEX a PERSIST EX 1 | GETEX a EX 100 | TTL a | GETEX a PERSIST | TTL a | GETEX a EXAT 1 | GET a
    SET a 1 EX 100 | GETEX a | TTL a | SET b 1 EXAT 1 | GET b | GETEX none EX 5 | GETEX none EX 0 | GETEX none EX x | GETEX none FOO
    RPUSH l x | GETEX l | GETEX l EX 0 | GETEX l EX 5`,
  "copies and objects": `SET a 1 | OBJECT ENCODING a | SET a x | OBJECT ENCODING a | OBJECT FOO a | MEMORY USAGE | MEMORY USAGE none | MEMORY USAGE a FOO
    MEMORY USAGE a SAMPLES | MEMORY USAGE a SAMPLES x | MEMORY USAGE a SAMPLES -1 | COPY a a | COPY a b DB x | COPY a b DB 99 | COPY a b FOO
    COPY none b | COPY a b | COPY a b | SET a y EX 100 | COPY a b REPLACE | TTL b | GET b | COPY a b DB 0`,
  "keys of commands": `COMMAND GETKEYS GET a | COMMAND GETKEYS MSET a 1 b 2 | COMMAND GETKEYS | COMMAND GETKEYS NOSUCH x | COMMAND GETKEYS PING x
    COMMAND GETKEYS GET | COMMAND GETKEYS GET a b | COMMAND INFO nosuch | COMMAND DOCS nosuch | COMMAND FOO | COMMAND GETKEYS OBJECT ENCODING a
    | COMMAND GETKEYS MEMORY USAGE a | COMMAND GETKEYS EVAL x 2 a b c | COMMAND GETKEYS LMPOP 2 a b LEFT | COMMAND GETKEYS ZUNIONSTORE t 2 a b | COMMAND GETKEYS ZINTER 1 a | COMMAND GETKEYS XREAD COUNT 1 STREAMS a b 0 0 | COMMAND LIST FILTERBY PATTERN xrevr*
    | COMMAND LIST FILTERBY X y | COMMAND LIST FILTERBY PATTERN`,
  "lexicographic ranges": `ZADD z 1 a 2 b 3 c 4 d | ZRANGE z [b (d BYLEX | ZRANGE z + (b BYLEX REV | ZLEXCOUNT z [aa [c | ZRANGESTORE y z [f + BYLEX | ZREMRANGEBYLEX z - (c | ZRANGE z 0 -1`,
  sorting: `SADD s c a b | EVAL return(redis.call('sort','s','by','_')) 0 | EVAL return(redis.call('sort','s','by','_','desc')) 0 | RPUSH l 2 1 3 | SORT l
    SORT l DESC STORE t | LRANGE t 0 -1 | SORT l STORE | SORT l BY store | SORT l FOO | SORT_RO l STORE t | COMMAND GETKEYS SORT l STORE x STORE y
    GEOADD g 1 1 a | GEORADIUS g 1 1 1 km | GEORADIUS g 1 1 1 km STORE h | ZRANGE h 0 -1 | GEORADIUSBYMEMBER g a 1 km STORE | BITFIELD b GET u8 0 SET u8 0 5 GET u8 0
    BITFIELD b GET u8 0`,
  "a refused EXEC": `EXEC x | MULTI | SET a 1 | EXEC x | GET a | MULTI | CLIENT FOO | EXEC | MULTI | GET a | EXEC`,
};
const hasRedis = redis74() !== undefined;

describe.skipIf(!hasRedis)("compared with a real Redis", () => {
  const redis = sharedRedis74();
  const solo = sharedSolo();

  beforeAll(async () => {
    // While the log's time is ahead of the clock, it stands still. So a stall shortens no TTL.
    await solo.log.propose(encodeEntry(Date.now() + 3_600_000, []));
  });

  it.each(Object.entries(CONVERSATIONS))("%s get the same replies", async (_, script) => {
    const commands = script
      .split(/[|\n]/)
      .map((line) => line.trim())
      .filter(Boolean);
    const bytes = [
      ...["FLUSHALL", ...commands].map((line) => resp(...line.split(" ").map((w) => (w === "_" ? "" : w)))),
      resp("QUIT"),
    ];
    const [ours, theirs] = await Promise.all([
      talk(solo.server.port, Buffer.concat(bytes)),
      talk(redis.port, Buffer.concat(bytes)),
    ]);
    expect(ours.split("\r\n")).toEqual(theirs.split("\r\n"));
  });
});

describe("ioredis", () => {
  it("may set a TTL of 28,000 years, which is clamped to the latest time that can be stored", async () => {
    await using solo = await startSolo();
    const client = new Redis({ port: solo.server.port, host: "127.0.0.1", lazyConnect: true });
    await client.connect();
    expect(await client.set("lock", "mine", "PX", 900_719_925_474_099, "NX")).toBe("OK");
    expect(await client.pexpiretime("lock")).toBe(2 ** 48 - 1);
    await client.quit();
  });

  it("runs SET, MGET, MULTI and SCAN unmodified", async () => {
    await using solo = await startSolo();
    const client = new Redis({ port: solo.server.port, host: "127.0.0.1", lazyConnect: true });
    await client.connect();
    expect(await client.set("a", "1", "EX", 100)).toBe("OK");
    expect(await client.mget("a", "b")).toEqual(["1", null]);
    expect(await client.multi().incr("a").get("a").exec()).toEqual([
      [null, 2],
      [null, "2"],
    ]);
    await client.mset(Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`key:${i}`, "v"])));
    const seen = new Set<string>();
    for await (const keys of client.scanStream({ match: "key:*", count: 7 }))
      for (const key of keys as string[]) seen.add(key);
    expect(seen.size).toBe(100);
    await client.quit();
  });
});
