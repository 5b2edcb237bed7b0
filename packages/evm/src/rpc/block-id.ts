/** Parses JSON-RPC's block parameters (height, tag or hash), and finds the blocks that they name. */
import type { Block, ChainReader, Header } from "../backend.ts";
import type { Hash } from "../types.ts";
import { failed, pruned } from "./errors.ts";
import { hash, type Parameter, ParameterTypeError, readObject, readQuantity } from "./parameters.ts";

const tags = ["latest", "safe", "finalized", "pending", "earliest"] as const;
export type BlockTag = (typeof tags)[number];

/** How callers name a block. */
export type BlockId = BlockNumber | { readonly hash: Hash; readonly requireCanonical: boolean };
export type BlockNumber = { readonly tag: BlockTag } | { readonly number: bigint };

export const latest: BlockNumber = { tag: "latest" };

const MAX_BLOCK_NUMBER = 2n ** 63n - 1n;

/** Accepts a height or a tag. */
export const blockNumber: Parameter<BlockNumber> = {
  read: (value) => {
    const tag = tags.find((name) => name === value);
    if (tag) return { tag };
    const number = readQuantity(value, undefined, 64);
    if (number > MAX_BLOCK_NUMBER) throw new ParameterTypeError("block number larger than int64");
    return { number };
  },
};

/** Accepts a height, a tag, a hash, or EIP-1898's object. */
export const blockId: Parameter<BlockId> = {
  read: (value) => {
    if (typeof value === "string")
      return value.length === 66 ? { hash: hash.read(value), requireCanonical: false } : blockNumber.read(value);
    const { blockHash, blockNumber: number, requireCanonical } = readObject(value, "rpc.BlockNumberOrHash");
    if (blockHash && number)
      throw new ParameterTypeError("cannot specify both BlockHash and BlockNumber, choose one or the other");
    if (number) return blockNumber.read(number);
    if (blockHash) return { hash: hash.read(blockHash), requireCanonical: requireCanonical === true };
    throw new ParameterTypeError("must specify either BlockHash or BlockNumber");
  },
};

export const isPending = (id: BlockId): boolean => "tag" in id && id.tag === "pending";

export interface Located<T> {
  readonly hash: Hash;
  readonly value: T;
}

/** Returns the height of the oldest stored block, apart from the genesis block. */
export function oldestNumber(chain: ChainReader): bigint {
  const { oldest } = chain.heads();
  return (oldest && chain.header(oldest)?.number) ?? 0n;
}

/** Throws geth's error if the block is missing because this node has pruned it, or joined the chain later. */
function hashAt(chain: ChainReader, number: bigint): Hash | undefined {
  const hash = chain.hashAt(number);
  if (hash === undefined && number < oldestNumber(chain)) throw pruned();
  return hash;
}

/**
 * Returns the hash of a block, or undefined if there is none. Treats `pending` as `latest`; callers that need the
 * pending block must ask the pool. Throws if the chain has no block for this tag yet, or if the hash must be canonical
 * and is not.
 */
function findBlock(chain: ChainReader, id: BlockId): Hash | undefined {
  if ("number" in id) return hashAt(chain, id.number);
  if ("hash" in id) {
    if (id.requireCanonical) requireCanonical(chain, id.hash);
    return id.hash;
  }
  if (id.tag === "earliest") return chain.hashAt(oldestNumber(chain));
  const heads = chain.heads();
  if (id.tag === "latest" || id.tag === "pending") return heads.latest;
  const found = heads[id.tag];
  if (found === undefined) throw failed(`${id.tag} block not found`);
  return found;
}

export function findHeader(chain: ChainReader, id: BlockId): Located<Header> | undefined {
  const found = findBlock(chain, id);
  const value = found && chain.header(found);
  return value && { hash: found, value };
}

export const findWholeBlock = (chain: ChainReader, id: BlockId): Located<Block> | undefined =>
  findBody(chain, id, (hash) => chain.block(hash));

/** Returns what `read` makes of the block. Throws if only its header is left. */
export function findBody<T extends object>(
  chain: ChainReader,
  id: BlockId,
  read: (hash: Hash) => T | undefined,
): Located<T> | undefined {
  const found = findBlock(chain, id);
  const value = found && read(found);
  if (found && !value && chain.header(found)) throw pruned();
  return value && { hash: found, value };
}

/** Like `findHeader`, but throws if there is no block. */
export function requireHeader(chain: ChainReader, id: BlockId): Located<Header> {
  const header = findHeader(chain, id);
  if (header === undefined) throw failed("hash" in id ? "header for hash not found" : "header not found");
  return header;
}

function requireCanonical(chain: ChainReader, hash: Hash): void {
  const header = chain.header(hash);
  if (header === undefined) throw failed("header for hash not found");
  const canonical = chain.hashAt(header.number);
  if (canonical === undefined || Buffer.compare(canonical, hash) !== 0) throw failed("hash is not currently canonical");
}
