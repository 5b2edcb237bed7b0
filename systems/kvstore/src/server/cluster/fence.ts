/**
 * Recognizes the TRYAGAIN error with which the store refuses a key whose hash slot migrated while its command was
 * queued (store/fence.ts). Such a command has changed nothing, so it can still be redirected.
 */
import { KvStoreError } from "../../errors.ts";
import { type Reply, ReplyError } from "../../reply.ts";
import type { Shards } from "../../shards/types.ts";

const FENCED = /^TRYAGAIN slot \d+ /;

export const isFenced = (reply: Reply): boolean => reply instanceof ReplyError && FENCED.test(reply.message);

/** The same refusal, for a command that is stopped before it reaches the store. */
export const fenceReply = (slot: number): ReplyError =>
  new ReplyError(`TRYAGAIN slot ${slot} goes to another shard; nothing was changed`);

export const isFrozen = (shards: Shards, slot: number): boolean =>
  shards.isHandingOver && shards.route(slot, true).kind === "wait";

/** The error that ends a proposal with this reply. Nothing that its plan did is kept. */
export const ended = ({ message }: ReplyError): KvStoreError => new KvStoreError("ended", message);

/** Ends a script or a transaction as a whole if one of its commands was refused so. */
export function endIfFenced(reply: Reply): void {
  if (isFenced(reply)) throw ended(reply as ReplyError);
}
