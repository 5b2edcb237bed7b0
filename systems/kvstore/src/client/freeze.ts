/** The client's side of a freeze (server/commands/freeze.ts). */
import { messageOf } from "../errors.ts";

/** Sends `REPLACEMENT step ID` to one primary. */
export type SendFreeze = (step: "FREEZE" | "RENEW") => Promise<unknown>;

const RENEW_MS = 2000;

/**
 * Runs `save` while the primaries' writers wait, and rejects if they may have gone on. They keep waiting until the data
 * is replaced or the connections close. A server of an earlier version can't hold them.
 */
export async function whileFrozen(primaries: readonly SendFreeze[], save: () => Promise<unknown>): Promise<void> {
  const sendAll: SendFreeze = (step) => Promise.all(primaries.map((send) => send(step).catch(unlessUnknown)));
  await sendAll("FREEZE");
  // The last renewal reports a failure.
  const timer = setInterval(() => sendAll("RENEW").catch(() => {}), RENEW_MS);
  await save().finally(() => clearInterval(timer));
  await sendAll("RENEW");
}

export function unlessUnknown(error: unknown): void {
  if (!messageOf(error).includes("unknown subcommand")) throw error;
}
