/**
 * Mints the bridge's deposits in blocks, and tracks the supply of coins. These are pure functions of the state and the
 * last votes, so all nodes get the same result.
 */
import {
  areEqual,
  type Candidate,
  fromHex,
  type StateReader,
  type SystemCall,
  type Transaction,
  toHex,
} from "@coracle/evm";
import { agreedFacts, agreedLocks, type Votes } from "../bridge/agreement.ts";
import type { BridgeChainState } from "../bridge/overview.ts";
import { addresses } from "../precompiles/addresses.ts";
import { mintedBy, mintingInput, recordInput, revisionInput } from "../precompiles/assets-bridge/assets-bridge.ts";
import { BridgeState } from "../precompiles/assets-bridge/state.ts";
import { supplyOf } from "../precompiles/btc.ts";
import { slotsAfter } from "../precompiles/storage.ts";
import { BRIDGE_PRIVILEGE } from "../precompiles/validator-pool/state.ts";
import { validatorPoolAt } from "./validators.ts";

const assetsBridge = fromHex(addresses.assetsBridge);
/** Minting ten deposits takes less than a fifth of this. */
const GAS_LIMIT = 500_000n;

export const bridgeStateAt = (state: StateReader): BridgeState => new BridgeState(slotsAfter(state, assetsBridge));

/** Returns the operators and public keys of the validators that run the bridge. */
export function bridgeValidators(state: StateReader) {
  const validatorPool = validatorPoolAt(state);
  const operators = validatorPool
    .privileged(BRIDGE_PRIVILEGE)
    .all()
    .map((word) => word.slice(12));
  return operators.map((operator) => ({
    operator,
    publicKey: toHex(validatorPool.validators.keyOf(operator)).slice(2),
  }));
}

export const supplyAfter = (state: StateReader): bigint => supplyOf(slotsAfter(state, fromHex(addresses.btc))).number;

export function bridgeChainStateAfter(state: StateReader): BridgeChainState {
  const { lastDeposit, minted, withdrawn, depositsPaused, withdrawalsPaused } = bridgeStateAt(state);
  const validatorPool = validatorPoolAt(state);
  const privileged = validatorPool.privileged(BRIDGE_PRIVILEGE).size;
  return {
    lastMinted: lastDeposit.number,
    minted: minted.number,
    withdrawn: withdrawn.number,
    areDepositsPaused: depositsPaused.number === 1n,
    areWithdrawalsPaused: withdrawalsPaused.number === 1n,
    privileged,
    others: validatorPool.validators.size - privileged,
  };
}

/**
 * Returns the system call with which the next block after `state` must begin, or undefined if there is none. It mints
 * the deposits that the votes agree on (`agreedLocks`). After a restore, the first call instead records the chain's new
 * revision, the last number of its id, and pauses withdrawals if it `beginsPaused`.
 */
export function systemCallAfter(
  state: StateReader,
  votes: Votes,
  revision: bigint,
  beginsPaused = false,
): SystemCall | undefined {
  const bridge = bridgeStateAt(state);
  if (revision > 1n && bridge.revision.number < revision)
    return { to: assetsBridge, data: revisionInput(revision, beginsPaused), gasLimit: GAS_LIMIT };
  if (bridge.depositsPaused.number) return undefined;
  const keys = new Set(bridgeValidators(state).map(({ publicKey }) => publicKey));
  const deposits = agreedLocks(votes, bridge.lastDeposit.number, (publicKey) => keys.has(publicKey));
  if (deposits.length === 0) return undefined;
  return { to: assetsBridge, data: mintingInput(deposits, bridge.sourceToken.address), gasLimit: GAS_LIMIT };
}

/** Returns the system call that records what the votes say of the contract, for a block that needs no other. */
export function recordingCall(votes: Votes): SystemCall | undefined {
  const facts = agreedFacts(votes);
  return facts && { to: assetsBridge, data: recordInput(facts), gasLimit: GAS_LIMIT };
}

/** Whether the block begins with the required system call, or with none if none is required. */
export function beginsWithSystemCall([first]: readonly Transaction[], systemCall: SystemCall | undefined): boolean {
  if (!first?.isSystem || !systemCall) return !first?.isSystem && !systemCall;
  return (
    areEqual(first.to ?? new Uint8Array(), systemCall.to) &&
    areEqual(first.data, systemCall.data) &&
    first.gasLimit === systemCall.gasLimit
  );
}

/**
 * Returns the coins that the block has created out of nothing, in 1e-18 BTC; negative if it has lost coins. It is 0
 * unless the program has a fault: the sum of all balances must change by what the bridge has minted, minus withdrawals
 * and burnt fees. Checks only the accounts that the block has changed.
 */
export function surplusOf(
  before: StateReader,
  { changed, state, burnt }: Pick<Candidate, "changed" | "state" | "burnt">,
): bigint {
  const growthOf = (measure: (state: StateReader) => bigint): bigint => measure(state.reader) - measure(before);
  const balances = (reader: StateReader) =>
    changed.reduce((sum, address) => sum + (reader.account(address)?.balance ?? 0n), 0n);
  const bridged = (reader: StateReader) => bridgeStateAt(reader).minted.number - bridgeStateAt(reader).withdrawn.number;
  return growthOf(balances) - growthOf(bridged) + burnt;
}

/** `surplusOf` takes the bridge's counter at its word. This compares the counter with the block's system call. */
export function mintsOnlyDeposits(before: StateReader, { block, state }: Pick<Candidate, "block" | "state">): boolean {
  const [first] = block.transactions;
  let deposited = 0n;
  for (const { amount } of first?.isSystem ? mintedBy(first.data) : []) deposited += amount;
  return bridgeStateAt(state.reader).minted.number - bridgeStateAt(before).minted.number <= deposited;
}
