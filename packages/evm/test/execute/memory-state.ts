import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { fromInteger } from "../../src/bytes/integers.ts";
import { EMPTY_CODE_HASH, keccak256 } from "../../src/crypto/keccak.ts";
import { encodeRlp } from "../../src/rlp/encode.ts";
import type { Account, Address, Bytes, Hash, StateChanges, StateReader } from "../../src/types.ts";
import { rootOf } from "../trie/root-of.ts";

/** An account as genesis files and test suites write it. */
export interface AccountText {
  readonly balance: string;
  readonly nonce: string;
  readonly code: string;
  readonly storage: Readonly<Record<string, string>>;
}

interface Contents {
  account: Account;
  readonly storage: Map<string, Bytes>;
}

/** A state in maps, which computes its root from all data each time. */
export class MemoryState implements StateReader {
  readonly #accounts = new Map<string, Contents>();
  readonly #codes = new Map<string, Bytes>();

  constructor(accounts: Readonly<Record<string, AccountText>> = {}) {
    for (const [address, { balance, nonce, code, storage }] of Object.entries(accounts)) {
      const bytes = fromHex(code);
      const codeHash = keccak256(bytes);
      this.#codes.set(toHex(codeHash), bytes);
      const slots = Object.entries(storage).map(([key, value]) => [word(key), fromInteger(BigInt(value))] as const);
      const filled = slots.filter(([, value]) => value.length > 0);
      const account = { nonce: BigInt(nonce), balance: BigInt(balance), codeHash };
      this.#accounts.set(address.toLowerCase(), { account, storage: new Map(filled) });
    }
  }

  account(address: Address): Account | undefined {
    return this.#accounts.get(toHex(address))?.account;
  }

  storage(address: Address, key: Hash): Bytes | undefined {
    return this.#accounts.get(toHex(address))?.storage.get(toHex(key));
  }

  hasStorage(address: Address): boolean {
    return (this.#accounts.get(toHex(address))?.storage.size ?? 0) > 0;
  }

  code(hash: Hash): Bytes {
    return this.#codes.get(toHex(hash))!;
  }

  /** Returns a new state that includes these changes. */
  with(changes: StateChanges): MemoryState {
    const next = new MemoryState();
    for (const [hash, code] of this.#codes) next.#codes.set(hash, code);
    for (const [name, { account, storage }] of this.#accounts)
      next.#accounts.set(name, { account, storage: new Map(storage) });
    next.apply(changes);
    return next;
  }

  /** Creates the account if it does not exist. */
  touch(address: string): void {
    const empty = { account: { nonce: 0n, balance: 0n, codeHash: EMPTY_CODE_HASH }, storage: new Map() };
    if (!this.#accounts.has(address)) this.#accounts.set(address, empty);
  }

  apply({ accounts, codes }: StateChanges): void {
    for (const { hash, code } of codes) this.#codes.set(toHex(hash), code);
    for (const { address, account, isStorageCleared, storage } of accounts) {
      const name = toHex(address);
      if (!account) {
        this.#accounts.delete(name);
        continue;
      }
      const slots = isStorageCleared ? new Map<string, Bytes>() : (this.#accounts.get(name)?.storage ?? new Map());
      for (const { key, value } of storage) {
        if (value.length === 0) slots.delete(toHex(key));
        else slots.set(toHex(key), value);
      }
      this.#accounts.set(name, { account, storage: slots });
    }
  }

  root(): Hash {
    const entries = [...this.#accounts].map(([address, { account, storage }]) => {
      const slots = [...storage].map(([key, value]) => [hashed(key), encodeRlp(value)]);
      return [hashed(address), encodeRlp([account.nonce, account.balance, rootOf(slots), account.codeHash])];
    });
    return rootOf(entries);
  }
}

/** Tries use hashes as keys, so that nobody can make them deep. */
const hashed = (text: string) => toHex(keccak256(fromHex(text))).slice(2);

const word = (text: string) => `0x${BigInt(text).toString(16).padStart(64, "0")}`;
