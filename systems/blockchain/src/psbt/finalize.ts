/** Finalized PSBT inputs, and extracting the signed transaction from them (BIP 174). */
import { ByteReader, ByteWriter } from "../primitives/bytes.ts";
import type { Transaction, TxInput } from "../primitives/transaction.ts";
import { inputField, inputRows } from "./fields.ts";
import type { Field, FieldMap } from "./maps.ts";
import { isFinal, type Psbt } from "./psbt.ts";

/** The parts of an input that make it valid. */
export type InputScripts = Pick<TxInput, "script" | "witness">;

const nothing = Buffer.alloc(0);

/** The signed transaction. Undefined unless every input is final. */
export function extractTransaction({ transaction, inputs }: Psbt): Transaction | undefined {
  if (!inputs.every(isFinal)) return undefined;
  return {
    ...transaction,
    inputs: transaction.inputs.map((input, index) => ({ ...input, ...finalScripts(inputs[index]!) })),
  };
}

/** The script and witness of a final input. */
export function finalScripts(map: FieldMap): InputScripts {
  const witness = map.get(inputField.finalWitness);
  const reader = witness && new ByteReader(witness);
  return {
    script: map.get(inputField.finalScript) ?? nothing,
    witness: reader ? reader.list(1, () => reader.varBytes()) : [],
  };
}

/** BIP 174: a final input keeps only the spent outputs and unknown fields. */
export function finalMap(map: FieldMap, { script, witness }: InputScripts): FieldMap {
  const isUtxo = ({ key }: Field): boolean => key[0] === inputField.nonWitnessUtxo || key[0] === inputField.witnessUtxo;
  const kept = map.filter((field) => isUtxo(field) || !inputRows.some(({ type }) => type === field.key[0]));
  const scripted = script.length > 0 ? kept.with(inputField.finalScript, script) : kept;
  if (witness.length === 0) return scripted;
  const bytes = new ByteWriter();
  bytes.list(witness, (item) => bytes.varBytes(item));
  return scripted.with(inputField.finalWitness, bytes.take());
}
