/** The types that kvstore lacks. Each is reported by its name and passed over, so that the keys after it can be read. */
import { type Parser, readLength, readModuleName, skipModuleData, skipString, unsupported } from "./primitives.ts";

export function* skipModuleValue(): Parser {
  yield unsupported("key", `has a value of the module type ${yield* readModuleName()}`);
  yield* skipModuleData();
}

/** Each element is an index, a tag, and a number (tags 1, 2) or a string. */
export function* skipArray(): Parser {
  yield unsupported("key", "holds an array, a type of Redis 8.8");
  const count = yield* readLength();
  if ((yield* readLength()) === 1) yield* readLength();
  for (let left = count; left > 0; left--) {
    yield* readLength();
    const tag = yield* readLength();
    if (tag === 1 || tag === 2) yield 8;
    else yield* skipString();
  }
}

/** Its length as a string, then its compressed bits. */
export function* skipBitmap(): Parser {
  yield unsupported("key", "holds a Roaring bitmap, a type of Redis 8.12");
  yield* readLength();
  yield* skipString();
}

export function* skipRateLimiter(): Parser {
  yield unsupported("key", "holds a GCRA rate limiter, a type of Redis");
  yield* readLength();
}

/** Each path has a name, and pairs of a field and a value. */
export function* skipPathHash(): Parser {
  yield unsupported("key", "holds a path hash, a type of Valkey 9.2");
  for (let paths = yield* readLength(); paths > 0; paths--) {
    yield* skipString();
    for (let strings = 2 * (yield* readLength()); strings > 0; strings--) yield* skipString();
  }
}
