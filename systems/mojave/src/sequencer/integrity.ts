/** What a sequencer reports about its stored data. */

import type { Damage } from "@coracle/base/integrity";
import type { DataGuard } from "@coracle/lease-log";
import type { IntegritySource } from "@coracle/pod";
import { codeOf, MojaveError } from "../errors.ts";
import type { Sequencer } from "./open.ts";

/**
 * Its digests are block hashes by height, which nodes have too. They don't show the leader's comparison of the records,
 * so a check in which that has left a standby out fails. `opened` returns undefined until the data is open.
 */
export const integrityOf = (guard: DataGuard, opened: () => Sequencer | undefined): IntegritySource => ({
  onDamage: (damage) => guard.onDamage(damage),
  problem: () => guard.problem(),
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

/** A failed log needs a restart, unless it waits for the operator to skip an entry. A full disk is not the entry's fault. */
export const needsRestart = (refusal: Error, reported: Damage | undefined): boolean =>
  codeOf(refusal) === "failed" && (codeOf(refusal.cause) === "disk" || !reported?.problem.includes("skip"));
