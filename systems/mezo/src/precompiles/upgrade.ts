/** The precompile with which the validator pool's owner schedules rules. It has the address of mezod's Upgrade. */
import {
  activationSlots,
  areEqual,
  changeActivations,
  fromHex,
  type HostCall,
  type HostPrecompile,
} from "@coracle/evm";
import { MezoError } from "../errors.ts";
import { bool, uint256 } from "./abi.ts";
import { addresses } from "./addresses.ts";
import { event, precompile, selectorOf, write } from "./precompile.ts";
import { activationsIn } from "./rules.ts";
import { slotsIn } from "./storage.ts";
import { unimplemented } from "./unimplemented.ts";
import { ValidatorPoolState } from "./validator-pool/state.ts";

const RulesScheduled = event("RulesScheduled", [], [uint256, uint256]);

const forOwner = precompile(addresses.upgrade, {
  /** Bit n of the mask is rule n of `RULES`. The height is their first block, or 0 to cancel them. */
  scheduleRules: write([uint256, uint256], [bool], (call, mask, height) => {
    const before = activationsIn(call.state);
    const after = changeActivations(before, { mask, height }, call.block.number + 1n);
    if (!after)
      throw new MezoError("invalid", "only rules that have not begun can be changed, and only for a later block");
    for (const { key, value } of activationSlots(before, after)) call.slots.write(key, value);
    call.emit(RulesScheduled, mask, height);
    return [true];
  }),
});

const SELECTOR = selectorOf("scheduleRules", forOwner.methods.scheduleRules.inputs);

const isOwnerScheduling = ({ input, caller, state }: HostCall): boolean =>
  areEqual(input.subarray(0, 4), SELECTOR) &&
  areEqual(caller, new ValidatorPoolState(slotsIn(state, fromHex(addresses.validatorPool))).owner.address);

/**
 * Every other call fails exactly as in release 0.1.0, with the same gas and text. Otherwise anybody could split the
 * validators while their versions are mixed. That includes a delegated call, which can name the owner as its caller.
 */
const run: HostPrecompile = (call) =>
  !call.isDelegated && !call.isStatic && isOwnerScheduling(call) ? forOwner.run(call) : unimplemented("Upgrade");

export const upgrade = { ...forOwner, run };
