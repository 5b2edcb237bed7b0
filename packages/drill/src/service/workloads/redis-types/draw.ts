/** What the rows of the model of Redis share. A row makes up a command, applies it, and predicts its reply. */

import type { Random } from "@coracle/sim";
import { TTL_UNIT_DAYS } from "../../../anomalies/commands.ts";
import { shuffled } from "../../../plan.ts";
import type { Prediction } from "../commands.ts";

export const KEYS = ["a", "b"] as const;
export type Key = (typeof KEYS)[number];
/** Holds a value of another type for a moment. It is never read. */
export const SCRATCH_KEY = "c";
export const FIELDS = ["f", "g", "h", "i"];

export const TTL_UNIT_MS = TTL_UNIT_DAYS * 86_400_000;

export interface Keys<Value = unknown> {
  /** An empty value stands for a key that does not exist. */
  readonly values: Record<Key, Value>;
  /** In units; 0 for none. */
  readonly ttls: Record<Key, number>;
}

export type Words = readonly (string | number)[];

/** The keys, and random arguments for one command. */
export interface Draw<Value> extends Keys<Value> {
  readonly key: Key;
  readonly other: Key;
  readonly value: Value;
  readonly empty: Value;
  /** What TYPE calls a key that exists. */
  readonly typeName: string;
  readonly field: string;
  /** One or more, for a command that takes several. */
  readonly fields: readonly string[];
  /** Whether those of them that are absent may have expired, and still be stored. */
  readonly mayBeExpired: boolean;
  readonly number: number;
  readonly ttl: number;
  readonly random: Random;
}

export type Rows<Value> = Record<string, (draw: Draw<Value>) => Prediction<Words> | undefined>;

export const exists = (value: unknown): boolean => Object.keys(value as object).length > 0;
export const secondsOf = (ttl: number): number => (ttl * TTL_UNIT_MS) / 1000;

/** Some of them, at least one, in a random order. */
export const drawSome = <T>(list: readonly T[], random: Random): T[] =>
  shuffled(list, random).slice(0, 1 + random.int(list.length));

/** A command's options for the time to live, and what they make of the old one. */
export interface Expiry {
  readonly words: Words;
  ttlAfter(old: number): number;
}

/**
 * A time to live in either unit, the command's own `option`, or neither. A command that has KEEPTTL otherwise drops the
 * time, and one that has PERSIST otherwise keeps it.
 */
export function drawExpiry({ ttl, random }: Draw<unknown>, option: "KEEPTTL" | "PERSIST"): Expiry {
  const time = random.pick([
    ["EX", secondsOf(ttl)],
    ["PX", ttl * TTL_UNIT_MS],
  ]);
  const words: Words = random.pick([[], [option], [option], time, time]);
  const isKept = words.length === (option === "KEEPTTL" ? 1 : 0);
  return { words, ttlAfter: (old) => (words === time ? ttl : isKept ? old : 0) };
}

/**
 * Whether a condition of EXPIRE or HEXPIRE holds. Undefined if that can't be told: of two times of as many units, the
 * later command's is the later, but only by the server's clock.
 */
export function expiryHolds(condition: "NX" | "XX" | "GT" | "LT" | undefined, old: number, ttl: number) {
  if (old === ttl && (condition === "GT" || condition === "LT")) return undefined;
  return !condition || { NX: old === 0, XX: old > 0, GT: old > 0 && ttl > old, LT: old === 0 || ttl < old }[condition];
}

/** Replaces a key's value and its time to live. */
export function store<Value>({ values, ttls }: Keys<Value>, key: Key, value: Value, ttl = 0): void {
  [values[key], ttls[key]] = [structuredClone(value), ttl];
}
