import { withoutLeadingZeros } from "../../bytes/integers.ts";
import { EMPTY_CODE_HASH, keccak256 } from "../../crypto/keccak.ts";
import type { Account, AccountChange, Bytes, Hash, StateChanges, StateReader } from "../../types.ts";
import { overlayState } from "./layer.ts";
import type { StateOverrides } from "./overrides.ts";

const emptyAccount: Account = { nonce: 0n, balance: 0n, codeHash: EMPTY_CODE_HASH };

/** Returns the state with a client's overrides. */
export const layerOverrides = (below: StateReader, overrides: StateOverrides | undefined): StateReader =>
  overrides === undefined || overrides.length === 0 ? below : overlayState(below, changesOf(below, overrides));

/** Whether the override changes the account itself. One that only moves a precompile does not. */
const hasChange = ({ movePrecompileToAddress: _, ...fields }: StateOverrides[number][1]): boolean =>
  Object.values(fields).some((value) => value !== undefined);

/** Converts overrides into changes, as if a transaction had made them. */
export function changesOf(below: StateReader, overrides: StateOverrides): StateChanges {
  const codes: { hash: Hash; code: Bytes }[] = [];
  const accounts = overrides
    .filter(([, given]) => hasChange(given))
    .map(([address, given]): AccountChange => {
      const before = below.account(address) ?? emptyAccount;
      if (given.code) codes.push({ hash: keccak256(given.code), code: given.code });
      const account = {
        nonce: given.nonce ?? before.nonce,
        balance: given.balance ?? before.balance,
        codeHash: given.code ? keccak256(given.code) : before.codeHash,
      };
      const storage = (given.state ?? given.stateDiff ?? []).map(([key, value]) => ({
        key,
        value: withoutLeadingZeros(value),
      }));
      return { address, account, isStorageCleared: given.state !== undefined, storage };
    });
  return { accounts, codes };
}
