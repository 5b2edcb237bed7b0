/** Reads the signatures that a partly signed input already has, so that they are kept. */
import { destinationOf } from "../address/scripts.ts";
import type { TxInput, TxOutput } from "../primitives/transaction.ts";
import { TransactionChecker } from "../script/checker.ts";
import { standardFlags } from "../script/flags.ts";
import { verifyScript } from "../script/interpreter.ts";
import { ScriptCursor } from "../script/parse.ts";
import { keysOf } from "../script/script-keys.ts";
import type { SpendContext } from "../script/spend-context.ts";
import type { SignatureData } from "./signature-data.ts";

/** Whether an input unlocks the output that it spends, with its own script and witness or with others. */
export function isInputValid(
  spending: SpendContext,
  index: number,
  { script, witness }: Pick<TxInput, "script" | "witness"> = spending.tx.inputs[index] as TxInput,
): boolean {
  const spent = (spending.spent[index] as TxOutput).script;
  return verifyScript({ script, witness, spent }, standardFlags, new TransactionChecker(spending, index)) === undefined;
}

/** Adds the scripts of an input and its valid signatures of a multisig script to `sigData`. */
export function addExistingSignatures(spending: SpendContext, index: number, sigData: SignatureData): void {
  const input = spending.tx.inputs[index] as TxInput;
  let stack = pushesOf(input.script);
  let script = (spending.spent[index] as TxOutput).script;
  if (destinationOf(script)?.kind === "scripthash" && stack.at(-1)?.length) {
    script = stack.at(-1) as Buffer;
    sigData.redeemScript ??= script;
    stack = stack.slice(0, -1);
  }
  const isWitness = destinationOf(script)?.kind === "witness_v0_scripthash" && input.witness.length > 0;
  if (isWitness) {
    script = input.witness.at(-1) as Buffer;
    sigData.witnessScript ??= script;
    stack = input.witness.slice(0, -1);
  }
  const scriptKeys = keysOf(script);
  if (scriptKeys?.required === undefined) return;
  const checker = new TransactionChecker(spending, index);
  for (const signature of stack) {
    const publicKey = scriptKeys.keys.find((key) => checker.checkEcdsa(signature, key, script, isWitness));
    if (publicKey) sigData.signatures.set(publicKey.toString("hex"), { publicKey, signature });
  }
}

/** What a script pushes, up to the first opcode that does something else. */
function pushesOf(script: Buffer): readonly Buffer[] {
  const items: Buffer[] = [];
  const cursor = new ScriptCursor(script);
  while (!cursor.atEnd && cursor.next() && cursor.data) items.push(cursor.data);
  return items;
}
