/**
 * Composes cases from Redis' features, since bugs lie where two of them meet. A case has one feature for certain, and
 * each of the others by chance. In the order in which they take place:
 *
 * 1. A key or some fields expire, and may be watched meanwhile. Or a key is watched that the commands will change.
 * 2. A second client blocks on a key that has nothing for it.
 * 3. Commands run alone, in a pipeline, in MULTI, in a script, or in a script in MULTI. Among them, a key may get a value
 *    of another type, or a time to live that ends before they do.
 * 4. The second client must have been served, and a transaction of the watching one must abort.
 *
 * Pure. No prediction depends on how long a step takes: `redis-case-steps.ts` gives up on a case that was too slow.
 */
import { isDeepStrictEqual } from "node:util";
import { ANY, COUNT_EXISTS, oneOf } from "../../anomalies/commands.ts";
import type { Round } from "../../client-workload.ts";
import type { Prediction } from "./commands.ts";
import { drawSome, exists, FIELDS, KEYS, type Key, SCRATCH_KEY, secondsOf, type Words } from "./redis-types/draw.ts";
import type { ExpiringFields } from "./redis-types/expiring-hashes.ts";
import { clear, type Given, otherKey, planAny, planCommand, type State, TYPES, visible } from "./redis-types/types.ts";
import { WAITERS } from "./redis-types/waiters.ts";

/** A script or a pipeline takes one round trip, so it can try many commands even on a slow service. */
const MAX_COMMANDS = { alone: 1, pipeline: 20, MULTI: 6, EVAL: 20, "EVAL in MULTI": 6, DISCARD: 3 };
export type Through = keyof typeof MAX_COMMANDS;

export interface RedisCase {
  /** Sent first, so that a client can block on the key, or so that it has fields to expire. */
  readonly setUp?: Words | undefined;
  /** The commands follow at once, when a server may not have removed it yet. */
  readonly expire?: { readonly key: Key; readonly fields?: readonly string[] };
  readonly watch?: Key;
  readonly blocked?: Words;
  readonly through: Through;
  readonly commands: readonly Words[];
}

const EXISTS_CALLS = 2000;
/** What stands for the answer to EXEC if the key had expired before WATCH, where versions of Redis differ. */
export const WATCHED_LATE = "watched too late";

/** After these, nothing is known of the keys if an answer is missing. */
export const NON_ATOMIC = [
  "pipeline",
  "expiry",
  "expiry of a field",
  "expiry within a script",
  "SPOP",
  ...Object.keys(WAITERS),
];
const OTHER_FEATURES = ["WATCH", "PEXPIRE", "change of type"];
const WRAPPERS = ["MULTI", "EVAL", "EVAL in MULTI", "DISCARD"];
export const FEATURES = [...WRAPPERS, ...OTHER_FEATURES, ...NON_ATOMIC];

const FEATURE_SHARE = 0.3;
const MAX_TEXT_COMMANDS = 3;
const MAX_DRAWS = 20;
const SHORT_TTL_MS = 200;
/** In a state, the time to live that is far shorter than a unit. */
const SHORT_TTL = 1;

const MANY = Array.from({ length: 200 }, (_, n) => n);
/** Commands that make a value, by its type. The large ones may be stored in several parts. */
const VALUES: Readonly<Record<string, readonly (readonly [name: string, ...Words])[]>> = {
  string: [["SET", 1]],
  list: [
    ["RPUSH", 1],
    ["RPUSH", ...MANY],
  ],
  hash: [
    ["HSET", "f", 1],
    ["HSET", ...MANY],
  ],
  set: [
    ["SADD", 1],
    ["SADD", ...MANY],
  ],
  zset: [
    ["ZADD", 1, "f"],
    ["ZADD", ...MANY],
  ],
};

/** Whether the command replaces or removes the key whatever its type, and does not read it. */
function overwrites([name, ...args]: Words, reply: unknown, key: Key): boolean {
  if (args.filter((word) => word === key).length !== 1) return false;
  if (name === "RENAME" || name === "COPY")
    return args[1] === key && reply !== 0 && args.length === (name === "COPY" ? 3 : 2);
  if (name === "SORT") return args.at(-1) === key;
  if (name === "SET") return args[0] === key && !["NX", "XX", "GET", "KEEPTTL"].some((word) => args.includes(word));
  return name === "MSET" || (args[0] === key && /^SETEX$|STORE$/.test(String(name)));
}

/** The commands of one case, while they are drawn. */
class Body {
  readonly steps: Prediction<Words>[] = [];
  /** The keys that a step has changed, even if a later one has undone that. */
  readonly changed = new Set<Key>();
  readonly #state: State;
  readonly #round: Round;

  constructor(state: State, round: Round) {
    this.#state = state;
    this.#round = round;
  }

