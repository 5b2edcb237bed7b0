/** What the rows of the model of Redis share. A row makes up a command, applies it, and predicts its reply. */
import type { Random } from "@coracle/sim";
import type { Prediction } from "../commands.ts";

export const KEYS = ["a", "b"] as const;
export type Key = (typeof KEYS)[number];
/** Holds a value of another type for a moment. It is never read. */
export const SCRATCH_KEY = "c";
export const FIELDS = ["f", "g", "h", "i"];

/** Times to live are multiples of this, so neither the drill's length nor a wrong clock changes them. */
export const TTL_UNIT_MS = 10 * 86_400_000;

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
  readonly number: number;
  readonly ttl: number;
  readonly random: Random;
}

export type Rows<Value> = Record<string, (draw: Draw<Value>) => Prediction<Words> | undefined>;

export const exists = (value: unknown): boolean => Object.keys(value as object).length > 0;
export const secondsOf = (ttl: number): number => (ttl * TTL_UNIT_MS) / 1000;

/** Replaces a key's value and its time to live. */
export function store<Value>({ values, ttls }: Keys<Value>, key: Key, value: Value, ttl = 0): void {
  [values[key], ttls[key]] = [structuredClone(value), ttl];
}
