/** Warns when a sequencer is the only one in sync, because its disk then has the only copy of new blocks. */
import type { LogMetrics } from "@coracle/lease-log";
import type { Logger } from "@coracle/pod";

export function logProtection(id: string, logger: Logger): NonNullable<LogMetrics["inSyncChanged"]> {
  let wasAlone = false;
  return (members) => {
    const isAlone = members.length === 1 && members[0] === id;
    if (isAlone && !wasAlone)
      logger.warn(
        "this sequencer is alone: its disk has the only copy of new blocks. --min-in-sync 2 would stop it instead",
      );
    if (!isAlone && wasAlone) logger.info("new blocks are on several disks again", { inSync: members });
    wasAlone = isAlone;
  };
}
