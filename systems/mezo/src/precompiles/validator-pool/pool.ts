/**
 * The ValidatorPool precompile manages the validators by proof of authority: people apply, the owner accepts them, and
 * they leave or are removed.
 */

import { type Address, areEqual, fromHex, type Hash, toHex } from "@coracle/evm";
import { ed25519 } from "@noble/curves/ed25519.js";
import { refuse } from "../../errors.ts";
import { address, array, bool, bytes32, string, struct, uint8 } from "../abi.ts";
import { addresses } from "../addresses.ts";
import { event, type MethodCall, precompile, view, write } from "../precompile.ts";
import { isActive } from "../rules.ts";
import { isEmpty, slotsIn } from "../storage.ts";
import { ContractRecord } from "./contract-record.ts";
import { mayJoin, mayLeave } from "./liveness.ts";
import { privileges, ValidatorPoolState } from "./state.ts";
import type { Description, ValidatorList } from "./validator-list.ts";

const description = struct({
  moniker: string,
  identity: string,
  website: string,
  securityContact: string,
  details: string,
});
/** The limit for all texts together, as in mezod. */
const MAX_DESCRIPTION_BYTES = 100;
/**
 * @limit mezo: validators, even if the genesis sets a higher `max_validators` | a further validator is refused. Without
 * the rule `validator-limit`, the chain accepts the validator and then halts
 */
const MAX_VALIDATORS = 1000;

const ApplicationSubmitted = event("ApplicationSubmitted", [address, bytes32], [description]);
const ApplicationApproved = event("ApplicationApproved", [address], []);
const ApplicationsCleaned = event("ApplicationsCleaned", [], []);
const ValidatorJoined = event("ValidatorJoined", [address], []);
const ValidatorLeft = event("ValidatorLeft", [address], []);
const ValidatorKicked = event("ValidatorKicked", [address], []);
const OwnershipTransferStarted = event("OwnershipTransferStarted", [address, address], []);
const OwnershipTransferred = event("OwnershipTransferred", [address, address], []);
const PrivilegeAdded = event("PrivilegeAdded", [address, uint8], []);
const PrivilegeRemoved = event("PrivilegeRemoved", [address, uint8], []);

const stateOf = ({ slots }: MethodCall): ValidatorPoolState => new ValidatorPoolState(slots);

function stateForOwner(call: MethodCall): ValidatorPoolState {
  const state = stateOf(call);
  if (!areEqual(call.caller, state.owner.address))
    refuse(`only the pool's owner may do this, which is ${toHex(state.owner.address)}`);
  return state;
}

function requireRoom({ state, block }: MethodCall, { validators, maxValidators }: ValidatorPoolState): void {
  const { size } = validators;
  if (
    BigInt(size) >= maxValidators.number ||
    (size >= MAX_VALIDATORS && isActive(state, "validator-limit", block.number))
  )
    refuse(`there are ${validators.size} validators; no more may join`);
}

/** Refuses keys that can't sign, because such a validator would never vote. */
function requireKey(publicKey: Hash): void {
  try {
    if (!ed25519.Point.fromBytes(publicKey).isSmallOrder()) return;
  } catch {
    // Not a point of the curve: refused below.
  }
  refuse(`${toHex(publicKey)} is no public key of Ed25519`);
}

function submit(call: MethodCall, publicKey: Hash, texts: Description): void {
  const state = stateOf(call);
  const { validators, applications } = state;
  requireRoom(call, state);
  requireKey(publicKey);
  const size = Object.values(texts).reduce((sum, text) => sum + Buffer.byteLength(text), 0);
  if (size > MAX_DESCRIPTION_BYTES)
    refuse(`the description has ${size} bytes; ${MAX_DESCRIPTION_BYTES} are allowed in all`);
  const isIn = (list: ValidatorList) => list.has(call.caller) || list.operatorOf(publicKey) !== undefined;
  if (isIn(validators)) refuse("this account or key is a validator already");
  if (isIn(applications)) refuse("this account or key has applied already");
  applications.add({ operator: call.caller, publicKey, description: texts });
  call.emit(ApplicationSubmitted, call.caller, publicKey, texts);
}

function approve(call: MethodCall, operator: Address): void {
  const state = stateForOwner(call);
  requireRoom(call, state);
  const { applications } = state;
  const candidate = applications.get(operator) ?? refuse(`${toHex(operator)} has not applied`);
  const count = state.count(call.block.number);
  if (!mayJoin(count))
    refuse(
      `the chain could stand still: ${count.working} of ${count.all} validators have made a block lately. Wait until the others have, or remove them`,
    );
  applications.remove(operator);
  state.join(candidate);
  call.emit(ApplicationApproved, operator);
  call.emit(ValidatorJoined, operator);
}

