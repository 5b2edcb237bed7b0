/** What a sequencer reports about its stored data. */

import type { DataGuard } from "@coracle/lease-log";
import type { IntegritySource } from "@coracle/pod";
import { MojaveError } from "../errors.ts";
import type { Sequencer } from "./open.ts";

/**
 * Its digests are block hashes by height, which nodes have too. They don't show the leader's comparison of the records,
 * so a check in which that has left a standby out fails. `opened` returns undefined until the data is open.
 */
export const integrityOf = (guard: DataGuard, opened: () => Sequencer | undefined): IntegritySource => ({
  onDamage: (damage) => guard.onDamage(damage),
  problem: () => guard.problem(),
  copiedBytes: () => guard.copiedBytes(),
  copyTotalBytes: () => guard.copyTotalBytes?.(),
  digests() {
    const sequencer = opened();
    return sequencer?.node.chain.digests(sequencer.id) ?? [];
  },
  async check(pace) {
    await guard.check(pace);
    const status = opened()?.log.status();
    if (status?.primary === undefined)
      throw new MojaveError("refused", "nobody leads, so the records were not compared");
    const compared = guard.digests().map(({ member }) => member);
    const missed = status.replicas.find(({ id, state }) => state !== "connecting" && !compared.includes(id));
    if (missed) throw new MojaveError("refused", `the records were not compared with those of ${missed.id}`);
  },
});
