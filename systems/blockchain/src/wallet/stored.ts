/** Converts a wallet's saved transactions and their notes between their forms in the file and in memory. */
import { hashFromText, hashKey, hashText } from "../primitives/hash.ts";
import { decodeTransaction, encodeTransaction, outPointKey } from "../primitives/transaction.ts";
import { WalletError } from "../wallet-error.ts";
import type { StoredNote, StoredTransaction } from "./file/document.ts";
import type { TxNote } from "./tx-store/wallet-tx.ts";
import type { UnconfirmedRecord } from "./tx-store-sync.ts";

export const fromStoredTransaction = ({ hex, ...facts }: StoredTransaction): UnconfirmedRecord => ({
  transaction: decodeTransaction(Buffer.from(hex, "hex")),
  ...facts,
});

export const toStoredTransaction = ({ transaction, received, abandoned }: UnconfirmedRecord): StoredTransaction => ({
  hex: encodeTransaction(transaction).toString("hex"),
  received,
  abandoned,
});

/** By the `hashKey` of the transaction's id. */
export const notesFrom = (notes: readonly StoredNote[]): ReadonlyMap<string, TxNote> =>
  new Map(notes.map(({ txid, ...note }) => [hashKey(hashFromText(txid) ?? Buffer.alloc(0)), note]));

export const storedNote = ([key, note]: readonly [string, TxNote]): StoredNote => ({
  txid: hashText(Buffer.from(key, "latin1")),
  ...note,
});

/** Converts `txid:vout` to an outpoint's key. Throws `bad-argument`. */
export function outpointOf(text: string): string {
  const [txid, vout] = text.split(":");
  const hash = hashFromText(txid ?? "");
  const index = Number(vout);
  if (!hash || !Number.isInteger(index) || index < 0 || index > 0xffffffff)
    throw new WalletError("bad-argument", "Invalid parameter: a coin is a transaction id and the number of an output");
  return outPointKey({ hash, index });
}

export const outpointText = (outpoint: string): string => {
  const bytes = Buffer.from(outpoint, "latin1");
  return `${hashText(bytes.subarray(0, 32))}:${bytes.readUInt32LE(32)}`;
};
