import { expect, it } from "vitest";
import { EntryCache } from "../src/driver/cache.ts";

const BUFFER_BYTES = 8192;

/** Entries 1 to 10, each a few bytes of a buffer of its own. */
function cacheWithRoomFor(buffers) {
  const cache = new EntryCache(buffers * BUFFER_BYTES);
  for (let first = 1; first <= 10; first++)
    cache.push({ first, count: 1, bytes: Buffer.alloc(BUFFER_BYTES).subarray(0, 50) });
  return cache;
}

it.each([
  ["drops applied entries that all replicas have", { room: 10, applied: 8, replicated: 6, first: 7 }],
  ["keeps entries that are not applied, even over its limit", { room: 1, applied: 2, replicated: Infinity, first: 3 }],
  ["counts the whole buffer that a small entry keeps alive", { room: 3, applied: 10, replicated: 0, first: 8 }],
])("the entry cache %s", (_, { room, applied, replicated, first }) => {
  const cache = cacheWithRoomFor(room);
  cache.trim(applied, replicated);
  expect(cache.first).toBe(first);
});
