/** Parses the JSON-RPC parameters of a payment: its outputs, inputs, change and fee. */
import { outPointKey, type TxOutput } from "../../primitives/transaction.ts";
import type { PaymentOutput } from "../../wallet/spend/build.ts";
import type { ChosenInput, PlanOptions } from "../../wallet/spend/planner.ts";
import { MAX_STANDARD_WEIGHT } from "../../wallet/spend/weights.ts";
import type { RpcContext } from "../context.ts";
import { throwInvalidParameter } from "../errors.ts";
import { optional, param, type ValuesOf } from "../method.ts";
import { inputOf, outpointOf } from "../methods/create-transaction.ts";
import { outputAt } from "../methods/raw-signing.ts";
import { typeOf } from "./address-type.ts";
import { feeOf, feeParameters, perByte } from "./fees.ts";
import { weightFromSolvingData } from "./solving-data.ts";

const flag = optional(param.boolean("true or false"));
const text = optional(param.string("text"));
const integer = optional(param.integer("a number"));
const objects = optional(param.list("objects", param.object("an object")));
const payers = optional(param.json("indexes of the outputs that pay the fee"));

/** Each method takes some of these in its options, and some have two names. */
export const planOptions = {
  ...feeParameters,
  feeRate: optional(param.amount("BTC per 1000 virtual bytes")),
  replaceable: flag,
  add_inputs: flag,
  include_unsafe: flag,
  minconf: integer,
  maxconf: integer,
  changeAddress: text,
  change_address: text,
  changePosition: integer,
  change_position: integer,
  change_type: text,
  includeWatching: flag,
  include_watching: flag,
  lockUnspents: flag,
  lock_unspents: flag,
  subtractFeeFromOutputs: payers,
  subtract_fee_from_outputs: payers,
  solving_data: optional(param.object("pubkeys, scripts and descriptors")),
  input_weights: objects,
  inputs: objects,
  locktime: optional(param.integer("height or time before which it is in no block", 0, 0xffffffff)),
  add_to_wallet: flag,
  psbt: flag,
};

export type GivenPlan = ValuesOf<typeof planOptions>;

/** Marks the outputs that carry the fee. They are named by index or by address. */
export function withFeePayers(
  outputs: readonly TxOutput[],
  given: unknown,
  scriptOf: (address: string) => Buffer | undefined,
): PaymentOutput[] {
  const payerIndexes = new Set<number>();
  const indexByScript = new Map(outputs.map(({ script }, index) => [script.toString("hex"), index] as const).reverse());
  const indexOf = (script: Buffer | undefined): number | undefined =>
    script && indexByScript.get(script.toString("hex"));
  for (const payer of payerList(given)) {
    const index = typeof payer === "number" ? payer : indexOf(scriptOf(String(payer)));
    if (index === undefined) continue;
    if (typeof payer === "number" && payerIndexes.has(index))
      throwInvalidParameter(`Invalid parameter, duplicated position: ${index}`);
    if (index < 0) throwInvalidParameter(`Invalid parameter, negative position: ${index}`);
    if (index >= outputs.length) throwInvalidParameter(`Invalid parameter, position too large: ${index}`);
    payerIndexes.add(index);
  }
  return outputs.map((output, index) => ({ ...output, paysFee: payerIndexes.has(index) }));
}

function payerList(given: unknown): readonly unknown[] {
  if (given === undefined || given === false) return [];
  if (given === true) return [0];
  return Array.isArray(given) ? given : throwInvalidParameter("Invalid parameter, expected an array of positions");
}

export function depthsOf({ minconf = 0, maxconf }: Pick<GivenPlan, "minconf" | "maxconf">) {
  if (minconf < 0) return throwInvalidParameter("Negative minconf");
  if (maxconf !== undefined && maxconf < minconf)
    return throwInvalidParameter(`maxconf can't be lower than minconf: ${maxconf} < ${minconf}`);
  return { minDepth: minconf, maxDepth: maxconf };
}

