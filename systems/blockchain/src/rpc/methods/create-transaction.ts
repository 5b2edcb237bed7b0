/** JSON-RPC methods that create raw transactions and PSBTs from given inputs and outputs, without a wallet. */
import type { AddressPrefixes } from "../../address/prefixes.ts";
import {
  encodeTransaction,
  type OutPoint,
  type Transaction,
  type TxInput,
  type TxOutput,
} from "../../primitives/transaction.ts";
import { createPsbt, formatPsbt } from "../../psbt/psbt.ts";
import { op } from "../../script/opcodes.ts";
import { pushOf } from "../../script/parse.ts";
import { inSlices, mapSteps, type Steps } from "../../time-slices.ts";
import { type RpcMethod, rpc } from "../context.ts";
import { RpcError } from "../errors.ts";
import { param, type ValuesOf, withDefault } from "../method.ts";
import { addressScript, isObject, satoshis } from "../values.ts";

const FINAL_SEQUENCE = 0xffffffff;
/** The highest sequence number that signals replace-by-fee (BIP 125). The next only enables the lock time. */
const MAX_REPLACEABLE_SEQUENCE = 0xfffffffd;
const MAX_NONFINAL_SEQUENCE = 0xfffffffe;

/** A million bytes, divided by the 31 of the smallest usual output. */
const MAX_OUTPUTS = 32_258;

const parameters = {
  inputs: param.list("what to spend", param.object("txid, vout and maybe sequence")),
  outputs: param.json("BTC by address, and data in hexadecimal under `data`; one object, or a list of such"),
  locktime: withDefault(param.integer("height or time before which it is in no block", 0, FINAL_SEQUENCE), 0),
  replaceable: withDefault(param.boolean("may be replaced (BIP 125)"), true),
  version: withDefault(param.integer("its version", 1, 3), 2),
};

/** Reads an object with `txid` and `vout`. Throws RpcError. */
export function outpointOf({ txid, vout }: Readonly<Record<string, unknown>>): OutPoint {
  const hash = param.hash("").read(txid, "txid");
  if (typeof vout !== "number") throw new RpcError("invalidParameter", "Invalid parameter, missing vout key");
  const index = param.integer("").read(vout, "vout");
  if (index < 0) throw new RpcError("invalidParameter", "Invalid parameter, vout cannot be negative");
  return { hash, index };
}

export function inputOf(given: Readonly<Record<string, unknown>>, defaultSequence: number): TxInput {
  const { sequence = defaultSequence } = given;
  if (typeof sequence !== "number" || !Number.isInteger(sequence) || sequence < 0 || sequence > FINAL_SEQUENCE)
    throw new RpcError("invalidParameter", "Invalid parameter, sequence number is out of range");
  return { prevout: outpointOf(given), script: Buffer.alloc(0), sequence, witness: [] };
}

export function* outputsOf(given: unknown, prefixes: AddressPrefixes): Steps<TxOutput[]> {
  const names = Array.isArray(given) ? given : Object.keys(isObject(given) ? given : throwNotPairs());
  if (names.length > MAX_OUTPUTS)
    throw new RpcError(
      "invalidParameter",
      `Invalid parameter, no block has room for more than ${MAX_OUTPUTS} payments`,
    );
  const usedKeys = new Set<string>();
  return yield* mapSteps(
    Array.isArray(given) ? given.map(pairOf) : Object.entries(given as object),
    ([name, value]) => {
      const output = name === "data" ? dataOutput(value) : payment(name, value, prefixes);
      const sizeBefore = usedKeys.size;
      if (usedKeys.add(name === "data" ? name : output.script.toString("hex")).size > sizeBefore) return output;
      const problem = name === "data" ? "duplicate key" : "duplicated address";
      throw new RpcError("invalidParameter", `Invalid parameter, ${problem}: ${name}`);
    },
  );
}

const throwNotPairs = (): never => {
  throw new RpcError("invalidParameter", "Invalid parameter, outputs are pairs of an address and an amount");
};

function pairOf(output: unknown): readonly [name: string, value: unknown] {
  const [pair, another] = isObject(output) ? Object.entries(output) : [];
  return pair && !another ? pair : throwNotPairs();
}

const dataOutput = (value: unknown): TxOutput => {
  const data = param.hex("", "invalidParameter").read(value, "Data");
  return { value: 0, script: Buffer.concat([Buffer.of(op.OP_RETURN), pushOf(data)]) };
};

function payment(address: string, amount: unknown, prefixes: AddressPrefixes): TxOutput {
  const script = addressScript(address, prefixes, `Invalid Bitcoin address: ${address}`);
  return { value: satoshis(param.amount("").read(amount, "Amount")), script };
}

function* createTransaction(values: ValuesOf<typeof parameters>, prefixes: AddressPrefixes): Steps<Transaction> {
  const { inputs, outputs, locktime: lockTime, replaceable, version } = values;
  const defaultSequence = replaceable
    ? MAX_REPLACEABLE_SEQUENCE
    : lockTime > 0
      ? MAX_NONFINAL_SEQUENCE
      : FINAL_SEQUENCE;
  const txInputs = yield* mapSteps(inputs, (input) => inputOf(input, defaultSequence));
  if (replaceable && txInputs.length > 0 && txInputs.every(({ sequence }) => sequence > MAX_REPLACEABLE_SEQUENCE))
    throw new RpcError(
      "invalidParameter",
      "Invalid parameter combination: Sequence number(s) contradict replaceable option",
    );
  return { version, inputs: txInputs, outputs: yield* outputsOf(outputs, prefixes), lockTime };
}

const CATEGORY = "Rawtransactions";

export const createTransactionMethods: readonly RpcMethod[] = [
  rpc(
    "createrawtransaction",
    CATEGORY,
    "creates an unsigned transaction",
    parameters,
    async ({ chain }, values, { signal }) =>
      encodeTransaction(await inSlices(createTransaction(values, chain.network), signal)).toString("hex"),
  ),
  rpc("createpsbt", CATEGORY, "creates an unsigned PSBT", parameters, async ({ chain }, values, { signal }) =>
    formatPsbt(createPsbt(await inSlices(createTransaction(values, chain.network), signal))),
  ),
];
