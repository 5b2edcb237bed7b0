/** Changes accounts outside of blocks, for `anvil_setBalance` and its like. */
import type { ChainNode } from "../chain/node.ts";
import { EMPTY_CODE_HASH, keccak256 } from "../crypto/keccak.ts";
import { StateLayer } from "../rpc/call/layer.ts";
import type { Account, Address, Bytes, Hash, StateChanges } from "../types.ts";

export interface AccountFields {
  readonly balance?: bigint;
  readonly nonce?: bigint;
  readonly code?: Bytes;
}

const EMPTY_ACCOUNT: Account = { nonce: 0n, balance: 0n, codeHash: EMPTY_CODE_HASH };

export class StateEditor {
  readonly #node: ChainNode;
  /** Only within `inOneCommit`. */
  #uncommitted: StateLayer | undefined;

  constructor(node: ChainNode) {
    this.#node = node;
  }

  account(address: Address): Account {
    return (this.#uncommitted ?? this.#node.chain.state).account(address) ?? EMPTY_ACCOUNT;
  }

  setAccount(address: Address, { code, ...fields }: AccountFields): void {
    const account = { ...this.account(address), ...fields, ...(code && { codeHash: keccak256(code) }) };
    const codes = code?.length ? [{ hash: account.codeHash, code }] : [];
    this.#change({ accounts: [{ address, account, isStorageCleared: false, storage: [] }], codes });
  }

  setStorage(address: Address, key: Hash, value: Hash): void {
    const change = { address, account: this.account(address), isStorageCleared: false, storage: [{ key, value }] };
    this.#change({ accounts: [change], codes: [] });
  }

  /** Lets changes share a state root and a commit, which are nearly all of their cost. Only this editor sees them before. */
  inOneCommit<T>(edit: () => T): T {
    this.#uncommitted = new StateLayer(this.#node.chain.state);
    try {
      const result = edit();
      this.#commit(this.#uncommitted.changes());
      return result;
    } finally {
      this.#uncommitted = undefined;
    }
  }

  #change(changes: StateChanges): void {
    if (this.#uncommitted) this.#uncommitted.add(changes);
    else this.#commit(changes);
  }

  #commit(changes: StateChanges): void {
    if (changes.accounts.length === 0) return;
    this.#node.chain.changeState(changes);
    this.#node.refresh(changes.accounts.map(({ address }) => address));
  }
}
