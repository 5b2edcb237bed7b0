/** For `ignoreDamage`: makes a log that does not open usable again, and keeps a copy of it as it was. */
import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import { damageIn } from "@coracle/base/integrity";
import { metaOfNewGroup } from "./bootstrap.ts";
import { metaIfReadable } from "./driver/meta-file.ts";
import type { Settings } from "./driver/settings.ts";
import { Storage } from "./driver/storage.ts";

/** A log that has only lost its end keeps the rest. Any other damaged log starts again where the state is. */
export async function salvageLog({ dir, id, stateMachine, limits, logger }: Settings): Promise<void> {
  const applied = stateMachine.applied();
  const copy = `${dir}.damaged-${Date.now()}`;
  await cp(dir, copy, { recursive: true });
  logger.error({ copy, applied }, "going on with a damaged log: entries that the state does not include may be lost");
  const open = () => Storage.open(dir, limits, () => {}, { onLostTail: () => {} });
  const storage = await open().catch(async (error: unknown) => {
    if (!damageIn(error)) throw error;
    await rm(join(dir, "log"), { recursive: true });
    return open();
  });
  try {
    const stored = await metaIfReadable(dir);
    const meta = stored ?? metaOfNewGroup(id, applied.epoch);
    await storage.writeMeta(meta);
    const { runs, last } = (await storage.recover(applied, meta.freshDataId)).restored;
    // A complete disk without any entry would count as damaged again.
    if (last === 0) return await rm(join(dir, "meta.json"));
    await storage.writeMeta({ ...meta, epochSeen: Math.max(meta.epochSeen, runs.at(-1)?.epoch ?? applied.epoch) });
  } finally {
    await storage.close();
  }
}
