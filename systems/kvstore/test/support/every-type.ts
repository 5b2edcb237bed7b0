/** Data with every type and encoding of Redis 7.0, and questions about it. */
import type { Words } from "./conversation.ts";

export const many = (count: number, make: (i: number) => string[]) =>
  Array.from({ length: count }, (_, i) => make(i)).flat();

/** Every encoding that Redis has for its types. */
export const SETUP_COMMANDS: readonly Words[] = [
  ["set", "text", "hello \xff\x00"],
  ["set", "number", "12345"],
  ["set", "small", "-7"],
  ["set", "long", "abc".repeat(5000)],
  ["set", "later", "v", "px", "100000000"],
  ["rpush", "list", "a", "-1", "300", "70000", "-9000000000", "x".repeat(100), "y".repeat(20_000)],
  ["rpush", "large-list", ...many(3000, (i) => [`item ${i}`])],
  ["sadd", "numbers", "1", "-70000", "9000000000"],
  ["sadd", "set", "a", "b"],
  ["sadd", "large-set", ...many(1000, (i) => [`member ${i}`])],
  ["hset", "hash", "f", "v", "n", "5"],
  ["hset", "large-hash", ...many(1000, (i) => [`f${i}`, `v${i}`])],
  ["zadd", "scores", "1", "a", "-2.5", "b", "inf", "c", "0.1", "d"],
  ["zadd", "large-scores", ...many(1000, (i) => [`${i / 3}`, `m${i}`])],
  ["xadd", "stream", "1-1", "f", "v", "g", "w"],
  ["xadd", "stream", "1-2", "f", "x", "g", "y"],
  ["xadd", "stream", "5-0", "other", "1"],
  ["xadd", "stream", "6-0", "gone", "1"],
  ["xdel", "stream", "6-0"],
  ["xgroup", "create", "stream", "group", "0"],
  ["xreadgroup", "group", "group", "one", "count", "1", "streams", "stream", ">"],
  [
    "function",
    "load",
    `#!lua name=lib\nredis.register_function('size', function(keys) return redis.call('dbsize') end)`,
  ],
];

/**
 * Commands whose answers must be equal. Redis has its own order for large sets and hashes, so only some of their
 * members are compared.
 */
export const READ_COMMANDS: readonly Words[] = [
  ["dbsize"],
  ["function", "list", "withcode"],
  ["fcall", "size", "0"],
  ["mget", "text", "number", "small", "long", "later"],
  ["lrange", "list", "0", "-1"],
  ["lrange", "large-list", "0", "-1"],
  ["smembers", "numbers"],
  ["smismember", "set", "a", "b", "c"],
  ["scard", "large-set"],
  ["smismember", "large-set", "member 0", "member 999"],
  ["hgetall", "hash"],
  ["hlen", "large-hash"],
  ["hmget", "large-hash", "f0", "f999"],
  ["zrange", "scores", "0", "-1", "withscores"],
  ["zrange", "large-scores", "0", "-1", "withscores"],
  ["xrange", "stream", "-", "+"],
  ["xpending", "stream", "group"],
  ["xinfo", "groups", "stream"],
];
