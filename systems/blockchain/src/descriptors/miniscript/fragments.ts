/**
 * The names of the fragments (building blocks) of Miniscript, as in BIP 379, without the aliases that are only
 * syntactic sugar.
 */
export const WRAPPERS = ["a", "s", "c", "d", "v", "j", "n"] as const;
/** Hash locks, each with the size of its hash in bytes. */
export const HASHES = { sha256: 32, hash256: 32, ripemd160: 20, hash160: 20 } as const;
/** Fragments that combine two expressions. */
export const PAIRS = ["and_v", "and_b", "or_b", "or_c", "or_d", "or_i"] as const;

export type Fragment =
  | (typeof WRAPPERS)[number]
  | keyof typeof HASHES
  | (typeof PAIRS)[number]
  | "0"
  | "1"
  | "pk_k"
  | "pk_h"
  | "older"
  | "after"
  | "andor"
  | "multi"
  | "multi_a"
  | "thresh";
