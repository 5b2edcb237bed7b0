/** Commands that block until a key has something for them. */
import type { Prediction } from "../commands.ts";
import type { Numbers } from "./collections.ts";
import type { Key, Words } from "./draw.ts";
import { byScore } from "./sorted-sets.ts";
import { deliver, entriesOf, GROUP, idOf, type MaybeStream, type Stream } from "./streams.ts";
import { otherKey, type State, type Type } from "./types.ts";

/** Only a client that is not woken waits so long. */
export const BLOCK_MS = 3000;
const SECONDS = BLOCK_MS / 1000;

export interface Waiter {
  readonly type: Type;
  /** Applies the command. Returns undefined, and changes nothing, if it blocks. `before` is the state when it was sent. */
  serve(state: State, key: Key, before: State): Prediction<Words> | undefined;
}

const listAt = ({ values }: State, key: Key) => values[key] as string[];
const streamAt = ({ values }: State, key: Key) => values[key] as MaybeStream;

export const WAITERS: Readonly<Record<string, Waiter>> = {
  BLPOP: {
    type: "list",
    serve(state, key) {
      const item = listAt(state, key).shift();
      return item === undefined
        ? undefined
        : [
            ["BLPOP", key, SECONDS],
            [key, item],
          ];
    },
  },
  BRPOPLPUSH: {
    type: "list",
    serve(state, key) {
      const item = listAt(state, key).pop();
      if (item === undefined) return undefined;
      listAt(state, otherKey(key)).unshift(item);
      return [["BRPOPLPUSH", key, otherKey(key), SECONDS], item];
    },
  },
  BZPOPMIN: {
    type: "zset",
    serve({ values }, key) {
      const scores = values[key] as Numbers;
      const [lowest] = byScore(scores);
      if (!lowest) return undefined;
      delete scores[lowest[0]];
      return [
        ["BZPOPMIN", key, SECONDS],
        [key, ...lowest.map(String)],
      ];
    },
  },
  "XREAD with BLOCK": {
    type: "stream",
    serve(state, key, before) {
      const last = streamAt(before, key).entries?.at(-1) ?? 0;
      const next = streamAt(state, key).entries?.find((entry) => entry > last);
      const words = ["XREAD", "COUNT", 1, "BLOCK", BLOCK_MS, "STREAMS", key, idOf(last)];
      return next === undefined ? undefined : [words, [[key, entriesOf([next])]]];
    },
  },
  "XREADGROUP with BLOCK": {
    type: "stream",
    serve(state, key, before) {
      // Without its group, it would fail at once.
      const taken = streamAt(before, key).entries ? deliver(streamAt(state, key) as Stream, 1, "waiter") : [];
      const words = ["XREADGROUP", "GROUP", GROUP, "waiter", "COUNT", 1, "BLOCK", BLOCK_MS, "STREAMS", key, ">"];
      return taken.length === 0 ? undefined : [words, [[key, entriesOf(taken)]]];
    },
  },
};
