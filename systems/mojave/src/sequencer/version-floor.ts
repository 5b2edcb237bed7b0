/**
 * Keeps older programs away from a rollup once its upgrade has ended: they could pay a withdrawal twice, or give out a
 * former deposit address. A sequencer gets the rollup in three ways, and each stops an older one:
 *
 * 1. From its own folder. Releases before 0.2.0 can't open rows with checksums.
 * 2. From the log. The entry with the floor has a version that they don't know (`command.ts`).
 * 3. From a snapshot or a backup, which has such a version once the records have the floor (`snapshot.ts`).
 *
 * Later releases compare the record with their own level (`requireVersion`).
 */
import { randomBytes } from "node:crypto";
import { pause } from "@coracle/base/async";
import { EMPTY, fromInteger, toInteger } from "@coracle/evm";
import type { LogStatus, ReplicatedLog } from "@coracle/lease-log";
import type { LeaderTask } from "../leader/task.ts";
import { recordNames } from "../records/names.ts";
import type { RecordChange } from "../records/records.ts";
import { SEQUENCER_VERSION } from "./command.ts";

const POLL_MS = 1_000;
const HOUR_MS = 3_600_000;

export const floorChange = (): RecordChange => [recordNames.minVersion, fromInteger(BigInt(SEQUENCER_VERSION))];

/** A sequencer that is neither connected nor in sync is not waited for: it is the one that must not come back old. */
export function areAllUpgraded({ id, inSync, replicas }: Pick<LogStatus, "id" | "inSync" | "replicas">): boolean {
  const connected = replicas.filter(({ state }) => state !== "connecting").map((replica) => replica.id);
  const versionOf = (name: string) => replicas.find((replica) => replica.id === name)?.commandsVersion ?? 0;
  return [...inSync, ...connected].every((name) => name === id || versionOf(name) >= SEQUENCER_VERSION);
}

/** Adds the records that an earlier release's rollup lacks, like a new one: the id of its backups, and the floor. */
export const createUpgradeTask = (log: Pick<ReplicatedLog, "status">): LeaderTask => ({
  name: "upgrade",
  isVital: false,
  async run({ records, record, nextChange, signal }, onWorking) {
    if (!records.get(recordNames.storeId))
      await record([[recordNames.storeId, Buffer.from(randomBytes(8).toString("hex"))]]);
    onWorking?.();
    while (!signal.aborted) {
      if (toInteger(records.get(recordNames.minVersion) ?? EMPTY) >= SEQUENCER_VERSION) await pause(HOUR_MS, signal);
      else if (areAllUpgraded(log.status())) await record([floorChange()]);
      else await nextChange(POLL_MS);
    }
  },
});
