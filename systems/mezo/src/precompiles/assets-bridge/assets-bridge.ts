/**
 * The AssetsBridge precompile: mints BTC for deposits ("locks") on Ethereum, and burns it for withdrawals
 * (`bridgeOut`). Names, limits and defaults are mezod's, but only the parts for BTC exist here.
 */

import { type Address, areEqual, type Bytes, fromHex, keccak256, SYSTEM_SENDER, toHex, toWord } from "@coracle/evm";
import { refuse } from "../../errors.ts";
import {
  type AbiType,
  address,
  array,
  bool,
  bytes,
  decodeValues,
  encodeValues,
  struct,
  uint8,
  uint256,
} from "../abi.ts";
import { addresses } from "../addresses.ts";
import { balanceOf, spendAllowance, supplyOf } from "../btc.ts";
import { event, type MethodCall, precompile, selectorOf, under, view, write } from "../precompile.ts";
import { isEmpty, slotsIn } from "../storage.ts";
import { ContractRecord, decodeFacts } from "../validator-pool/contract-record.ts";
import { ValidatorPoolState } from "../validator-pool/state.ts";
import { BridgeState } from "./state.ts";

const bridgeAddress = fromHex(addresses.assetsBridge);
const btcAddress = fromHex(addresses.btc);
const ETHEREUM = 0n;
/**
 * A flag in the argument of `beginRevision`. Anybody could call a new method, and nodes of different releases would then
 * have to agree on the result.
 */
const PAUSES_WITHDRAWALS = 1n << 255n;

/** An indexed event parameter of variable length is logged as its hash. */
const indexedBytes: AbiType<Bytes> = { ...bytes, encode: keccak256 };

export const AssetsUnlocked = event("AssetsUnlocked", [uint256, indexedBytes, address], [address, uint256, uint8]);
const MinBridgeOutAmountSet = event("MinBridgeOutAmountSet", [address], [uint256]);
const WithdrawalCancelled = event("WithdrawalCancelled", [uint256], []);
const WithdrawalSettled = event("WithdrawalSettled", [uint256], []);

const lockList = array(struct({ sequenceNumber: uint256, recipient: address, amount: uint256, token: address }));

const stateOf = ({ slots }: MethodCall): BridgeState => new BridgeState(slots);

function requireBtc(token: Address): void {
  if (!areEqual(token, btcAddress)) refuse(`only BTC can cross the bridge, and ${toHex(token)} is another token`);
}

export function requireOwner({ caller, state }: Pick<MethodCall, "caller" | "state">): void {
  const owner = new ValidatorPoolState(slotsIn(state, fromHex(addresses.validatorPool))).owner.address;
  if (!areEqual(caller, owner)) refuse(`only the owner of the validator pool may do this, which is ${toHex(owner)}`);
}

/** Creates or destroys coins. Nothing else may do so. */
function changeSupply({ state }: MethodCall, account: Address, change: bigint): void {
  const supply = supplyOf(slotsIn(state, btcAddress));
  supply.number += change;
  state.setBalance(account, balanceOf(state, account) + change);
}

function mint(
  call: MethodCall,
  locks: readonly { sequenceNumber: bigint; recipient: Address; amount: bigint }[],
): void {
  if (!areEqual(call.caller, SYSTEM_SENDER))
    refuse("two thirds of the validators mint BTC, and nobody else can ask for it");
  const { lastDeposit, minted } = stateOf(call);
  for (const { sequenceNumber, recipient, amount } of locks) {
    if (sequenceNumber !== lastDeposit.number + 1n)
      refuse(`lock ${sequenceNumber} does not follow lock ${lastDeposit.number}`);
    changeSupply(call, recipient, amount);
    minted.number += amount;
    lastDeposit.number = sequenceNumber;
  }
}

function withdraw(call: MethodCall, amount: bigint, recipient: Bytes): void {
  const { caller, state, block, emit } = call;
  const bridge = stateOf(call);
  const { left, resetHeight } = bridge.capacity(block.number);
  const balance = balanceOf(state, caller);
  if (recipient.length !== 20 || recipient.every((byte) => byte === 0))
    refuse("the recipient is no address on Ethereum");
  // Read without the call's meter, so that the gas stays the same on chains from before this rule.
  if (new BridgeState(slotsIn(state, bridgeAddress)).refusedRecipients.has(recipient))
    refuse("the coins would be lost at this recipient");
  if (isEmpty(bridge.sourceToken.bytes)) refuse("the genesis of this chain names no tBTC that could be paid out");
  if (bridge.withdrawalsPaused.number) refuse("withdrawals are paused");
  if (amount === 0n || amount < bridge.minWithdrawal.number)
    refuse(`at least ${bridge.minWithdrawal.number || 1n} can be withdrawn`);
  if (amount > left) refuse(`only ${left} can leave before block ${resetHeight}`);
  if (amount > balance) refuse(`${toHex(caller)} has ${balance}, not ${amount}`);
  spendAllowance(slotsIn(state, btcAddress), caller, bridgeAddress, amount);
  changeSupply(call, caller, -amount);
  bridge.withdrawn.number += amount;
  const sequence = bridge.recordWithdrawal(recipient, amount, block.number);
  emit(AssetsUnlocked, sequence, recipient, bridge.sourceToken.address, caller, amount, ETHEREUM);
}

/** Returns the number as an element of `cancelled` and `settled`. */
function existingWithdrawal(call: MethodCall, sequence: bigint): Bytes {
  return stateOf(call).find(sequence) ? toWord(sequence) : refuse(`there is no withdrawal ${sequence}`);
}

const success = [true] as const;

