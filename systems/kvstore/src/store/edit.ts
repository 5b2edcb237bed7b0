/** The type of a write command's implementation (an "edit"): it changes the keyspace and returns the reply. */
import type { Reply } from "../reply.ts";
import type { Keyspace } from "./keyspace.ts";

/** `isV2`: the edit was logged with `V2_SUFFIX`. */
export type Edit = (space: Keyspace, args: readonly Buffer[], isV2?: boolean) => Reply;

/**
 * A command with options of Redis 8 or Valkey 9 is logged with this after its name. Under the plain name these options
 * stay errors: an older primary logs such a call too, and has told its client that nothing was changed.
 */
export const V2_SUFFIX = "-v2";

/** Names the keyspace events, separated by spaces, of the changes that the operation makes from now on. */
export function reportAs(space: Keyspace, event: string): void {
  const { operation } = space;
  if (operation && operation.event !== event) space.operation = { ...operation, event };
}

/** The event of a removal that clients are not told of, since the key gets a new value at once. */
export const REPLACED = "replaced";

/** Makes room for a result of `size` members. Only an empty result counts as a deletion. */
export function clearDestination(space: Keyspace, key: Buffer, size: number): void {
  const { operation } = space;
  if (size > 0) reportAs(space, REPLACED);
  space.remove(key);
  space.operation = operation;
}
