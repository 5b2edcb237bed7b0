import { toHex } from "../../bytes/hex.ts";
import type { AccountChange, StateChanges, StateReader } from "../../types.ts";

/** Returns a reader that overlays `changes` on the state `below`, without copying that state. */
export function overlayState(below: StateReader, changes: StateChanges): StateReader {
  if (changes.accounts.length === 0 && changes.codes.length === 0) return below;
  const accounts = new Map(changes.accounts.map((change) => [toHex(change.address), withSlots(change)]));
  const codes = new Map(changes.codes.map(({ hash, code }) => [toHex(hash), code]));
  return {
    account: (address) => {
      const change = accounts.get(toHex(address));
      return change ? change.account : below.account(address);
    },
    storage: (address, key) => {
      const change = accounts.get(toHex(address));
      const value = change?.slots.get(toHex(key));
      if (value !== undefined) return value;
      return change && (change.isStorageCleared || !change.account) ? undefined : below.storage(address, key);
    },
    code: (hash) => codes.get(toHex(hash)) ?? below.code(hash),
  };
}

const withSlots = (change: AccountChange) => ({
  account: change.account,
  isStorageCleared: change.isStorageCleared,
  slots: new Map(change.storage.map(({ key, value }) => [toHex(key), value])),
});
