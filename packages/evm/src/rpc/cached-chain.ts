/** A cache of decoded blocks and receipts for JSON-RPC. */
import type { Block, ChainReader, Receipt } from "../backend.ts";
import { toHex } from "../bytes/hex.ts";
import type { Hash } from "../types.ts";

const MAX_HEADERS = 1_024;
/** For whole blocks and for receipts. Most clients want the newest block, and all subscribers want the same one. */
const MAX_BLOCKS = 32;
/** For whole blocks, and again for receipts. */
const MAX_BYTES = 64 << 20;
/** For blocks that stay encoded, which take a fifth of the memory. */
const MAX_ENCODED_BYTES = 16 << 20;

/** Estimates of the memory that decoded objects take. */
const DECODED_HEADER_BYTES = 4_000;
const blockBytes = ({ transactions }: Block): number =>
  transactions.reduce((sum, { encoded }) => sum + 1_500 + encoded.length, 0);
const receiptsBytes = (receipts: readonly Receipt[]): number =>
  receipts.reduce((sum, { logs }) => logs.reduce((all, { data }) => all + 600 + data.length, sum + 600), 0);

/**
 * Returns a chain that caches decoded blocks, so that clients that request the same block share the work. Cached data
 * never becomes outdated, because it is identified by hashes.
 */
export function cacheBlocks(chain: ChainReader): ChainReader {
  return {
    chainId: chain.chainId,
    get forks() {
      return chain.forks;
    },
    heads: () => chain.heads(),
    ...(chain.genesisHash && { genesisHash: chain.genesisHash.bind(chain) }),
    hashAt: (number) => chain.hashAt(number),
    header: lruCached((hash) => chain.header(hash), MAX_HEADERS),
    block: lruCached((hash) => chain.block(hash), MAX_BLOCKS, blockBytes),
    receipts: lruCached((hash) => chain.receipts(hash), MAX_BLOCKS, receiptsBytes),
    ...(chain.indexedBlock && {
      indexedBlock: lruCached(
        chain.indexedBlock.bind(chain),
        MAX_HEADERS,
        ({ sizeBytes }) => DECODED_HEADER_BYTES + sizeBytes,
        MAX_ENCODED_BYTES,
      ),
    }),
    ...(chain.logsBloom && { logsBloom: chain.logsBloom.bind(chain) }),
    state: (hash) => chain.state(hash),
    draft: (parent, changes) => chain.draft(parent, changes),
    prove: (hash, address, keys) => chain.prove(hash, address, keys),
    position: (hash) => chain.position(hash),
  };
}

/**
 * Caches results, and evicts the least recently used while there are more than `size` or they take more than
 * `maxBytes`. The last one always stays. Missing blocks are not cached, because they may arrive later.
 */
function lruCached<T>(
  read: (hash: Hash) => T | undefined,
  size: number,
  bytesOf: (value: T) => number = () => 0,
  maxBytes = MAX_BYTES,
): (hash: Hash) => T | undefined {
  const cache = new Map<string, { readonly value: T; readonly bytes: number }>();
  let total = 0;
  return (hash) => {
    const name = toHex(hash);
    const known = cache.get(name);
    if (known) {
      cache.delete(name);
      cache.set(name, known);
      return known.value;
    }
    const value = read(hash);
    if (value === undefined) return undefined;
    const bytes = bytesOf(value);
    total += bytes;
    for (const [oldest, entry] of cache) {
      if (cache.size < size && total <= maxBytes) break;
      cache.delete(oldest);
      total -= entry.bytes;
    }
    cache.set(name, { value, bytes });
    return value;
  };
}
