/** Checks the members' room for a backup that is on the operator's machine, without sending it. */
import { type BackupContext, readOutput } from "@coracle/backup";
import { nothingChangedError } from "../cli/restore.ts";
import type { RestoreOutlook } from "../http/restore-messages.ts";
import { type ContentSize, checkRoom } from "../kv/restore-room.ts";
import { memberPods } from "./pods.ts";

/** Rejects with `no-space`. `fileHash` is that of `checkFile`. */
export async function requireRoom(context: BackupContext, backup: ContentSize, fileHash: string): Promise<void> {
  const outlook = await askForOutlook(context);
  // An interrupted upload has taken some of the room already.
  if (outlook?.staged?.label.startsWith(fileHash)) return;
  try {
    const warning = checkRoom(outlook?.members ?? [], backup);
    if (warning) context.log(warning);
  } catch (error) {
    throw nothingChangedError(error);
  }
}

/** Any member answers for all, also one that waits for a restore. */
async function askForOutlook(context: BackupContext): Promise<RestoreOutlook | undefined> {
  for (const pod of await memberPods(context)) {
    const ended = await readOutput(context, pod, ["whitewater", "snapshot", "room"]).catch(() => undefined);
    if (ended?.code === 0) return JSON.parse(ended.stdout);
  }
  return undefined;
}
