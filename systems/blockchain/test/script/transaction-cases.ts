/** Rows of Bitcoin Core's transaction tests: `[[[id, index, script, amount?]…], transaction, flags]`. */

import { checkTransaction } from "../../src/consensus/transaction-checks.ts";
import { hashFromText } from "../../src/primitives/hash.ts";
import { decodeTransaction, outPointKey, type Transaction, type TxOutput } from "../../src/primitives/transaction.ts";
import { TransactionChecker } from "../../src/script/checker.ts";
import { scriptFlag } from "../../src/script/flags.ts";
import { verifyScript } from "../../src/script/interpreter.ts";
import { SpendContext } from "../../src/script/spend-context.ts";
import { assemble } from "./assembly.ts";

export interface TransactionCase {
  readonly tx: Transaction;
  readonly spent: readonly TxOutput[];
  readonly flags: string;
}

export function readTransactionCase(row: readonly unknown[]): TransactionCase {
  const [prevouts, hex, flags] = row as [[string, number, string, number?][], string, string];
  const outputs = new Map<string, TxOutput>();
  for (const [id, index, script, value] of prevouts) {
    const point = { hash: hashFromText(id) as Buffer, index: index >>> 0 };
    outputs.set(outPointKey(point), { value: value ?? 0, script: assemble(script) });
  }
  const tx = decodeTransaction(Buffer.from(hex, "hex"));
  const spent = tx.inputs.map(({ prevout }) => outputs.get(outPointKey(prevout)) as TxOutput);
  return { tx, spent, flags };
}

/** Whether the transaction is valid regardless of the coins that it spends. */
export const isWellFormed = ({ tx }: TransactionCase): boolean => checkTransaction(tx) === undefined;

/** Whether the scripts of all inputs succeed. */
export function scriptsPass({ tx, spent }: TransactionCase, flags: number): boolean {
  const spending = new SpendContext(tx, spent);
  return tx.inputs.every((input, i) => {
    const checked = { script: input.script, witness: input.witness, spent: (spent[i] as TxOutput).script };
    return verifyScript(checked, flags, new TransactionChecker(spending, i)) === undefined;
  });
}

/** Removes flags that need another flag which is missing. */
export function trimFlags(flags: number): number {
  const trimmed = flags & scriptFlag.P2SH ? flags : flags & ~scriptFlag.WITNESS;
  return trimmed & scriptFlag.WITNESS ? trimmed : trimmed & ~scriptFlag.CLEANSTACK;
}

/** Adds the flags that the given ones need. */
export function fillFlags(flags: number): number {
  const filled = flags & scriptFlag.CLEANSTACK ? flags | scriptFlag.WITNESS : flags;
  return filled & scriptFlag.WITNESS ? filled | scriptFlag.P2SH : filled;
}
