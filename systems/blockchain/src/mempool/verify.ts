/**
 * Checks the scripts of one transaction in the calling thread. Worker threads can check those of a large transaction
 * beforehand.
 */
import type { Coin } from "../chain/types.ts";
import type { Verifier } from "../consensus/verifier.ts";
import type { Transaction } from "../primitives/transaction.ts";
import { consensusFlags, standardFlags } from "../script/flags.ts";
import type { ScriptError } from "../script/script-error.ts";

export interface ScriptFault {
  readonly error: ScriptError;
  readonly input: number;
  /** Whether the script also breaks the rules for blocks, and not only those for relaying. */
  readonly isConsensus: boolean;
}

/**
 * Always verifies with the standard (relay) flags, as Bitcoin Core does. With fewer flags, a later soft fork could make
 * transactions in the pool invalid.
 */
export interface ScriptVerifier {
  verifyScripts(tx: Transaction, coins: readonly Coin[]): ScriptFault | undefined;
  /**
   * Has worker threads check the scripts, so that `verifyScripts` finds valid ones in the cache. Rejects if too much is
   * waiting for the threads.
   */
  verifyAhead(tx: Transaction, coins: readonly Coin[]): Promise<ScriptFault | undefined>;
}

/** Valid transactions are remembered, so that they are not checked again in a block. */
export function scriptVerifier(verifier: Pick<Verifier, "verify" | "verifyNow">): ScriptVerifier {
  const options = { flags: standardFlags, remember: true };
  return {
    verifyScripts(tx, spent) {
      const transaction = { tx, spent };
      const invalid = verifier.verifyNow(transaction, options);
      if (!invalid) return undefined;
      const isConsensus = verifier.verifyNow(transaction, { flags: consensusFlags }) !== undefined;
      return { error: invalid.error, input: invalid.input, isConsensus };
    },
    async verifyAhead(tx, spent) {
      const transactions = [{ tx, spent }];
      const invalid = await verifier.verify(transactions, options);
      if (!invalid) return undefined;
      const isConsensus = (await verifier.verify(transactions, { flags: consensusFlags })) !== undefined;
      return { error: invalid.error, input: invalid.input, isConsensus };
    },
  };
}