function remove(call: MethodCall, state: ValidatorPoolState, operator: Address): void {
  if (!state.validators.has(operator)) refuse(`${toHex(operator)} is no validator`);
  const count = state.count(call.block.number);
  if (count.all === 1) refuse("the last validator has to stay");
  if (!mayLeave(count, state.isWorking(operator, call.block.number)))
    refuse(`the chain would stand still: only ${count.working} of ${count.all} validators have made a block lately`);
  new ContractRecord(slotsIn(call.state, fromHex(addresses.assetsBridge)), state).release(operator);
  state.leave(operator);
}

/** Changes all operators or none: the call fails at the first one that can't be changed. */
function changePrivilege(call: MethodCall, operators: readonly Address[], id: bigint, isAdded: boolean): void {
  const state = stateForOwner(call);
  if (!privileges.has(id)) refuse(`there is no privilege ${id}`);
  if (operators.length === 0) refuse("no operators were named");
  const privileged = state.privileged(id);
  for (const operator of operators) {
    if (!state.validators.has(operator)) refuse(`${toHex(operator)} is no validator`);
    const isChanged = isAdded ? privileged.add(operator) : privileged.remove(operator);
    if (!isChanged)
      refuse(`${toHex(operator)} ${isAdded ? "has the privilege already" : "does not have the privilege"}`);
    call.emit(isAdded ? PrivilegeAdded : PrivilegeRemoved, operator, id);
  }
}

function entryOf(list: ValidatorList, operator: Address): [Hash, Description] {
  const found = list.get(operator) ?? refuse(`${toHex(operator)} is not there`);
  return [found.publicKey, found.description];
}

const success = [true] as const;

export const validatorPool = precompile(addresses.validatorPool, {
  validators: view([], [array(address)], (call) => [stateOf(call).validators.operators()]),
  validator: view([address], [bytes32, description], (call, operator) => entryOf(stateOf(call).validators, operator)),
  applications: view([], [array(address)], (call) => [stateOf(call).applications.operators()]),
  application: view([address], [bytes32, description], (call, operator) =>
    entryOf(stateOf(call).applications, operator),
  ),
  submitApplication: write(
    [bytes32, description],
    [bool],
    (call, publicKey, texts) => {
      submit(call, publicKey, texts);
      return success;
    },
    { gasFactor: 4n },
  ),
  approveApplication: write([address], [bool], (call, operator) => {
    approve(call, operator);
    return success;
  }),
  cleanupApplications: write([], [bool], (call) => {
    stateForOwner(call).forgetApplications();
    call.emit(ApplicationsCleaned);
    return success;
  }),
  leave: write([], [bool], (call) => {
    remove(call, stateOf(call), call.caller);
    call.emit(ValidatorLeft, call.caller);
    return success;
  }),
  kick: write([address], [bool], (call, operator) => {
    remove(call, stateForOwner(call), operator);
    call.emit(ValidatorKicked, operator);
    return success;
  }),
  /** Not in mezod. The chain calls this at the start of each block. Calls by anybody else have no effect. */
  noteBlock: write([], [], (call) => {
    stateOf(call).noteBlock(call.block.coinbase, call.block.number);
    return [];
  }),
  owner: view([], [address], (call) => [stateOf(call).owner.address]),
  candidateOwner: view([], [address], (call) => [stateOf(call).nextOwner.address]),
  transferOwnership: write([address], [bool], (call, next) => {
    const state = stateForOwner(call);
    state.nextOwner.bytes = next;
    call.emit(OwnershipTransferStarted, call.caller, next);
    return success;
  }),
  acceptOwnership: write([], [bool], (call) => {
    const { owner, nextOwner } = stateOf(call);
    if (isEmpty(nextOwner.bytes) || !areEqual(nextOwner.address, call.caller))
      refuse("only the account that the owner has named may do this");
    const before = owner.address;
    owner.bytes = call.caller;
    nextOwner.number = 0n;
    call.emit(OwnershipTransferred, before, call.caller);
    return success;
  }),
  privileges: view([], [array(struct({ id: uint8, name: string }))], () => [
    Array.from(privileges, ([id, name]) => ({ id, name })),
  ]),
  validatorsByPrivilege: view([uint8], [array(address)], (call, id) => {
    if (!privileges.has(id)) refuse(`there is no privilege ${id}`);
    const operators = stateOf(call).privileged(id).all();
    return [operators.map((word) => word.slice(12)).sort(Buffer.compare)];
  }),
  addPrivilege: write([array(address), uint8], [bool], (call, operators, id) => {
    changePrivilege(call, operators, id, true);
    return success;
  }),
  removePrivilege: write([array(address), uint8], [bool], (call, operators, id) => {
    changePrivilege(call, operators, id, false);
    return success;
  }),
});
