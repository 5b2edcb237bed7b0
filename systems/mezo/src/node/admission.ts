/**
 * Mempool admission checks: refuses withdrawals whose coins would be lost, and validator exits that would leave the
 * bridge contract on Ethereum without a quorum of signers.
 *
 * These are not consensus rules, so a call through another contract is not caught; `ContractRecord` has the part that
 * the chain enforces. Simulating the transaction would not help: a contract can behave differently in the block, and
 * anybody could load the consensus thread for free.
 */
import { btc } from "@coracle/bridge";
import { type Address, areEqual, EvmError, type Transaction, toHex } from "@coracle/evm";
import type { WithdrawalWatch } from "../bridge/withdrawal-watch.ts";
import { codeOf } from "../errors.ts";
import { MIN_WITHDRAWAL } from "../genesis/default.ts";
import { decodeValues, type ValuesOf } from "../precompiles/abi.ts";
import { assetsBridge } from "../precompiles/assets-bridge/assets-bridge.ts";
import { type Interface, selectorOf } from "../precompiles/precompile.ts";
import { isEmpty } from "../precompiles/storage.ts";
import { validatorPool } from "../precompiles/validator-pool/pool.ts";
import { bridgeStateAt } from "./minting.ts";
import { validatorPoolAt } from "./validators.ts";
import { validatorSetOf, type WatchedChain } from "./withdrawals.ts";

type Call = Pick<Transaction, "to" | "data" | "sender">;

export interface AdmissionOptions {
  readonly chain: WatchedChain;
  readonly watch: Pick<WithdrawalWatch, "contract" | "mismatch" | "signers">;
  /** Returns the contents of the transaction pool. */
  readonly waiting: () => readonly Call[];
}

/** Returns the argument `admit` of `ChainNode.submit`. */
export const admission =
  (options: AdmissionOptions) =>
  (call: Call): void => {
    const reason = withdrawalRefusal(options, call) ?? leaveRefusal(options, call);
    if (reason !== undefined) throw new EvmError("invalid-transaction", reason);
  };

function withdrawalRefusal({ chain, watch }: AdmissionOptions, call: Call): string | undefined {
  const [, amount, , recipient] = argumentsOf(call, assetsBridge, "bridgeOut") ?? [];
  if (amount === undefined || !recipient) return undefined;
  const { sourceToken, minWithdrawal } = bridgeStateAt(chain.state);
  if (areEqual(recipient, sourceToken.address) || toHex(recipient) === watch.contract)
    return `nothing was withdrawn: ${toHex(recipient)} is the token or the bridge itself, where the coins would be lost`;
  if (minWithdrawal.number === 0n && amount < MIN_WITHDRAWAL)
    return `nothing was withdrawn: less than ${btc(MIN_WITHDRAWAL)} is not worth Ethereum's fee. The pool's owner can set another minimum with setMinBridgeOutAmount`;
  const problem = watch.mismatch ?? watch.signers.problem(validatorSetOf(chain));
  return problem && `nothing was withdrawn. ${problem}`;
}

function leaveRefusal({ chain, watch, waiting }: AdmissionOptions, call: Call): string | undefined {
  const owner = () => validatorPoolAt(chain.state).owner.address;
  const leaver = leaverOf(call, owner);
  if (leaver === undefined) return undefined;
  const { sourceToken, minted, withdrawn, withdrawalsPaused } = bridgeStateAt(chain.state);
  const isUnused = !watch.signers.signers && minted.number === 0n && withdrawn.number === 0n;
  if (isEmpty(sourceToken.bytes) || isUnused || withdrawalsPaused.number) return undefined;
  const leaving = new Set(waiting().map((other) => leaverOf(other, owner)));
  const validatorSet = validatorSetOf(chain);
  const validators = validatorSet.validators.filter((validator) => validator === leaver || !leaving.has(validator));
  return watch.signers.leaveRefusal(leaver, { ...validatorSet, validators });
}

/** Returns the validator that this call removes. */
function leaverOf(call: Call, owner: () => Address): string | undefined {
  if (argumentsOf(call, validatorPool, "leave")) return toHex(call.sender);
  const [kicked] = argumentsOf(call, validatorPool, "kick") ?? [];
  return kicked && areEqual(call.sender, owner()) ? toHex(kicked) : undefined;
}

/** Returns undefined if the call is for another method, or the precompile will refuse its arguments. */
function argumentsOf<M extends Interface, N extends string & keyof M>(
  { to, data }: Call,
  { address, methods }: { readonly address: Address; readonly methods: M },
  name: N,
): ValuesOf<M[N]["inputs"]> | undefined {
  const { inputs } = methods[name] as M[N];
  if (!to || !areEqual(to, address) || !areEqual(data.subarray(0, 4), selectorOf(name, inputs))) return undefined;
  try {
    return decodeValues<M[N]["inputs"]>(inputs, data.subarray(4));
  } catch (error) {
    if (codeOf(error) === "invalid") return undefined;
    throw error;
  }
}
