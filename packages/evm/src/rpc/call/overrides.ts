import { toHex } from "../../bytes/hex.ts";
import type { AccountOverride } from "../../execute/machine.ts";
import { failed } from "../errors.ts";
import { address, bytes, dictionary, hash, list, type Parameter, record, uint64, uint256 } from "../parameters.ts";

const overridesByAccount = dictionary(
  address,
  record("OverrideAccount", {
    nonce: uint64,
    code: bytes,
    balance: uint256,
    state: dictionary(hash, hash),
    stateDiff: dictionary(hash, hash),
    movePrecompileToAddress: address,
  }),
);
export type StateOverrides = ReturnType<(typeof overridesByAccount)["read"]>;

/** The state that a call shall assume for some accounts: the third parameter of `eth_call`. */
export const stateOverrides: Parameter<StateOverrides> = {
  read(value) {
    const overrides = overridesByAccount.read(value);
    for (const [account, { state, stateDiff }] of overrides)
      if (state && stateDiff) throw failed(`account ${toHex(account)} has both 'state' and 'stateDiff'`);
    return overrides;
  },
};

const withdrawal = record("Withdrawal", { index: uint64, validatorIndex: uint64, address, amount: uint64 });

/** The block fields that a call shall assume. */
export const blockOverrides = record("BlockOverrides", {
  number: uint256,
  difficulty: uint256,
  time: uint64,
  gasLimit: uint64,
  feeRecipient: address,
  prevRandao: hash,
  baseFeePerGas: uint256,
  blobBaseFee: uint256,
  beaconRoot: hash,
  withdrawals: list(withdrawal),
});
export type BlockOverrides = ReturnType<(typeof blockOverrides)["read"]>;

type Slots = readonly (readonly [Uint8Array, Uint8Array])[] | undefined;

const slots = (given: Slots) => given?.map(([key, value]) => ({ key, value }));

/** Converts overrides into the machine's types. */
export const accountOverrides = (given: StateOverrides): readonly AccountOverride[] =>
  given.map(([account, { nonce, code, balance, state, stateDiff }]) => ({
    address: account,
    ...(nonce !== undefined && { nonce }),
    ...(code && { code }),
    ...(balance !== undefined && { balance }),
    ...(state && { state: slots(state)! }),
    ...(stateDiff && { stateDiff: slots(stateDiff)! }),
  }));
