/**
 * Pins a rollup to one Bitcoin network. The bridge's key is valid on all of them, so a node of another network would
 * look like a reorganisation, and its worthless payments like deposits.
 */

import { type Bitcoin, type BlockRef, forwardTo } from "../bitcoin/client.ts";
import { BitcoinError } from "../bitcoin/errors.ts";
import { decodeLocator } from "../bitcoin/follow.ts";
import type { Term } from "../leader/task.ts";
import { recordNames } from "../records/names.ts";
import { decodeLedger } from "./ledger.ts";

/** Bitcoin's coinbase maturity. */
export const FINAL_DEPTH = 100;

/**
 * Returns a client for the term whose `tip` rejects with `foreign` if the node has another chain than the first node
 * had. Every round of work begins with that call.
 */
export function onSameChain(anyChainBitcoin: Bitcoin, term: Pick<Term, "signal" | "records" | "record">): Bitcoin {
  const bitcoin = anyChainBitcoin.until(term.signal);
  let checkedTip: string | undefined;
  return {
    ...forwardTo(bitcoin),
    async tip() {
      const tip = await bitcoin.tip();
      const name = `${tip.chain} ${tip.hash}`;
      if (name !== checkedTip) await requireChain(term, bitcoin, tip.chain);
      checkedTip = name;
      return tip;
    },
    until: (signal) => onSameChain(bitcoin, { ...term, signal }),
  };
}

async function requireChain({ records, record }: Pick<Term, "records" | "record">, bitcoin: Bitcoin, name: string) {
  const found = `${name} ${await bitcoin.hashAt(0)}`;
  const recorded = records.get(recordNames.bitcoinChain);
  const ledger = records.get(recordNames.settlement);
  // A rollup that began without this record has at least the chain's name in its ledger.
  const expectedChain = recorded ? Buffer.from(recorded).toString() : ledger && decodeLedger(ledger).chain;
  if (expectedChain !== undefined && expectedChain !== (recorded ? found : name))
    throw new BitcoinError(
      "foreign",
      `The Bitcoin node has the chain ${found}, but this rollup is on ${expectedChain}. Nothing of it was believed. Correct BITCOIN_URL.`,
    );
  const storedLocator = records.get(recordNames.bridgeLocator);
  const locator = storedLocator && decodeLocator(storedLocator);
  const startBlock = locator?.at(-1) as BlockRef;
  // Forks of mainnet share its name and genesis, so also compare the bridge's first block once that is final. Before
  // the network is first recorded, compare it on all but regtest, which may have been reset.
  if (
    locator &&
    (recorded ? name === "main" && locator[0].height - startBlock.height >= FINAL_DEPTH : name !== "regtest")
  )
    await requireBlock(bitcoin, startBlock);
  if (!recorded) await record([[recordNames.bitcoinChain, Buffer.from(found)]]);
}

async function requireBlock(bitcoin: Bitcoin, { height, hash }: BlockRef): Promise<void> {
  const found = await bitcoin.hashAt(height);
  if (found === hash) return;
  throw new BitcoinError(
    found ? "foreign" : "syncing",
    `The Bitcoin node lacks block ${hash} at height ${height}, where the bridge began. Nothing of it was believed. Let it catch up, or correct BITCOIN_URL.`,
  );
}
