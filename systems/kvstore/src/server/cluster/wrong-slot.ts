/**
 * Recognizes the TRYAGAIN error with which the store refuses a key whose hash slot migrated while its command was
 * queued (store/keyspaces/slot-ownership.ts). Such a command has changed nothing, so it can still be redirected.
 */
import { KvStoreError } from "../../errors.ts";
import { type Reply, ReplyError } from "../../reply.ts";
import type { Shards } from "../../shards/types.ts";

const WRONG_SLOT = /^TRYAGAIN slot \d+ /;

export const isWrongSlot = (reply: Reply): boolean => reply instanceof ReplyError && WRONG_SLOT.test(reply.message);

/** The same refusal, for a command that is stopped before it reaches the store. */
export const wrongSlotReply = (slot: number): ReplyError =>
  new ReplyError(`TRYAGAIN slot ${slot} goes to another shard; nothing was changed`);

/** Whether writes to the slot must wait, because it is being handed over to another shard. */
export const isFrozen = (shards: Shards, slot: number): boolean =>
  shards.isHandingOver && shards.route(slot, true).kind === "wait";

/** The error that aborts a script or transaction with this reply. None of its writes are kept. */
export const abortError = ({ message }: ReplyError): KvStoreError => new KvStoreError("ended", message);

/** Ends a script or a transaction as a whole if one of its commands got the wrong-slot error. */
export function abortIfWrongSlot(reply: Reply): void {
  if (isWrongSlot(reply)) throw abortError(reply as ReplyError);
}
