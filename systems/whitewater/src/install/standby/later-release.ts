/**
 * Notices what only a later release can have written. Members skip what they don't know, and ask each other before they
 * use anything new. A source can't ask its standby, which would then hold other data without a sign.
 */
import { BackupError } from "@coracle/backup";
import { AUTH_ENVELOPE_TYPE, authEnvelope } from "../../accounts/commands.ts";
import { systemCode } from "../../errors.ts";
import { decodeReporting, type Message } from "../../proto/message.ts";
import { TIME_FIELD } from "../../store/command-time.ts";
import { commandNameOf, commands } from "../../store/commands.ts";
import type { ReplayedEntry } from "../replay.ts";

export const laterReleaseError = (what: string): BackupError =>
  new BackupError("refused", `${what} is from a later release of whitewater: upgrade the standby first.`);

export function refuseLaterEntries(entries: readonly ReplayedEntry[]): void {
  const later = entries.find(({ data }) => data.length > 0 && !isKnown(data));
  if (later) throw laterReleaseError(`Entry ${later.index} of the log`);
}

function isKnown(command: Uint8Array): boolean {
  let hasUnknownField = false;
  const decode = <T>(type: Message<T>, bytes: Uint8Array): T =>
    decodeReporting(type, bytes.subarray(1), (number) => {
      hasUnknownField ||= number !== TIME_FIELD;
    });
  try {
    const body = command[0] === AUTH_ENVELOPE_TYPE ? decode(authEnvelope, command).command : command;
    const name = commandNameOf(body);
    if (name === undefined) return false;
    const type = commands[name][1] as Message<unknown>;
    // etcd's requests are logged as their clients sent them, with any fields that the source has ignored too.
    if (type.name.startsWith("whitewater.")) decode(type, body);
    return !hasUnknownField;
  } catch (error) {
    // Members log only what they could decode.
    if (systemCode(error) === "malformed") return false;
    throw error;
  }
}
