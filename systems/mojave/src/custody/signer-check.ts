/** The leader's task that polls the bridge's multisig signers, so that a lost quorum shows before a payout needs it. */
import { pause } from "@coracle/base/async";
import { MojaveError } from "../errors.ts";
import type { LeaderTask, Term } from "../leader/task.ts";
import { recordNames } from "../records/names.ts";
import { overviewOf, querySigners } from "./overview.ts";
import { custodyIn, custodyRecords } from "./record.ts";

const POLL_MS = 10_000;

/** The task fails while too few can sign. It is not vital: the leader stays ready, and blocks and deposits go on. */
export const createSignerCheck = (urls: readonly string[]): LeaderTask => ({
  name: "signers",
  isVital: false,
  async run(term, onWorking) {
    do {
      const problem = await problemOf(urls, term);
      if (problem !== undefined) throw new MojaveError("unreachable", `${problem}. See: mojave-sequencer custody`);
      onWorking?.();
    } while (await pause(POLL_MS, term.signal));
  },
});

async function problemOf(urls: readonly string[], { records, signal }: Term): Promise<string | undefined> {
  // Without a vault nobody has to sign. A bridge without an address reports that itself.
  if (custodyIn(records) === undefined || !records.get(recordNames.bridgeAddress)) return undefined;
  return overviewOf(custodyRecords(records), await querySigners(urls, signal)).problem;
}
