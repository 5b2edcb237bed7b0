/** Which commands clients may run during an import: none that would take half a copy for the data, or change it. */
import type { ReplyError } from "../../reply.ts";
import { IMPORTING } from "../../store/apply/import-steps.ts";
import { type Args, fullNameOf, hasFlag } from "../command.ts";
import type { Command } from "../session/command.ts";
import { mayWrite } from "../session/may-write.ts";
import type { Session } from "../session/session.ts";

/** They may write to the log, but neither keys nor libraries. */
const ALLOWED = new Set(["import", "acl", "config", "script", "publish", "spublish"]);
/** Their flags don't tell that they copy or change all keys. */
const REFUSED = new Set(["snapshot", "clock|rebase"]);

function isRefused(session: Session, command: Command, args: Args): boolean {
  if (ALLOWED.has(command.name)) return false;
  if (REFUSED.has(fullNameOf(command, args)) || mayWrite(session, command, args)) return true;
  const reads = command.kind !== "session" || command.plan !== undefined || hasFlag(command, "readonly", args);
  return reads && !session.client.readsImport;
}

/** Call this only during an import. */
export function checkDuringImport(session: Session, command: Command, args: Args): ReplyError | undefined {
  const calls = command.name === "exec" ? session.transaction.queued : [{ command, args }];
  return calls.some((call) => isRefused(session, call.command, call.args)) ? IMPORTING : undefined;
}
