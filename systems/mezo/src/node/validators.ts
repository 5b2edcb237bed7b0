/** Reads the validators from the state, and the operator who gets the fees of a block. */
import type { Validator } from "@coracle/bft";
import { type Address, fromHex, type StateReader } from "@coracle/evm";
import { addresses } from "../precompiles/addresses.ts";
import { slotsAfter } from "../precompiles/storage.ts";
import { ValidatorPoolState } from "../precompiles/validator-pool/state.ts";

const address = fromHex(addresses.validatorPool);

/** The state of the ValidatorPool precompile, which manages the validator set. */
export const validatorPoolAt = (state: StateReader): ValidatorPoolState =>
  new ValidatorPoolState(slotsAfter(state, address));

/** `publicKey` is in hex without 0x, as in consensus. */
export const operatorOf = (state: StateReader, publicKey: string): Address | undefined =>
  validatorPoolAt(state).validators.operatorOf(fromHex(`0x${publicKey}`));

/** Returns all validators. Each has a power of 1. */
export const votersOf = (state: StateReader): readonly Validator[] =>
  validatorPoolAt(state)
    .keys()
    .map((publicKey) => ({ publicKey, power: 1 }));

/**
 * Returns the changes to the validators that decided on a block, in the format of consensus. `before` is the state
 * before the block, if it is still available. With it, blocks without changes are recognized quickly, even if there are
 * many validators.
 */
export function changesOf(
  validators: readonly Validator[],
  before: StateReader | undefined,
  after: StateReader,
): readonly Validator[] {
  if (before && validatorPoolAt(before).changes.number === validatorPoolAt(after).changes.number) return [];
  const voters = votersOf(after);
  const staying = new Set(voters.map(({ publicKey }) => publicKey));
  const known = new Set(validators.map(({ publicKey }) => publicKey));
  return [
    ...voters.filter(({ publicKey }) => !known.has(publicKey)),
    ...[...known].filter((publicKey) => !staying.has(publicKey)).map((publicKey) => ({ publicKey, power: 0 })),
  ];
}
