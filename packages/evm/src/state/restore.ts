/** Builds a state from the untrusted chunks of snapshot.ts. Each is checked against the root before it is stored. */
import { areEqual } from "../bytes/bytes.ts";
import { EMPTY_CODE_HASH, keccak256 } from "../crypto/keccak.ts";
import { EvmError } from "../errors.ts";
import { encodeRlp } from "../rlp/encode.ts";
import { EMPTY_ROOT } from "../trie/node.ts";
import { verifyRangeProof } from "../trie/range-proof.ts";
import { type Change, updateTrie } from "../trie/update.ts";
import type { Bytes, Hash } from "../types.ts";
import { decodeAccountRow, encodeAccount, encodeAccountRow, type StoredAccount } from "./account.ts";
import { accountKey, accountNodeKey, codeKey, hexOf, Overlay, type RowReader, slotKey, slotNodeKey } from "./rows.ts";
import { type ChunkAccount, decodeChunk } from "./snapshot.ts";
import { accountTrie, slotTrie } from "./tries.ts";
import type { BlockId, RowWriter } from "./versions.ts";

/** The last entry that was restored. */
interface Progress {
  /** The hashes of the last account, and of its last slot if more of its slots follow. "" means none. */
  readonly account: string;
  readonly slot: string;
  readonly isComplete: boolean;
}

interface RestoreTarget extends RowReader {
  transact(change: (writer: Pick<RowWriter, "put" | "clear" | "setVersions">) => void): void;
}

export class StateRestorer {
  readonly #backend: RestoreTarget;
  readonly #root: Hash;
  readonly #block: BlockId;
  #progress: Progress;

  /** Empties the store. */
  constructor(backend: RestoreTarget, root: Hash, block: BlockId) {
    this.#backend = backend;
    this.#root = root;
    this.#block = block;
    this.#progress = { account: "", slot: "", isComplete: areEqual(root, EMPTY_ROOT) };
    backend.transact((writer) => {
      writer.clear();
      if (this.isComplete) writer.setVersions([{ sequence: 0, block, root }]);
    });
  }

  /** Whether the whole state is here and the store can be used. */
  get isComplete(): boolean {
    return this.#progress.isComplete;
  }

  /**
   * Takes the next chunk. Throws `malformed` if it is corrupt or not the next one. Nothing has changed then, and the
   * chunk can be requested from another source.
   */
  add(chunk: Bytes): void {
    if (this.isComplete) throw malformed("The state is complete already.");
    const { accounts, accountProof, slotProof } = decodeChunk(chunk);
    const rows = new Overlay(this.#backend);
    const last = accounts.at(-1);
    if (!last) throw malformed("A chunk has no accounts.");
    const isPartial = slotProof.length > 0;
    const changes = accounts.map((entry, index): Change => {
      this.#checkOrder(entry, accounts[index - 1]);
      return restoreAccount(rows, entry, entry === last ? slotProof : []);
    });
    const { root, nodes } = updateTrie(accountTrie(rows), changes);
    for (const [path, row] of nodes) rows.rows.set(accountNodeKey(path), row);
    const isComplete = !isPartial && accountProof.length === 0 && areEqual(root, this.#root);
    if (!isComplete) verifyRangeProof(accountTrie(rows), root, last.account, accountProof, this.#root);
    this.#backend.transact((writer) => {
      for (const [key, row] of rows.rows) writer.put(key, row);
      if (isComplete) writer.setVersions([{ sequence: 0, block: this.#block, root }]);
    });
    const slot = isPartial ? (last.slots.at(-1)?.[0] ?? "") : "";
    this.#progress = { account: last.account, slot, isComplete };
  }

  /** Accounts and slots must be ordered by hash. A chunk continues an account only if the last one ended within it. */
  #checkOrder({ account, slots }: ChunkAccount, before: ChunkAccount | undefined): void {
    const continuesAccount = !before && this.#progress.slot !== "";
    const isNext = continuesAccount
      ? account === this.#progress.account
      : account > (before?.account ?? this.#progress.account);
    let last = continuesAccount ? this.#progress.slot : "";
    for (const [slot] of slots) {
      if (slot <= last) throw malformed("The slots of a chunk are not in order.");
      last = slot;
    }
    if (!isNext) throw malformed("This chunk does not follow the last one.");
  }
}

const malformed = (message: string): EvmError => new EvmError("malformed", message);

/** Stores an account with its slots. Returns the change of the account trie. */
function restoreAccount(rows: Overlay, entry: ChunkAccount, slotProof: readonly Bytes[]): Change {
  const { account, row, code, slots } = entry;
  const stored = decodeStrictly(row);
  restoreCode(rows, stored.codeHash, code);
  const changes = slots.map(([slot, value]): Change => {
    if (value.length === 0 || value.length > 32 || value[0] === 0)
      throw malformed("A chunk has a slot without a value.");
    rows.rows.set(slotKey(account, slot), value);
    return [slot, encodeRlp(value)];
  });
  const { root, nodes } = updateTrie(slotTrie(rows, account), changes);
  for (const [path, node] of nodes) rows.rows.set(slotNodeKey(account, path), node);
  const last = slots.at(-1);
  if (slotProof.length > 0 && last)
    verifyRangeProof(slotTrie(rows, account), root, last[0], slotProof, stored.storageRoot);
  else if (!areEqual(root, stored.storageRoot)) throw malformed("An account in a chunk lacks some of its slots.");
  rows.rows.set(accountKey(account), row);
  return [account, encodeAccount(stored)];
}

function decodeStrictly(row: Bytes): StoredAccount {
  const stored = decodeAccountRow(row);
  if (areEqual(encodeAccountRow(stored), row)) return stored;
  throw malformed("A chunk has an account that is not written as it must be.");
}

function restoreCode(rows: Overlay, hash: Hash, code: Bytes): void {
  const key = codeKey(hexOf(hash));
  if (code.length > 0) {
    if (!areEqual(keccak256(code), hash))
      throw malformed("A chunk has a code with another hash than its account says.");
    rows.rows.set(key, code);
  } else if (!areEqual(hash, EMPTY_CODE_HASH) && !rows.get(key))
    throw malformed("An account in a chunk lacks its code.");
}
