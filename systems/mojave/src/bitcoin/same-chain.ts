/**
 * Ties a rollup to one chain of Bitcoin. The bridge's key is valid on all of them, so a node of another chain would look
 * like a reorganisation, and its worthless payments like deposits.
 */
import type { Term } from "../leader/task.ts";
import { recordNames } from "../records/names.ts";
import { decodeLedger } from "../settlement/ledger.ts";
import type { Bitcoin } from "./client.ts";
import { BitcoinError } from "./errors.ts";

/**
 * Returns a client for the term whose `tip` rejects with `foreign` if the node has another chain than the first node
 * had. Every round of work begins with that call.
 */
export function onSameChain(given: Bitcoin, term: Pick<Term, "signal" | "records" | "record">): Bitcoin {
  const bitcoin = given.until(term.signal);
  let checked: string | undefined;
  return {
    async tip() {
      const tip = await bitcoin.tip();
      const name = `${tip.chain} ${tip.hash}`;
      if (name !== checked) await requireChain(term, tip.chain, await bitcoin.hashAt(0));
      checked = name;
      return tip;
    },
    hashAt: (height) => bitcoin.hashAt(height),
    block: (place) => bitcoin.block(place),
    isSpent: (outpoint) => bitcoin.isSpent(outpoint),
    send: (transaction) => bitcoin.send(transaction),
    feeRate: (withinBlocks) => bitcoin.feeRate(withinBlocks),
    until: (signal) => onSameChain(bitcoin, { ...term, signal }),
  };
}

async function requireChain(
  { records, record }: Pick<Term, "records" | "record">,
  name: string,
  genesis: string | undefined,
) {
  const found = `${name} ${genesis}`;
  const recorded = records.get(recordNames.bitcoinChain);
  const ledger = records.get(recordNames.settlement);
  // A rollup that began without this record has at least the chain's name in its ledger.
  const wanted = recorded ? Buffer.from(recorded).toString() : ledger && decodeLedger(ledger).chain;
  if (wanted !== undefined && wanted !== (recorded ? found : name))
    throw new BitcoinError(
      "foreign",
      `The Bitcoin node has the chain ${found}, but this rollup is on ${wanted}. Nothing of it was believed. Correct BITCOIN_URL.`,
    );
  if (!recorded) await record([[recordNames.bitcoinChain, Buffer.from(found)]]);
}
