/** The leader's task that replicates its own settings as those of the whole rollup (`records/policy.ts`). */

import { isDeepStrictEqual } from "node:util";
import { defined } from "@coracle/base";
import { pause } from "@coracle/base/async";
import type { LogStatus } from "@coracle/lease-log";
import { MojaveError } from "../errors.ts";
import { recordNames } from "../records/names.ts";
import { type Policy, policyChange, policyIn, postsDataAfter } from "../records/policy.ts";
import type { LeaderTask } from "./task.ts";

export interface PolicyOptions {
  /** Undefined settings keep the rollup's current value. */
  readonly wanted: { readonly [Name in keyof Policy]?: Policy[Name] | undefined };
  /** Whether a standby sequencer runs an older version, and could take over. */
  readonly hasOlderStandby: () => boolean;
  /** All other sequencers that the leader knows of. */
  readonly standbys: () => readonly Pick<LogStatus["replicas"][number], "id" | "state">[];
}

const SETTINGS = "IDLE_*, BITCOIN_DATA and BITCOIN_CHECKS";
const HOUR_MS = 3_600_000;

export const createPolicyTask = ({ wanted, hasOlderStandby, standbys }: PolicyOptions): LeaderTask => ({
  name: "settings",
  isVital: false,
  async run({ records, record, chain, logger, signal }, onWorking) {
    const current = policyIn(records);
    const policy = { ...current, ...defined(wanted) };
    if (wanted.checksFrom === 0 && records.get(recordNames.activation))
      throw new MojaveError(
        "refused",
        "the checks can't be switched off, since nodes would stop. Unset BITCOIN_CHECKS",
      );
    const stopsData = policy.dataFrom !== current.dataFrom && !postsDataAfter(policy, chain.head.number);
    if (stopsData && records.get(recordNames.custody))
      throw new MojaveError(
        "refused",
        "the blocks' data can't be switched off with CUSTODY, since signers would sign no payout. Unset BITCOIN_DATA",
      );
    if (!isDeepStrictEqual(policy, current)) {
      // If an older standby took over, it would not find the new commitments, and would commit the same batches again.
      if (hasOlderStandby())
        throw new MojaveError("refused", `${SETTINGS} take effect once all sequencers are upgraded`);
      // A disconnected standby may be older too. A rollup with a policy record passed this check, or needed none.
      const unavailable = !records.get(recordNames.policy) && standbys().find(({ state }) => state === "connecting");
      if (unavailable)
        throw new MojaveError("refused", `${SETTINGS} take effect once ${unavailable.id} is back and upgraded`);
      await record([policyChange(policy)]);
      logger.info("the rollup's settings have changed", { ...policy, height: String(chain.head.number) });
    }
    onWorking?.();
    while (!signal.aborted) await pause(HOUR_MS, signal);
  },
});
