import { type Damage, DamageError } from "@coracle/base/integrity";

/**
 * What can go wrong, and what to do.
 *
 * Calls, if nothing was done: `busy` (another change or transfer is under way; retry), `no-leader` (retry),
 * `overloaded` (retry later), `disk-full` (free space, and it goes on by itself), `too-large`, `unsafe` (the message
 * says what would be lost), `invalid` (the request can't be right), `not-transferred`, `removed` (this member no longer
 * belongs to the group), `stopped`.
 *
 * Read barriers: `lagging` (this member has not applied enough of the log in time; retry, or ask another member).
 *
 * Proposals that may still take effect: `indeterminate` (read before you retry).
 *
 * Disks: `corrupt` (open the member with `selfRepair`; if it is alone, restore a backup), `wrong-cluster` (mount the
 * right volume), `locked` (stop the other process), `failed` (an I/O error; restart on a working disk).
 */
export type RaftErrorCode =
  | "busy"
  | "no-leader"
  | "overloaded"
  | "disk-full"
  | "too-large"
  | "unsafe"
  | "not-transferred"
  | "removed"
  | "stopped"
  | "lagging"
  | "indeterminate"
  | "corrupt"
  | "wrong-cluster"
  | "locked"
  | "failed"
  | "invalid";

export class RaftError extends Error {
  override readonly name = "RaftError";
  readonly code: RaftErrorCode;

  constructor(code: RaftErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

const DAMAGE_ADVICE =
  "Nothing was changed. If the other members are intact, open this one with selfRepair. Otherwise restore a backup, or use ignoreDamage.";

/** An error in which `damageIn` finds the damage. */
export function corrupt(damage: Damage, advice = DAMAGE_ADVICE): RaftError {
  const cause = new DamageError(damage);
  return new RaftError("corrupt", `${cause.message} ${advice}`, { cause });
}

/** Throws if an invariant is broken. That is a defect in this package, never the user's mistake. */
export function assert(condition: unknown, invariant: string): asserts condition {
  if (!condition) throw new InvariantError(invariant);
}

class InvariantError extends Error {
  override readonly name = "InvariantError";
}
