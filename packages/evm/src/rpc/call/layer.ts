import { toHex } from "../../bytes/hex.ts";
import type { Account, AccountChange, Address, Bytes, Hash, StateChanges, StateReader } from "../../types.ts";

/** Returns a reader that overlays `changes` on the state `below`, without copying that state. */
export function overlayState(below: StateReader, changes: StateChanges): StateReader {
  if (changes.accounts.length === 0 && changes.codes.length === 0) return below;
  const layer = new StateLayer(below);
  layer.add(changes);
  return layer;
}

interface ChangedAccount extends Omit<AccountChange, "storage"> {
  readonly slots: Map<string, AccountChange["storage"][number]>;
}

/** A state with successive changes on top of it. */
export class StateLayer implements StateReader {
  readonly #below: StateReader;
  readonly #accounts = new Map<string, ChangedAccount>();
  readonly #codes = new Map<string, StateChanges["codes"][number]>();

  constructor(below: StateReader) {
    this.#below = below;
  }

  add({ accounts, codes }: StateChanges): void {
    for (const code of codes) this.#codes.set(toHex(code.hash), code);
    for (const { address, account, isStorageCleared, storage } of accounts) {
      const name = toHex(address);
      const clears = isStorageCleared || !account;
      const earlier = clears ? undefined : this.#accounts.get(name);
      const slots: ChangedAccount["slots"] = earlier?.slots ?? new Map();
      for (const slot of storage) slots.set(toHex(slot.key), slot);
      this.#accounts.set(name, { address, account, slots, isStorageCleared: earlier?.isStorageCleared ?? clears });
    }
  }

  /** All that was added, as one change of the state below. */
  changes(): StateChanges {
    const accounts = [...this.#accounts.values()].map(({ slots, ...rest }) => ({
      ...rest,
      storage: [...slots.values()],
    }));
    return { accounts, codes: [...this.#codes.values()] };
  }

  readonly account = (address: Address): Account | undefined => {
    const change = this.#accounts.get(toHex(address));
    return change ? change.account : this.#below.account(address);
  };

  readonly storage = (address: Address, key: Hash): Bytes | undefined => {
    const change = this.#accounts.get(toHex(address));
    return (
      change?.slots.get(toHex(key))?.value ?? (change?.isStorageCleared ? undefined : this.#below.storage(address, key))
    );
  };

  /** It is asked only of accounts without code and nonce, which can't have written slots since. */
  readonly hasStorage = (address: Address): boolean =>
    !this.#accounts.get(toHex(address))?.isStorageCleared && this.#below.hasStorage?.(address) === true;

  readonly code = (hash: Hash): Bytes => this.#codes.get(toHex(hash))?.code ?? this.#below.code(hash);
}
