/** JSON-RPC methods that create and verify merkle proofs that transactions are in a block. */
import type { ChainEntry } from "../../chain/types.ts";
import { blockHash, readHeader, writeHeader } from "../../primitives/block.ts";
import { ByteReader, ByteWriter } from "../../primitives/bytes.ts";
import { hashKey, hashText } from "../../primitives/hash.ts";
import { checkProof, proveTransactions, readProof, writeProof } from "../../primitives/merkle-proof.ts";
import { txid } from "../../primitives/transaction.ts";
import { type RpcContext, type RpcMethod, rpc } from "../context.ts";
import { entryOf, missingBlock } from "../entries.ts";
import { RpcError } from "../errors.ts";
import { optional, param } from "../method.ts";

/** The block of the first transaction that is in one. */
async function blockWith({ chain }: RpcContext, ids: readonly Buffer[]): Promise<ChainEntry> {
  for (const id of ids) {
    const found = await chain.transaction(id);
    if (found) return found.entry;
  }
  throw new RpcError("invalidAddressOrKey", "Transaction not yet in block");
}

async function prove(context: RpcContext, ids: readonly Buffer[], blockhash: Buffer | undefined): Promise<string> {
  if (ids.length === 0) throw new RpcError("invalidParameter", "Parameter 'txids' cannot be empty");
  const provenIds = new Set<string>();
  for (const id of ids) {
    if (provenIds.has(hashKey(id)))
      throw new RpcError("invalidParameter", `Invalid parameter, duplicated txid: ${hashText(id)}`);
    provenIds.add(hashKey(id));
  }
  const entry = blockhash ? entryOf(context, blockhash) : await blockWith(context, ids);
  const block = await context.chain.block(entry);
  if (!block) throw missingBlock(entry);
  const all = block.transactions.map(txid);
  if (all.filter((id) => provenIds.has(hashKey(id))).length !== provenIds.size)
    throw new RpcError("invalidAddressOrKey", "Not all transactions found in specified or retrieved block");
  const writer = new ByteWriter();
  writeHeader(writer, block.header);
  writeProof(
    writer,
    proveTransactions(all, (id) => provenIds.has(hashKey(id))),
  );
  return writer.take().toString("hex");
}

function verify({ chain }: RpcContext, bytes: Buffer): readonly string[] {
  const reader = new ByteReader(bytes);
  const header = readHeader(reader);
  const proof = readProof(reader);
  const checked = checkProof(proof);
  if (!checked?.root.equals(header.merkleRoot)) return [];
  const entry = chain.entry(blockHash(header));
  if (!entry || !chain.isActive(entry)) throw new RpcError("invalidAddressOrKey", "Block not found in chain");
  return entry.transactionCount === proof.count ? checked.proven.map(hashText) : [];
}

export const proofMethods: readonly RpcMethod[] = [
  rpc(
    "gettxoutproof",
    "Blockchain",
    "a proof that transactions are in a block",
    {
      txids: param.list("transactions", param.hash("id"), "txid"),
      blockhash: optional(param.hash("block to look in")),
    },
    (context, { txids, blockhash }) => prove(context, txids, blockhash),
  ),
  rpc(
    "verifytxoutproof",
    "Blockchain",
    "verifies a Merkle proof and returns its txids",
    { proof: param.hex("the proof", "invalidParameter") },
    (context, { proof }) => verify(context, proof),
  ),
];
