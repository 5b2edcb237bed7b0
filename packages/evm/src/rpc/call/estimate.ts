/** `eth_estimateGas`: searches for the lowest gas limit with which a call succeeds. */
import { InvalidTransaction } from "../../execute/errors.ts";
import { GAS_PER_BLOB, MAX_TRANSACTION_GAS } from "../../forks/rules.ts";
import type { TransactionResult } from "../../types.ts";
import { failed } from "../errors.ts";
import { type CallArguments, feesOf } from "./arguments.ts";
import type { BlockState, CallExecutor, CallSettings, PreparedCall } from "./caller.ts";
import { layerOverrides } from "./layer-overrides.ts";
import { outputOf } from "./revert.ts";

const TRANSFER_GAS = 21_000n;
const CALL_STIPEND = 2_300n;
/** Wallets add a fifth or more, so a more exact result would not be worth further executions. */
const TOLERANCE = 0.015;

/** Returns the lowest gas limit that suffices, or up to 1.5 % more. If no limit does, throws the call's error. */
export function estimateGas(
  caller: CallExecutor,
  base: BlockState,
  args: CallArguments,
  settings: CallSettings = {},
): bigint {
  const call = caller.prepare(base, args, { deadline: caller.deadline(), ...settings });
  const highest = highestGas(caller, base, args, settings, call);
  if (isTransfer(base, call, settings) && highest >= TRANSFER_GAS && succeedsWith(call, TRANSFER_GAS))
    return TRANSFER_GAS;
  const firstResult = runWithGas(call, highest);
  if (firstResult === undefined || firstResult.error === "out of gas")
    throw failed(`gas required exceeds allowance (${highest})`);
  outputOf(firstResult); // Throws if the call has failed.
  return bisect(call, firstResult, highest);
}

function bisect(call: PreparedCall, { gasUsed, gasRefunded }: TransactionResult, highest: bigint): bigint {
  let [tooLittle, enough] = [gasUsed - 1n, highest];
  // Most calls need the gas they used before refunds, plus a 64th for each nested call.
  const likely = ((gasUsed + gasRefunded + CALL_STIPEND) * 64n) / 63n;
  if (likely < enough) {
    if (succeedsWith(call, likely)) enough = likely;
    else tooLittle = likely;
  }
  while (tooLittle + 1n < enough && Number(enough - tooLittle) / Number(enough) >= TOLERANCE) {
    const middle = (tooLittle + enough) / 2n;
    // The result is usually much closer to the lower bound than to a block's gas limit.
    const next = middle > tooLittle * 2n ? tooLittle * 2n : middle;
    if (succeedsWith(call, next)) enough = next;
    else tooLittle = next;
  }
  return enough;
}

const succeedsWith = (call: PreparedCall, gas: bigint): boolean => runWithGas(call, gas)?.status === 1;

/** Returns undefined if the gas is too little to start the transaction. */
function runWithGas(call: PreparedCall, gas: bigint): TransactionResult | undefined {
  try {
    return call.run(gas);
  } catch (error) {
    if (!(error instanceof InvalidTransaction)) throw error;
    if (gasLimitErrors.has(error.reason)) return undefined;
    throw failed(error.message);
  }
}

const gasLimitErrors: ReadonlySet<string> = new Set(["INTRINSIC_GAS", "FLOOR_GAS", "GAS_LIMIT_TOO_HIGH"]);

function isTransfer(base: BlockState, { message }: PreparedCall, { state }: CallSettings): boolean {
  if (!message.to || (message.data?.length ?? 0) > 0) return false;
  const reader = layerOverrides(base.state, state);
  const account = reader.account(message.to);
  return account === undefined || reader.code(account.codeHash).length === 0;
}

/** Returns the highest gas limit that the client, the block and the sender's balance allow. */
function highestGas(
  caller: CallExecutor,
  base: BlockState,
  args: CallArguments,
  settings: CallSettings,
  call: PreparedCall,
): bigint {
  const { block, rules, message } = call;
  let highest = args.gas !== undefined && args.gas >= TRANSFER_GAS ? args.gas : block.gasLimit;
  if (rules.isOsaka && highest > MAX_TRANSACTION_GAS) highest = MAX_TRANSACTION_GAS;
  const { maxFeePerGas } = feesOf(args, block.baseFee);
  if (maxFeePerGas > 0n) {
    const balance = layerOverrides(base.state, settings.state).account(message.from)?.balance ?? 0n;
    const value = message.value ?? 0n;
    if (value > 0n && value >= balance) throw failed("insufficient funds for transfer");
    const blobs = BigInt(args.blobVersionedHashes?.length ?? 0) * GAS_PER_BLOB * (args.maxFeePerBlobGas ?? 0n);
    if (blobs > 0n && blobs >= balance - value) throw failed("insufficient funds for gas * price + value");
    const payable = (balance - value - blobs) / maxFeePerGas;
    if (payable < highest) highest = payable;
  }
  return caller.capGas(highest);
}
