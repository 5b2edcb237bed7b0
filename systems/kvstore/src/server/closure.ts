/**
 * A store is closed once a standby has taken its place, or is about to. It then serves no data, and its log takes no entry,
 * so nothing expires, is evicted or moves. node/closure.ts keeps that state.
 */
import type { ReplicatedLog } from "@coracle/lease-log";
import type { KvStoreError } from "../errors.ts";
import { ReplyError } from "../reply.ts";
import type { Args } from "./command.ts";
import { touchesData } from "./first-load.ts";
import { ALLOWED } from "./restore-gate.ts";
import { type Command, isPublishing } from "./session/command.ts";
import type { Session } from "./session/session.ts";

const MAX_REASON_BYTES = 512;

export interface Closure {
  /** Set while the store is closed. Its message is the clients' reply. */
  readonly refusal: KvStoreError | undefined;
  /** The member's log, which rejects with `refusal`. That stops what was admitted earlier, such as a running script. */
  readonly log: Pick<ReplicatedLog, "propose" | "readBarrier" | "isReplaying">;
  /** May be called more than once. */
  onClosed: ((refusal: KvStoreError) => void) | undefined;
  /** Closes the store, or opens it with `undefined`. True if this member is the primary, and nothing is left to wait for. */
  order(reason: string | undefined): boolean;
}

/** It becomes a part of an error reply, which is one line. */
export const reasonIn = (text: Buffer): string => text.toString("utf8", 0, MAX_REASON_BYTES).replace(/\p{Cc}/gu, " ");

const needsData = (command: Command, args: Args): boolean =>
  touchesData(command, args) && !ALLOWED.includes(command.name) && !isPublishing(command);

export function checkClosure(
  refusal: KvStoreError | undefined,
  { transaction }: Pick<Session, "transaction">,
  command: Command,
  args: Args,
): ReplyError | undefined {
  if (!refusal) return undefined;
  const calls = command.name === "exec" ? transaction.queued : [{ command, args }];
  return calls.some((call) => needsData(call.command, call.args)) ? new ReplyError(refusal.message) : undefined;
}
