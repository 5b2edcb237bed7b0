/** Verifies stored blocks by their hashes and signatures. */
import type { Pace } from "@coracle/base/integrity";
import { type Block, decodeBlock } from "../block/block.ts";
import { decodeHeader, type Header, hashHeader } from "../block/header.ts";
import { bodyRootsOf, requireSame } from "../block/process.ts";
import { receiptsRootOf } from "../block/receipt.ts";
import { areEqual, EMPTY } from "../bytes/bytes.ts";
import { keccak256 } from "../crypto/keccak.ts";
import { setSender } from "../transaction/codec.ts";
import { impersonates } from "../transaction/impersonation.ts";
import { recoverSenders } from "../transaction/senders.ts";
import type { Bytes, Hash } from "../types.ts";
import { splitSenders, unpackReceipts } from "./codec.ts";
import type { ChainStore } from "./store.ts";

export interface VerifiedBlock {
  readonly hash: Hash;
  readonly header: Header;
  readonly encodedHeader: Bytes;
  /** Undefined if the block is pruned. */
  readonly body: { readonly block: Block; readonly encoded: Bytes; readonly receipts: Bytes } | undefined;
}

/** Yields this block and its stored ancestors. Throws DamageError if one is wrong, or is missing but not pruned. */
export function* verifiedBlocks(store: ChainStore, newest: Hash): Generator<VerifiedBlock> {
  const oldest = store.mark("oldest") ?? EMPTY;
  for (let hash = newest, mayBePruned = false; ;) {
    const found = store.file.verify(MISMATCH, () => readVerified(store, hash));
    if (!found?.body && !mayBePruned) throw store.file.damaged("a block is missing");
    if (!found) return;
    yield found;
    if (found.header.number === 0n) return;
    // The first releases set no mark in a chain that began with a snapshot.
    mayBePruned ||= areEqual(hash, oldest) || !store.hashAt(found.header.number - 1n);
    hash = found.header.parentHash;
  }
}

const MISMATCH = "a block does not match its hash";

function readVerified(store: ChainStore, hash: Hash): VerifiedBlock | undefined {
  const [encodedHeader, encoded, receipts] = (["header", "block", "receipts"] as const).map((part) =>
    store.read(part, hash),
  );
  if (!encodedHeader) return undefined;
  const header = decodeHeader(encodedHeader);
  const body = encoded && receipts && { block: decodeBlock(encoded), encoded, receipts };
  if (!areEqual(keccak256(encodedHeader), hash) || (body && !areEqual(hashHeader(body.block.header), hash)))
    throw store.file.damaged(MISMATCH);
  if (body)
    requireSame(header, { ...bodyRootsOf(body.block), receiptsRoot: receiptsRootOf(unpackReceipts(body.receipts)) });
  return { hash, header, encodedHeader, body };
}

/** Checks the canonical chain with its marks, senders and indexes, while nothing is written. Rejects with a DamageError. */
export async function verifyBlocks(store: ChainStore, pace: Pace): Promise<void> {
  const problem = "an index does not match the blocks";
  for (const name of ["genesis", "latest", "safe", "finalized", "oldest"] as const) {
    const hash = store.mark(name);
    // The final block may have been pruned.
    const isRequired =
      name === "genesis" || name === "latest" || (hash && (name === "oldest" || !store.mark("oldest")));
    if (isRequired && !(hash && store.has(hash))) throw store.file.damaged(problem);
  }
  for (const block of verifiedBlocks(store, store.mark("latest") as Hash)) {
    if (!store.file.verify(problem, () => isIndexed(store, block))) throw store.file.damaged(problem);
    await pace();
  }
}

function isIndexed(store: ChainStore, { hash, header, body }: VerifiedBlock): boolean {
  if (!areEqual(store.hashAt(header.number) ?? EMPTY, hash)) return false;
  if (!body) return true;
  const { transactions } = body.block;
  const senders = store.read("senders", hash);
  if (!senders) return false;
  for (const [index, sender] of splitSenders(senders).entries()) {
    const transaction = transactions[index];
    if (transaction && impersonates(transaction, sender)) setSender(transaction, sender);
  }
  recoverSenders(transactions);
  if (!areEqual(senders, Buffer.concat(transactions.map(({ sender }) => sender)))) return false;
  return transactions.every((transaction, index) => {
    const position = store.position(transaction.hash);
    return position?.index === index && areEqual(position.block, hash);
  });
}
