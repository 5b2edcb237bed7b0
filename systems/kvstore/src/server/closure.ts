/**
 * A store is closed once a standby has taken its place, or is about to. It then serves no data, and its log takes no entry,
 * so nothing expires, is evicted or moves. node/closure.ts keeps that state.
 */
import type { KvStoreError } from "../errors.ts";
import { ReplyError } from "../reply.ts";
import type { Args } from "./command.ts";
import { touchesData } from "./first-load.ts";
import { ALLOWED } from "./restore-gate.ts";
import { type Command, isPublishing } from "./session/command.ts";
import type { Session } from "./session/session.ts";

const MAX_REASON_BYTES = 512;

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
