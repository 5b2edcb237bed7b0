/** On regtest, funds the wallet that pays for the rollup's commitments from the Bitcoin node's own wallet. */

import { pause } from "@coracle/base/async";
import { BitcoinError } from "../bitcoin/errors.ts";
import { bitcoinKey, taprootOf } from "../bitcoin/keys.ts";
import { type BitcoinAddress, type Call, rpcOf } from "../bitcoin/rpc.ts";
import { sealingOf } from "../leader/rotation.ts";
import type { LeaderTask, Term } from "../leader/task.ts";
import { recordNames } from "../records/names.ts";
import { settlementStatus } from "./status.ts";

/** Each commitment costs a few thousand satoshis. */
const COINS = 1;
const POLL_MS = 5_000;
const UNKNOWN_TRANSACTION = -5;

/**
 * Requests the coins once for each chain: a node that has lost its disk begins another one. A leader that crashes
 * before recording this requests them again, which does no harm.
 */
export const createTestCoins = (
  address: BitcoinAddress,
  call: Call = rpcOf(address),
  pollMs = POLL_MS,
): LeaderTask => ({
  name: "test coins",
  isVital: false,
  run: async (term, onWorking) => {
    const { chain } = (await call("getblockchaininfo", [], term.signal)) as { readonly chain: string };
    while (!term.signal.aborted) {
      if (chain === "regtest" && (await lacksCoins(call, term))) await fund(call, term);
      onWorking?.();
      await pause(pollMs, term.signal);
    }
  },
});

async function lacksCoins(call: Call, { records, signal }: Term): Promise<boolean> {
  const id = records.get(recordNames.testCoins);
  if (!id) return true;
  if (settlementStatus(records).balanceBtc > 0) return false;
  try {
    const known = await call("gettransaction", [Buffer.from(id).toString("hex")], signal);
    return (known as { readonly confirmations: number }).confirmations < 0;
  } catch (error) {
    if (error instanceof BitcoinError && error.rpcCode === UNKNOWN_TRANSACTION) return true;
    throw error;
  }
}

async function fund(call: Call, term: Term): Promise<void> {
  const { signal, record, logger } = term;
  const { address } = taprootOf(bitcoinKey(sealingOf(term).key, "commitments"), "regtest");
  const id = (await call("sendtoaddress", [address, COINS], signal)) as string;
  await record([[recordNames.testCoins, Buffer.from(id, "hex")]]);
  logger.info("the committer gets coins for tests", { address, transaction: id });
}
