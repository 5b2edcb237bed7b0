/** Adds a command to the log, and converts the log's errors to those of this program. */
import type { ReplicatedLog } from "@coracle/lease-log";
import { codeOf, MojaveError, messageOf } from "../errors.ts";
import { type Command, encodeCommand } from "./command.ts";
import type { Outcome } from "./state.ts";

/** The errors with which the term is over, or about to be. After any other error it continues. */
const TERM_END_CODES = ["not-primary", "indeterminate", "closed", "failed"];

/**
 * Resolves once every in-sync sequencer has the command.
 *
 * Rejects with `not-leader` if the term is over. The command may still take effect; the next leader will see whether it
 * did. Rejects with `refused` if it has no effect.
 */
export async function propose(log: Pick<ReplicatedLog, "propose">, command: Command): Promise<void> {
  const { refused } = await log.propose(encodeCommand(command)).then(
    (outcome) => outcome as Outcome,
    (cause: unknown) => {
      const isOver = TERM_END_CODES.includes(codeOf(cause) ?? "");
      throw new MojaveError(isOver ? "not-leader" : "refused", messageOf(cause), { cause });
    },
  );
  if (refused !== undefined) throw new MojaveError("refused", refused);
}