export const assetsBridge = precompile(addresses.assetsBridge, {
  /** The chain itself calls this before the other transactions of a block. */
  bridge: write([lockList], [bool], (call, locks) => {
    mint(call, locks);
    return success;
  }),
  /** A system call in the first block after a restore; see `BridgeState.beginRevision`. */
  beginRevision: write([uint256], [bool], (call, revision) => {
    if (!areEqual(call.caller, SYSTEM_SENDER)) refuse("only the chain itself begins a revision");
    stateOf(call).beginRevision(revision & ~PAUSES_WITHDRAWALS, call.block.timestamp);
    if (revision & PAUSES_WITHDRAWALS) stateOf(call).withdrawalsPaused.number = 1n;
    return success;
  }),
  /** A system call. */
  recordContract: under(
    "bridge-contract",
    write([bytes], [bool], ({ caller, state, slots }, encoded) => {
      if (!areEqual(caller, SYSTEM_SENDER)) refuse("only the chain itself records the contract");
      const pool = new ValidatorPoolState(slotsIn(state, fromHex(addresses.validatorPool)));
      const facts = decodeFacts(encoded);
      new ContractRecord(slotsIn(state, bridgeAddress), pool).write(facts);
      new BridgeState(slots).refusedRecipients.add(facts.address);
      return success;
    }),
  ),
  /** These three are not in mezod, and move no coins; see `Cancellations`. */
  cancelWithdrawal: under(
    "withdrawal-settlement",
    write([uint256], [bool], (call, sequence) => {
      requireOwner(call);
      if (stateOf(call).cancelled.add(existingWithdrawal(call, sequence))) call.emit(WithdrawalCancelled, sequence);
      return success;
    }),
  ),
  settleWithdrawal: under(
    "withdrawal-settlement",
    write([uint256], [bool], (call, sequence) => {
      requireOwner(call);
      const number = existingWithdrawal(call, sequence);
      if (!stateOf(call).settled.add(number)) refuse(`withdrawal ${sequence} is settled already`);
      stateOf(call).cancelled.remove(number);
      call.emit(WithdrawalSettled, sequence);
      return success;
    }),
  ),
  getSettlement: under(
    "withdrawal-settlement",
    view([uint256], [bool, bool], (call, sequence) => {
      const number = existingWithdrawal(call, sequence);
      return [stateOf(call).cancelled.has(number), stateOf(call).settled.has(number)];
    }),
  ),
  getCurrentSequenceTip: view([], [uint256], (call) => [stateOf(call).lastDeposit.number]),
  getSourceBTCToken: view([], [address], (call) => [stateOf(call).sourceToken.address]),
  /** Takes the coins from the caller, who must have approved it with `approve` of the BTC precompile. */
  bridgeOut: write([address, uint256, uint8, bytes], [bool], (call, token, amount, chain, recipient) => {
    requireBtc(token);
    if (chain !== ETHEREUM) refuse(`BTC can be withdrawn to Ethereum, which is chain 0, and not to chain ${chain}`);
    withdraw(call, amount, recipient);
    return success;
  }),
  setOutflowLimit: write([address, uint256], [bool], (call, token, limit) => {
    requireOwner(call);
    requireBtc(token);
    stateOf(call).withdrawalLimit.number = limit;
    return success;
  }),
  getOutflowLimit: view([address], [uint256], (call, token) => {
    requireBtc(token);
    return [stateOf(call).withdrawalLimit.number];
  }),
  getOutflowCapacity: view([address], [uint256, uint256], (call, token) => {
    requireBtc(token);
    const { left, resetHeight } = stateOf(call).capacity(call.block.number);
    return [left, resetHeight];
  }),
  setMinBridgeOutAmount: write([address, uint256], [bool], (call, token, min) => {
    requireOwner(call);
    requireBtc(token);
    if (min === 0n) refuse("the least amount is above 0");
    stateOf(call).minWithdrawal.number = min;
    call.emit(MinBridgeOutAmountSet, token, min);
    return success;
  }),
  getMinBridgeOutAmount: view([address], [uint256], (call, token) => {
    requireBtc(token);
    return [stateOf(call).minWithdrawal.number];
  }),
});

/** Returns the calldata of `beginRevision`. */
export const revisionInput = (revision: bigint, isPaused = false): Bytes => {
  const argument = isPaused ? revision | PAUSES_WITHDRAWALS : revision;
  const { inputs } = assetsBridge.methods.beginRevision;
  return Buffer.concat([selectorOf("beginRevision", inputs), encodeValues(inputs, [argument])]);
};

export function recordInput(facts: Bytes): Bytes {
  const { inputs } = assetsBridge.methods.recordContract;
  return Buffer.concat([selectorOf("recordContract", inputs), encodeValues(inputs, [facts])]);
}

/** Returns the deposits that a call with this calldata mints. */
export function mintedBy(input: Bytes) {
  const { inputs } = assetsBridge.methods.bridge;
  return areEqual(input.slice(0, 4), selectorOf("bridge", inputs)) ? decodeValues(inputs, input.slice(4))[0] : [];
}

/** Returns the calldata that mints these deposits. */
export const mintingInput = (
  locks: readonly { readonly sequence: bigint; readonly recipient: Address; readonly amount: bigint }[],
  token: Address,
): Bytes => {
  const { bridge } = assetsBridge.methods;
  const events = locks.map(({ sequence: sequenceNumber, ...lock }) => ({ ...lock, sequenceNumber, token }));
  return Buffer.concat([selectorOf("bridge", bridge.inputs), encodeValues(bridge.inputs, [events])]);
};