  add(plan: (state: State) => Prediction<Words> | undefined): void {
    const before = KEYS.map((key) => structuredClone(visible(this.#state, key)));
    const step = plan(this.#state);
    if (step) this.steps.push(step);
    for (const [n, key] of KEYS.entries())
      if (!isDeepStrictEqual(before[n], visible(this.#state, key))) this.changed.add(key);
  }

  /** A server that remembers the short time deletes the key soon after. In a script, the time must stand still. */
  shortenTtl(key: Key, isOutlasted: boolean): void {
    this.add(({ ttls }) => {
      ttls[key] = SHORT_TTL;
      return [["PEXPIRE", key, isOutlasted ? 1 : SHORT_TTL_MS], 1];
    });
    if (isOutlasted) this.steps.push([[COUNT_EXISTS, key, EXISTS_CALLS], EXISTS_CALLS]);
  }

  endShortTtls(): void {
    for (const key of KEYS.filter((each) => this.#state.ttls[each] === SHORT_TTL))
      this.add(({ ttls }) => {
        ttls[key] = this.#round.random.pick([0, 2]);
        return [ttls[key] === 0 ? ["PERSIST", key] : ["EXPIRE", key, secondsOf(ttls[key])], 1];
      });
  }

  /** A value of another type, with a time to live, replaces the key. Then a command of the keys' type replaces that. */
  changeType(key: Key): void {
    const [state, { random }] = [this.#state, this.#round];
    const type = random.pick(Object.keys(VALUES).filter((name) => name !== TYPES[state.type].name));
    const [name, ...args] = random.pick(VALUES[type] ?? []);
    const made = { SET: "OK", HSET: args.length / 2, ZADD: args.length / 2 }[name] ?? args.length;
    this.steps.push(
      [[name, SCRATCH_KEY, ...args], made],
      [["EXPIRE", SCRATCH_KEY, secondsOf(2)], 1],
      [["RENAME", SCRATCH_KEY, key], "OK"],
      [["TYPE", key], type],
    );
    this.changed.add(key);
    clear(state, key);
    for (let left = MAX_DRAWS; left > 0; left--) {
      const trial = structuredClone(state);
      const step = planAny(trial, this.#round);
      if (!step || !overwrites(...step, key)) continue;
      Object.assign(state, trial);
      this.steps.push(step);
      return;
    }
    this.steps.push([["DEL", key], 1]);
  }
}

/** The features that a case has. It has none that would leave the keys in doubt, unless `op` itself does. */
function drawFeatures(op: string, { type }: State, { random, operations }: Round): Set<string> {
  const others = op === "DISCARD" ? [] : OTHER_FEATURES;
  const suits = (each: string): boolean => each !== "SPOP" && suitsType(each, type);
  const possible = [...others, ...(NON_ATOMIC.includes(op) ? NON_ATOMIC.filter(suits) : [])];
  // A script that outlasts a key keeps the server busy for some milliseconds.
  const shareOf = (each: string): number => (each === "expiry within a script" ? FEATURE_SHARE / 10 : FEATURE_SHARE);
  return new Set([op, ...possible.filter((each) => operations.includes(each) && random.chance(shareOf(each)))]);
}

export function suitsType(feature: string, type: State["type"]): boolean {
  const needed = WAITERS[feature]?.type ?? { SPOP: "set", "expiry of a field": "expiringHash" }[feature];
  return needed === undefined || needed === type;
}

function drawThrough(op: string, features: ReadonlySet<string>, { random, operations }: Round): Through | undefined {
  const has = (...names: string[]): boolean => names.some((name) => features.has(name));
  const isAtomic = has("PEXPIRE", "change of type", ...Object.keys(WAITERS));
  const possible: Through[] = has("expiry within a script")
    ? ["EVAL", "EVAL in MULTI"]
    : ["MULTI", "EVAL", "EVAL in MULTI", ...(has("PEXPIRE", "change of type") ? [] : (["alone", "alone"] as const))];
  if (op === "DISCARD") return op;
  if (op === "pipeline") return isAtomic || has("expiry within a script") ? undefined : op;
  if (op in MAX_COMMANDS) return possible.find((each) => each === op);
  if (has("pipeline") && !isAtomic && !has("expiry within a script")) return "pipeline";
  const offered = possible.filter((each) => each === "alone" || operations.includes(each));
  return offered.length > 0 ? random.pick(offered) : undefined;
}

/** Gives a hash the fields that it lacks, and returns the command for that. */
function fill({ values }: State, key: Key, { value }: Round): Words | undefined {
  const hash = values[key] as ExpiringFields;
  const [missing, number] = [FIELDS.filter((field) => !(field in hash)), value()];
  for (const field of missing) hash[field] = { number, ttl: 0 };
  return missing.length > 0 ? ["HSET", key, ...missing.flatMap((field) => [field, number])] : undefined;
}

function drawCase(op: string, state: State, round: Round): Prediction<RedisCase> | undefined {
  const { random } = round;
  const features = drawFeatures(op, state, round);
  const through = drawThrough(op, features, round);
  if (!through) return undefined;
  const key = random.pick(KEYS);
  const waiter = op === "SPOP" ? undefined : WAITERS[[...features].find((each) => each in WAITERS) ?? ""];
  const hasFields = features.has("expiry of a field");
  const filling = hasFields ? fill(state, key, round) : undefined;
  const stored = Object.keys(state.values[key] as object);

  // Servers differ in whether they count a field that has expired, so its hash keeps another, and it is set again.
  const fields = hasFields ? drawSome(stored, random).slice(0, stored.length - 1) : undefined;
  const isExpiring = hasFields || (features.has("expiry") && stored.length > 0);
  if (op === "expiry" && (!isExpiring || hasFields)) return undefined;
  const isCleared = waiter !== undefined && !isExpiring && state.type !== "stream";
  if (fields) for (const field of fields) Reflect.deleteProperty(state.values[key] as object, field);
  else if (isExpiring || isCleared) clear(state, key);
  const before = structuredClone(state);
  if (waiter?.serve(structuredClone(state), key, before)) return undefined;

  const body = new Body(state, round);
  // What a client that is blocked on a stream gets when its key is replaced depends on when it came.
  const keepsKeys = hasFields || (waiter !== undefined && state.type === "stream");
  const given: Given = fields ? { key, fields } : {};
  const [isOutlasted, shortLived] = [features.has("expiry within a script"), random.pick(KEYS)];
  if ((isOutlasted || features.has("PEXPIRE")) && exists(state.values[shortLived]))
    body.shortenTtl(shortLived, isOutlasted);
  else if (op === "PEXPIRE" || op === "expiry within a script") return undefined;
  const maxCount = Math.min(MAX_COMMANDS[through], state.type === "text" ? MAX_TEXT_COMMANDS : Infinity);
  // Among many commands, one that wakes the blocked client hides another that fails to.
  const usualCount = waiter ? 1 : maxCount;
  const count = random.pick([1, 1 + random.int(maxCount), usualCount, usualCount]) - Number(op === "SPOP");
  const changesTypeAt = features.has("change of type") && !keepsKeys ? random.int(count + 1) : -1;
  for (let n = 0; n <= count; n++) {
    // Not the key of a blocked client: most versions of Redis would not wake it (redis/redis#15452).
    if (n === changesTypeAt) body.changeType(waiter ? otherKey(key) : random.pick(KEYS));
    if (n < count) body.add(() => planAny(state, round, given, keepsKeys ? 1 : undefined));
  }
  body.endShortTtls();
  for (const field of fields ?? [])
    if (!(field in (state.values[key] as object)))
      body.add(() => planCommand("HSET", state, round, { key, fields: [field] }));
  if (op === "SPOP") {
    if (!exists(state.values[key])) return undefined;
    body.steps.push([["SPOP", key], oneOf(...Object.keys(state.values[key] as object))]);
    state.poppedFrom = key;
  }
  if (body.steps.length === 0) return undefined;

  const blocked = waiter?.serve(state, key, before);
  if (waiter && !blocked) return undefined;
  for (const each of KEYS) if (!exists(state.values[each])) state.ttls[each] = 0;
  // Whether the expiry of a field aborts a transaction depends on when the server removes it.
  const isWatchedToEnd = features.has("WATCH") && isExpiring && !fields;
  const watch = isWatchedToEnd ? key : features.has("WATCH") ? [...body.changed][0] : undefined;
  if (op === "WATCH" && !watch) return undefined;
  const request: RedisCase = {
    setUp: isCleared ? ["DEL", key] : filling,
    ...(isExpiring && { expire: { key, ...(fields && { fields }) } }),
    ...(watch && { watch }),
    ...(blocked && { blocked: blocked[0] }),
    through,
    commands: body.steps.map(([words]) => words),
  };
  // Redis' HSET and HDEL take a field for present until it is removed, and Valkey's do not.
  const replyOf = ([[name], reply]: Prediction<Words>) =>
    fields && (name === "HSET" || name === "HDEL") ? ANY : reply;
  const replies = through === "DISCARD" ? "OK" : body.steps.map(replyOf);
  const exec = watch && (isWatchedToEnd ? oneOf("aborted", WATCHED_LATE) : "aborted");
  return [request, { replies, blocked: blocked?.[1], exec }];
}

/** Draws until the features fit the keys and each other. */
export function planCase(op: string, state: State, round: Round): Prediction<RedisCase> | undefined {
  for (let left = MAX_DRAWS; left > 0; left--) {
    const trial = structuredClone(state);
    const prediction = drawCase(op, trial, round);
    if (!prediction) continue;
    if (op !== "DISCARD") Object.assign(state, trial);
    return prediction;
  }
  return undefined;
}
