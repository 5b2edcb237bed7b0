/** Ethereum's blocks: their type, their RLP encoding, and the roots of their bodies. */
import { toCanonicalInteger } from "../bytes/integers.ts";
import { keccak256 } from "../crypto/keccak.ts";
import { EvmError } from "../errors.ts";
import { asRlpBytes, asRlpList, decodeRlp, type Rlp } from "../rlp/decode.ts";
import { encodeRlp, type RlpInput } from "../rlp/encode.ts";
import { decodeTransaction } from "../transaction/codec.ts";
import { StoredTransaction } from "../transaction/stored.ts";
import { SYSTEM_SENDER } from "../transaction/system.ts";
import type { Transaction } from "../transaction/transaction.ts";
import { trieRoot } from "../trie/root.ts";
import type { Address, Bytes, Hash } from "../types.ts";
import { type Header, readHeader, writeHeader } from "./header.ts";

/** A withdrawal from the beacon chain to an account (EIP-4895). */
export interface Withdrawal {
  readonly index: bigint;
  readonly validatorIndex: bigint;
  readonly address: Address;
  /** In gwei. */
  readonly amount: bigint;
}

export interface Block {
  readonly header: Header;
  readonly transactions: readonly Transaction[];
  /** Valid blocks outside the canonical chain, whose miners get part of the reward. None since the merge. */
  readonly ommers: readonly Header[];
  /** Since Shanghai. */
  readonly withdrawals?: readonly Withdrawal[];
}

export function encodeBlock({ header, transactions, ommers, withdrawals }: Block): Bytes {
  const body = [transactions.map(writeTransaction), ommers.map(writeHeader)];
  return encodeRlp([writeHeader(header), ...body, ...(withdrawals ? [withdrawals.map(writeWithdrawal)] : [])]);
}

/**
 * Decodes exactly one block. Throws `malformed` for anything else, and if the encoding is not canonical. Does not check
 * whether the block is valid. `senders` are the senders of all transactions, for a block from this node's own store.
 * Its transactions are then trusted, and decoded lazily.
 */
export const decodeBlock = (encoded: Bytes, senders: readonly Address[] = []): Block =>
  readBlock(encoded, (item, index) => {
    const sender = senders[index];
    if (!sender) return readTransaction(item, index, decodeTransaction);
    return new StoredTransaction(item instanceof Uint8Array ? item : encodeRlp(item), sender);
  });

/** Like `decodeBlock`, but takes the transactions that `known` finds by their hashes instead of decoding them again. */
export function decodeBlockWith(encoded: Bytes, known: (hash: Hash) => Transaction | undefined): Block {
  const decode = (bytes: Bytes) => {
    const found = known(keccak256(bytes));
    return found && !found.sidecar ? found : decodeTransaction(bytes);
  };
  return readBlock(encoded, (item, index) => readTransaction(item, index, decode));
}

function readBlock(encoded: Bytes, read: (transaction: Rlp, index: number) => Transaction): Block {
  const items = asRlpList(decodeRlp(encoded));
  if (items.length !== 3 && items.length !== 4)
    throw new EvmError("malformed", `A block has three or four parts, not ${items.length}.`);
  return {
    header: readHeader(items[0]),
    transactions: asRlpList(items[1]).map(read),
    ommers: asRlpList(items[2]).map(readHeader),
    ...(items[3] && { withdrawals: asRlpList(items[3]).map(readWithdrawal) }),
  };
}

export const ommersHashOf = (ommers: readonly Header[]): Hash => keccak256(encodeRlp(ommers.map(writeHeader)));

export const transactionsRootOf = (transactions: readonly Transaction[]): Hash =>
  trieRoot(transactions.map(({ encoded }) => encoded));

export const withdrawalsRootOf = (withdrawals: readonly Withdrawal[]): Hash =>
  trieRoot(withdrawals.map((withdrawal) => encodeRlp(writeWithdrawal(withdrawal))));

/** Within the block's list, legacy transactions are lists and all others are byte strings. */
const writeTransaction = ({ type, encoded }: Transaction): RlpInput => (type === 0 ? decodeRlp(encoded) : encoded);

function readTransaction(item: Rlp, index: number, decode: (bytes: Bytes) => Transaction): Transaction {
  if (!(item instanceof Uint8Array)) return decode(encodeRlp(item));
  const transaction = decode(item);
  // A legacy transaction within a string would be a second encoding of the block. Blocks never have sidecars.
  if (transaction.type === 0 || transaction.sidecar)
    throw new EvmError("malformed", "A block holds a transaction in a form that has no place there.");
  // A system transaction has no valid signature, so its sender can't be recovered. `executeBlock` checks whether this
  // chain allows such transactions.
  if (index === 0 && transaction.isSystem) return decodeTransaction(item, SYSTEM_SENDER);
  return transaction;
}

const writeWithdrawal = ({ index, validatorIndex, address, amount }: Withdrawal): RlpInput => [
  index,
  validatorIndex,
  address,
  amount,
];

function readWithdrawal(item: Rlp): Withdrawal {
  const items = asRlpList(item);
  const address = asRlpBytes(items[2]);
  if (items.length !== 4 || address.length !== 20) throw new EvmError("malformed", "A withdrawal has four fields.");
  const integer = (index: number) => toCanonicalInteger(asRlpBytes(items[index]), 8);
  return { index: integer(0), validatorIndex: integer(1), address, amount: integer(3) };
}
