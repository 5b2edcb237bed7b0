/**
 * Keyspace notifications (`notify-keyspace-events`). The store reports only a changed key and the logged operation. So
 * `eventsOf` derives Redis' event names and class letters from the tables below, and `KeyEvents` publishes them.
 */

import { OPERATIONS, type OperationName } from "../../store/apply/operations.ts";
import { keyword } from "../../store/collections/arguments.ts";
import { typeOf } from "../../store/collections/head.ts";
import { REPLACED, V2_SUFFIX } from "../../store/edit.ts";
import { expiryIn } from "../../store/encoding/value.ts";
import type { CurrentOperation } from "../../store/keyspace.ts";
import type { Args } from "../command.ts";
import type { Channels } from "./channels.ts";

/** Redis' letters for the classes of events, in Redis' order. `A` stands for `ALL_CLASSES`, which excludes `n`. */
const ALL_CLASSES = "g$lshzxetd";
const KINDS = `${ALL_CLASSES}n`;
const LETTERS = /^[KEAg$lshzxetdmn]*$/;
const CLASS_OF = { string: "$", list: "l", set: "s", hash: "h", zset: "z", stream: "t" } as const;

/** The event names of operations that are not named like their event. */
const OPERATION_EVENTS: Partial<Readonly<Record<OperationName, string>>> = {
  put: "set",
  putIf: "set",
  putAllIfAbsent: "set",
  increment: "incrby",
  incrementFloat: "incrbyfloat",
  append: "append",
  overwrite: "setrange",
  setBit: "setbit",
  expireAt: "expire",
  persist: "persist",
  rename: "rename_to",
  copy: "copy_to",
  copyInto: "copy_to",
  move: "move_to",
};
const GENERIC = new Set(["expire", "persist", "rename_to", "copy_to", "move_to", "restore"]);

/** Event names, separated by spaces. `isFirst` tells whether the changed key is the command's first key. */
type EventNames = string | ((args: Args, isFirst: boolean) => string);

/** An item that is moved within one list causes both events. */
const move = (args: Args, isFirst: boolean, [popEvent, pushEvent]: readonly [string, string]): string =>
  args[0] && args[1]?.equals(args[0]) ? `${pushEvent} ${popEvent}` : isFirst ? popEvent : pushEvent;

const side = (word: Buffer | undefined): string => (keyword(word) === "LEFT" ? "l" : "r");
/** The argument after the keys, whose number is the first argument. */
const argAfterKeys = (args: Args): Buffer | undefined => args[1 + Number(args[0])];

/**
 * The event names of commands on collections, where they differ from the command's name. An empty name means that the
 * command's implementation reports its event, if there is one.
 */
const COLLECTION_EVENTS: Readonly<Record<string, EventNames>> = {
  "set-if": "set",
  msetex: "set",
  hgetdel: "hdel",
  hmset: "hset",
  hsetnx: "hset",
  hpexpire: "hexpire",
  hexpireat: "hexpire",
  hpexpireat: "hexpire",
  zincrby: "zincr",
  rpushx: "rpush",
  lpushx: "lpush",
  geoadd: "zadd",
  georadius: "georadiusstore",
  georadiusbymember: "georadiusstore",
  sort: "sortstore",
  bitop: "set",
  bitfield: "setbit",
  pfmerge: "pfadd",
  smove: (_, isFirst) => (isFirst ? "srem" : "sadd"),
  rpoplpush: (args, isFirst) => move(args, isFirst, ["rpop", "lpush"]),
  lmove: (args, isFirst) => move(args, isFirst, [`${side(args[2])}pop`, `${side(args[3])}push`]),
  lmpop: (args) => `${side(argAfterKeys(args))}pop`,
  zmpop: (args) => `zpop${keyword(argAfterKeys(args)).toLowerCase()}`,
  xgroup: ([word]) => `xgroup-${keyword(word).toLowerCase()}`,
  xreadgroup: "",
  xclaim: "",
  xautoclaim: "",
  xack: "",
  xnack: "",
  xdelex: "",
  xackdel: "",
  "xreadgroup-claim": "",
};

/**
 * Events that remove members, with the letter of the collection's type. If the last member was removed, the key is gone
 * too, and both events are published.
 */
