/**
 * Finds transactions in blocks that spend the same inputs as our unconfirmed transactions.
 *
 * The history of our own scripts shows everything that spends our coins. But a transaction may also have inputs of
 * other people, for instance one from a PSBT. That history does not show if one of those inputs was spent elsewhere
 * while this node was off.
 */
import { outPointKey, type Transaction } from "../primitives/transaction.ts";
import type { ConfirmedTransaction, WalletChain } from "./ports.ts";

/** The maximum number of transactions to check per script, so that a busy one does not mean reading the whole chain. */
const MAX_CHECKED_TRANSACTIONS = 10_000;

export async function conflictsOf(
  chain: WalletChain,
  isOurs: (script: Buffer) => boolean,
  transactions: readonly Transaction[],
): Promise<ConfirmedTransaction[]> {
  const conflicts: ConfirmedTransaction[] = [];
  for (const { prevout } of transactions.flatMap(({ inputs }) => inputs)) {
    const parent = await chain.transaction(prevout.hash);
    const script = parent?.outputs[prevout.index]?.script;
    const spender = script && !isOurs(script) ? await spenderOf(chain, script, outPointKey(prevout)) : undefined;
    if (spender) conflicts.push(spender);
  }
  return conflicts;
}

async function spenderOf(
  chain: WalletChain,
  script: Buffer,
  outpoint: string,
): Promise<ConfirmedTransaction | undefined> {
  let count = 0;
  for await (const confirmed of chain.historyOf(script, 0)) {
    if (confirmed.transaction.inputs.some(({ prevout }) => outPointKey(prevout) === outpoint)) return confirmed;
    if (++count === MAX_CHECKED_TRANSACTIONS) return undefined;
  }
  return undefined;
}
