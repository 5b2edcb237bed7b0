/** Keyspace events must equal those of a real Redis: the same names, for the same keys, in the same order. */
import { Redis } from "ioredis";
import { expect, it } from "vitest";
import { redis74, startRedis74 } from "./support/redis-server.ts";
import { startSolo } from "./support/solo-server.ts";

const COMMANDS = `
  set a 1 | set a 2 EX 100 | setnx a 1 | setnx b 1 | mset a 1 c 2 | incr a | decrby a 3 | incrbyfloat a 0.5 | append a x | setrange a 0 y | setbit a 3 1
  expire a 100 | persist a | getset a 1 | getdel a | getex b EX 10 | rename b d | copy d e | bitop and f c c | pfadd h x | del c d e none | expire f -1
  hset h1 f 1 g 2 | hmset h1 i 3 | hsetnx h1 f 1 | hincrby h1 f 1 | hincrbyfloat h1 f 1.5 | hdel h1 f none | hdel h1 none | hdel h1 g i
  hset h2 f 1 g 2 i 3 | hexpire h2 100 FIELDS 1 f | hpexpireat h2 4000000000000 NX FIELDS 2 f g | hexpire h2 100 FIELDS 1 none | hpersist h2 FIELDS 2 f i
  hpersist h2 FIELDS 1 i | hpexpire h2 0 FIELDS 1 f | hexpireat h2 1 FIELDS 2 g i
  rpush l 1 2 3 4 5 | lpush l 0 | rpushx l 6 | linsert l BEFORE 3 x | lset l 0 z | lrem l 0 x | ltrim l 1 -1 | lpop l | rpop l 1 | rpoplpush l m | lmove l m LEFT RIGHT | rpoplpush l l
  lmpop 2 none l RIGHT | lpop m 5 | sort l STORE n | rpop l
  sadd s 1 2 3 | sadd s 1 | srem s 9 | srem s 1 | smove s t 2 | spop s | sadd s 1 | sadd u 1 | sinterstore w s u | sunionstore v s u | sdiffstore x s u | srem s 1
  zadd z 1 a 2 b 3 c 4 d | zadd z 1 a | zincrby z 5 a | zrem z none | zpopmin z | zpopmax z | zmpop 1 z MIN | zremrangebyscore z -inf +inf | zadd z 1 a | zunionstore y 1 z
  zrangestore zz z 0 -1 | geoadd g 1 1 a | georadius g 1 1 1 km STORE gg
  xadd q 1 a 1 | xgroup CREATE q grp 0 | xgroup CREATECONSUMER q grp bob | xgroup CREATECONSUMER q grp bob | xreadgroup GROUP grp ann STREAMS q > | xack q grp 1
  xreadgroup GROUP grp mike STREAMS q > | xclaim q grp mike 0 1 | xautoclaim q grp bob 0 0 | xgroup DELCONSUMER q grp lee | xgroup DELCONSUMER q grp bob | xgroup SETID q grp 0 | xgroup DESTROY q grp | xdel q 1
  xadd q 2 a 1 | xtrim q MAXLEN 0 | xsetid q 5 | flushall | set last 1`;

/** Resolves with all events up to the first one of the key `last`. */
async function eventsAt(port: number, flags: string): Promise<string[]> {
  const [listener, writer] = [new Redis({ port }), new Redis({ port })];
  const received: string[] = [];
  const isOver = new Promise<void>((resolve) => {
    listener.on("pmessage", (_, channel: string, key: string) => {
      received.push(`${channel.slice("__keyevent@0__:".length)} ${key}`);
      if (key === "last") resolve();
    });
  });
  // ioredis connects anew, and misses events, if it subscribes before it has found out that the server is ready.
  await listener.ping();
  await writer.config("SET", "notify-keyspace-events", flags);
  await listener.psubscribe("__keyevent@0__:*");
  for (const line of COMMANDS.split(/[|\n]/).filter((text) => text.trim())) {
    const [name = "", ...args] = line.trim().split(" ");
    await writer.call(name, ...args);
  }
  await isOver;
  for (const client of [listener, writer]) client.disconnect();
  return received;
}

it.skipIf(!redis74())("keyspace notifications are the same as those of Redis", async () => {
  await using redis = await startRedis74();
  await using solo = await startSolo();
  for (const flags of ["KEA", "En", "Eg$"])
    expect(await eventsAt(solo.server.port, flags)).toEqual(await eventsAt(redis.port, flags));
});
