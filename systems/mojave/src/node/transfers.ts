/** A node's `moj_getTransfers`. It works while all sequencers are gone. */
import type { NodeService } from "@coracle/evm";
import { rollupOf } from "../bridge/ledger/rollup.ts";
import { GET_TRANSFERS, withRpcErrors } from "../bridge/status/methods.ts";
import { checkerStoreIn } from "../checks/accounting.ts";
import type { Checker } from "../checks/checker.ts";
import { checkedTransfers } from "../checks/transfers.ts";
import { MojaveError } from "../errors.ts";
import type { Stores } from "../integrity/stores.ts";
import { activationIn } from "../records/activation.ts";
import { finalityOf } from "../settlement/finality.ts";

export function transferMethods(
  { chain, records }: Pick<Stores, "chain" | "records">,
  checkerOf: () => Checker | undefined,
): NonNullable<NodeService["extension"]> {
  const store = checkerStoreIn(records);
  const find = (id: unknown) => {
    const [checker, activation] = [checkerOf(), activationIn(store)];
    if (!checker || !activation || checker.failure)
      throw new MojaveError(
        "unreachable",
        `A node shows transfers only while it checks the rollup against Bitcoin: ${checker?.status.reason ?? "it has no --bitcoin.url, or is starting"}`,
      );
    return checkedTransfers({ store, activation, rollup: rollupOf(chain), finalized: finalityOf(chain).finalized }, id);
  };
  return { methods: [GET_TRANSFERS], call: async (_, [id]) => withRpcErrors(() => find(id)) };
}