/** The options of a payment, apart from its inputs. */
export function planOf(given: GivenPlan, outputCount: number): PlanOptions {
  const changePosition = given.change_position ?? given.changePosition;
  if (changePosition !== undefined && (changePosition < 0 || changePosition > outputCount))
    return throwInvalidParameter("changePosition out of bounds");
  const changeAddress = given.change_address ?? given.changeAddress;
  if (changeAddress !== undefined && given.change_type !== undefined)
    return throwInvalidParameter("Cannot specify both change address and address type options");
  return {
    ...chosenFee(given),
    ...depthsOf(given),
    replaceable: given.replaceable,
    addInputs: given.add_inputs,
    includeUnsafe: given.include_unsafe,
    changeAddress,
    changePosition,
    changeType: given.change_type === undefined ? undefined : typeOf(given.change_type, "change"),
    lockCoins: given.lock_unspents ?? given.lockUnspents,
    lockTime: given.locktime ?? 0,
  };
}

function chosenFee(given: GivenPlan): Pick<PlanOptions, "feeRate" | "confirmationTarget"> {
  if (given.feeRate === undefined) return feeOf(given);
  if (given.fee_rate !== undefined)
    return throwInvalidParameter("Cannot specify both fee_rate (sat/vB) and feeRate (BTC/kvB)");
  if (given.conf_target !== undefined)
    return throwInvalidParameter(
      "Cannot specify both conf_target and feeRate. Please provide either a confirmation target in blocks for automatic fee estimation, or an explicit fee rate.",
    );
  if (given.estimate_mode !== undefined) return throwInvalidParameter("Cannot specify both estimate_mode and feeRate");
  return { feeRate: perByte(given.feeRate), confirmationTarget: undefined };
}

const MIN_INPUT_WEIGHT = 165;

/** The coins that the caller chose. Those of others are looked up in the chain and the mempool. */
export function chosenInputs(
  inputs: readonly Readonly<Record<string, unknown>>[],
  given: Pick<GivenPlan, "input_weights" | "solving_data" | "replaceable" | "locktime">,
  context: RpcContext,
): ChosenInput[] {
  // The highest sequence number that signals BIP 125, or that enables the lock time, or else the final one.
  const defaultSequence =
    (given.replaceable ?? true) ? 0xfffffffd : (given.locktime ?? 0) > 0 ? 0xfffffffe : 0xffffffff;
  const weights = [...(given.input_weights ?? []), ...inputs.filter((input) => input["weight"] !== undefined)];
  const givenWeights = weights.map((input) => ({ outpoint: outpointOf(input), weight: weightOf(input) }));
  const chosen = new Map<string, ChosenInput>();
  for (const input of inputs) {
    const { prevout: outpoint, sequence } = inputOf(input, defaultSequence);
    const givenWeight = givenWeights.find(
      (other) => other.outpoint.index === outpoint.index && other.outpoint.hash.equals(outpoint.hash),
    );
    const output = outputAt(context, outpoint);
    const weight =
      givenWeight?.weight ??
      (output && weightFromSolvingData(output.script, given.solving_data, context.chain.network));
    // As in Bitcoin Core, a duplicate input counts once.
    chosen.set(outPointKey(outpoint), { outpoint, sequence, weight, output });
  }
  return [...chosen.values()];
}

function weightOf({ weight }: Readonly<Record<string, unknown>>): number {
  if (typeof weight !== "number" || !Number.isInteger(weight))
    return throwInvalidParameter("Invalid parameter, missing weight key");
  if (weight < MIN_INPUT_WEIGHT)
    return throwInvalidParameter(
      "Invalid parameter, weight cannot be less than 165 (41 bytes (size of outpoint + sequence + empty scriptSig) * 4 (witness scaling factor)) + 1 (empty witness)",
    );
  if (weight > MAX_STANDARD_WEIGHT)
    return throwInvalidParameter(
      `Invalid parameter, weight cannot be greater than the maximum standard tx weight of ${MAX_STANDARD_WEIGHT}`,
    );
  return weight;
}
