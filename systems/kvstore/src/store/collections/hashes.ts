/** Commands that change hashes. */

import { EMPTY, fromLatin1 } from "../../buffers.ts";
import { NOT_A_FLOAT, NOT_AN_INTEGER, OK, type Reply, ReplyError, WOULD_OVERFLOW } from "../../reply.ts";
import type { Edit } from "../edit.ts";
import { addFloats, parseInteger } from "../encoding/numbers.ts";
import type { Keyspace } from "../keyspace.ts";
import { type Args, at } from "./arguments.ts";
import { openHash } from "./fields/hash.ts";

/** Arguments: the key, then fields and values in turn. The fields lose their expiries. Returns how many are new. */
const setFields: Edit = (space, args) => {
  const hash = openHash(space, at(args, 0));
  let added = 0;
  for (let i = 1; i + 1 < args.length; i += 2) {
    if (hash.set(at(args, i), at(args, i + 1))) added++;
    else hash.persist?.(at(args, i));
  }
  hash.save();
  return added;
};

const setIfAbsent: Edit = (space, [key = EMPTY, field = EMPTY, value = EMPTY]) => {
  const hash = openHash(space, key);
  if (hash.get(field)) return 0;
  hash.set(field, value);
  hash.save();
  return 1;
};

const removeFields: Edit = (space, [key = EMPTY, ...fields]) => {
  const hash = openHash(space, key);
  const removed = fields.filter((field) => hash.delete(field)).length;
  if (removed > 0) hash.save();
  return removed;
};

/** Adds to a field. `sum` receives the old value as text, if there is one. */
function add(space: Keyspace, [key = EMPTY, field = EMPTY]: Args, sum: (old: Buffer | undefined) => Reply): Reply {
  const hash = openHash(space, key);
  const result = sum(hash.get(field));
  if (result instanceof ReplyError) return result;
  hash.set(field, fromLatin1(String(result)));
  hash.save();
  return result;
}

const addInteger: Edit = (space, args) => {
  const by = parseInteger(at(args, 2));
  if (by === undefined) return NOT_AN_INTEGER;
  return add(space, args, (old) => {
    const before = old ? parseInteger(old) : 0n;
    if (before === undefined) return new ReplyError("ERR hash value is not an integer");
    const after = before + by;
    return after === BigInt.asIntN(64, after) ? after : WOULD_OVERFLOW;
  });
};

const addFloat: Edit = (space, args) => {
  const by = at(args, 2).toString("latin1");
  const check = addFloats("0", by);
  if (check instanceof ReplyError)
    return check === NOT_A_FLOAT ? check : new ReplyError("ERR value is NaN or Infinity");
  return add(space, args, (old) => {
    const before = old ? old.toString("latin1") : "0";
    if (addFloats(before, "0") === NOT_A_FLOAT) return new ReplyError("ERR hash value is not a float");
    return addFloats(before, by);
  });
};

export const HASH_EDITS = {
  hset: setFields,
  hmset: (space, args) => {
    setFields(space, args);
    return OK;
  },
  hsetnx: setIfAbsent,
  hdel: removeFields,
  hincrby: addInteger,
  hincrbyfloat: addFloat,
} as const satisfies Record<string, Edit>;