const REMOVAL_EVENTS: Readonly<Record<string, string>> = {
  ...{ hdel: "h", hexpired: "h", srem: "s", spop: "s", lpop: "l", rpop: "l", lrem: "l", ltrim: "l" },
  ...{ zrem: "z", zpopmin: "z", zpopmax: "z", zremrangebyrank: "z", zremrangebyscore: "z", zremrangebylex: "z" },
};

const BY_CODE = new Map<number, OperationName>(
  Object.entries(OPERATIONS).map(([name, { code }]) => [code, name as OperationName]),
);

/** Passed in place of the operation for an eviction, which the log records as an ordinary removal. */
export const EVICTED: CurrentOperation = { code: OPERATIONS.remove.code, args: [], event: "evicted" };

export interface KeyEvent {
  readonly letter: string;
  readonly name: string;
}

function collectionEventOf({ event, args: [word, ...args] }: CurrentOperation, key: Uint8Array): string {
  const command = String(word).replace(V2_SUFFIX, "");
  const name = COLLECTION_EVENTS[command] ?? command;
  const isFirst = args[0] !== undefined && Buffer.compare(args[0], key) === 0;
  return event ?? (typeof name === "string" ? name : name(args, isFirst));
}

/** The events for one change of a key. */
function eventsOf(
  key: Uint8Array,
  stored: Buffer | undefined,
  current: CurrentOperation | undefined,
  isNew = false,
): readonly KeyEvent[] {
  const operation = current && BY_CODE.get(current.code);
  if (!operation || current.event === REPLACED) return [];
  const name =
    operation === "edit"
      ? collectionEventOf(current, key)
      : (current.event ?? OPERATION_EVENTS[operation] ?? operation);
  const names = name.split(" ").filter(Boolean);
  if (!stored) {
    if (current === EVICTED) return [{ letter: "e", name }];
    if (name === "reap") return [{ letter: "x", name: "expired" }];
    const letter = REMOVAL_EVENTS[names.at(-1) ?? ""];
    const deleted = { letter: "g", name: operation === "rename" || operation === "move" ? `${operation}_from` : "del" };
    return letter ? [...names.map((one) => ({ letter, name: one })), deleted] : [deleted];
  }
  const events: KeyEvent[] = isNew ? [{ letter: "n", name: "new" }] : [];
  for (const one of names) events.push({ letter: GENERIC.has(one) ? "g" : CLASS_OF[typeOf(stored)], name: one });
  if (name === "set" && !current.event && expiryIn(stored) !== undefined) events.push({ letter: "g", name: "expire" });
  return events;
}

export class KeyEvents {
  readonly #channels: Channels;
  #flags = "";

  constructor(channels: Channels) {
    this.#channels = channels;
  }

  /** In the format of CONFIG GET. */
  get flags(): string {
    return this.#flags;
  }

  /** Returns false for unknown letters. */
  set(flags: string): boolean {
    if (!LETTERS.test(flags)) return false;
    const letters = new Set(flags.replace("A", ALL_CLASSES));
    const given = (order: string): string => [...order].filter((letter) => letters.has(letter)).join("");
    this.#flags = `${given(KINDS).replace(ALL_CLASSES, "A")}${given("KEm")}`;
    return true;
  }

  get isOn(): boolean {
    return /[KE]/.test(this.#flags);
  }

  /** Whether events for new keys are enabled. */
  get tellsNew(): boolean {
    return this.isOn && this.#flags.includes("n");
  }

  notify(
    key: Uint8Array,
    stored: Buffer | undefined,
    operation: CurrentOperation | undefined,
    isNew: boolean,
    database: number,
  ): void {
    for (const { letter, name } of eventsOf(key, stored, operation, isNew)) {
      if (!this.#flags.includes(letter) && !(this.#flags.includes("A") && ALL_CLASSES.includes(letter))) continue;
      const bytes = Buffer.from(key);
      if (this.#flags.includes("K"))
        this.#channels.publish(
          "channel",
          Buffer.concat([Buffer.from(`__keyspace@${database}__:`), bytes]),
          Buffer.from(name),
        );
      if (this.#flags.includes("E"))
        this.#channels.publish("channel", Buffer.from(`__keyevent@${database}__:${name}`), bytes);
    }
  }
}
