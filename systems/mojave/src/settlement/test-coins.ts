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
/** In sat/vB. Regtest has no estimates, and by default Bitcoin Core has no fallback fee. */
const FEE_RATE = 2;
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
    let lastRefusal: string | undefined;
    while (!term.signal.aborted) {
      // Whether the committer has coins is unknown until it has read Bitcoin.
      const isKnown = term.records.get(recordNames.settlement) !== undefined;
      const refusal = chain === "regtest" && isKnown ? await fundIfEmpty(call, term) : undefined;
      if (refusal && refusal !== lastRefusal)
        term.logger.info("the Bitcoin node gives the committer no coins for tests", { reason: refusal });
      lastRefusal = refusal;
      onWorking?.();
      await (isKnown ? pause(pollMs, term.signal) : term.nextChange(pollMs));
    }
  },
});

/** Resolves with the node's refusal, if any. That is no fault: a node needs no wallet, and the committer says what it lacks. */
async function fundIfEmpty(call: Call, term: Term): Promise<string | undefined> {
  try {
    if (await lacksCoins(call, term)) await fund(call, term);
    return undefined;
  } catch (error) {
    if (error instanceof BitcoinError && error.code !== "unreachable") return error.message;
    throw error;
  }
}

async function lacksCoins(call: Call, { records, signal }: Term): Promise<boolean> {
  if (settlementStatus(records).balanceBtc > 0) return false;
  const id = records.get(recordNames.testCoins);
  if (!id) return true;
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
  const id = (await call("sendtoaddress", { address, amount: COINS, fee_rate: FEE_RATE }, signal)) as string;
  await record([[recordNames.testCoins, Buffer.from(id, "hex")]]);
  logger.info("the committer gets coins for tests", { address, transaction: id });
}
