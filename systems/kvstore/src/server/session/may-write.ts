/** Which commands may change data or reach other clients. */
import { type Args, hasFlag } from "../command.ts";
import type { Command } from "./command.ts";
import type { Session } from "./session.ts";

/** Whether the command may write. A script may, unless it is declared read-only. */
export function mayWrite(session: Session, command: Command, args: Args): boolean {
  if (command.kind === "write") return true;
  if (command.kind === "session" && command.onlyReads?.(session, args)) return false;
  return hasFlag(command, "write", args) || hasFlag(command, "may-replicate", args);
}
