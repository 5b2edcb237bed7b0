/** Blocks as the API shows them, and finding the block where a page of blocks or transactions begins. */
import type { Chain, ChainEntry } from "../../chain/types.ts";
import { difficultyOf } from "../../consensus/target.ts";
import { hashText } from "../../primitives/hash.ts";
import type { BlockView, Page, PageRequest, TransactionView } from "../views.ts";
import { TransactionViews } from "./transactions.ts";

const MAX_CACHED_SIZES = 20_000;

export interface BlockViews {
  view(entry: ChainEntry): Promise<BlockView>;
  viewOf(entry: ChainEntry, sizeBytes: number): BlockView;
}

/** Remembers the sizes of blocks, since finding one out means reading the whole block. */
export function createBlockViews(chain: Chain): BlockViews {
  const sizes = new Map<string, number>();
  const viewOf = (entry: ChainEntry, sizeBytes: number): BlockView => {
    if (sizes.size >= MAX_CACHED_SIZES) sizes.clear();
    // Blocks before a snapshot are fetched later, and have no size until then.
    if (sizeBytes > 0) sizes.set(entry.key, sizeBytes);
    const header = chain.header(entry);
    return {
      hash: hashText(entry.hash),
      previous_hash: hashText(header.previous),
      timestamp: entry.time,
      height: entry.height,
      nonce: header.nonce,
      difficulty: difficultyOf(entry.bits),
      transaction_count: entry.transactionCount,
      merkle_root: hashText(header.merkleRoot),
      size_bytes: sizeBytes,
      confirmations: chain.isActive(entry) ? chain.tip.height - entry.height + 1 : 0,
    };
  };
  const view = async (entry: ChainEntry): Promise<BlockView> =>
    viewOf(entry, sizes.get(entry.key) ?? (await chain.blockSize(entry)) ?? 0);
  return { view, viewOf };
}

/** Newest first. */
export async function blockPage(
  chain: Chain,
  views: BlockViews,
  { page, limit }: PageRequest,
): Promise<Page<BlockView>> {
  const { height } = chain.tip;
  const entries = countDown(height - (page - 1) * limit, limit).flatMap((each) => chain.at(each) ?? []);
  const items: BlockView[] = [];
  // One after the other, since each may read its whole block.
  for (const entry of entries) items.push(await views.view(entry));
  return { items, page, limit, total: height + 1 };
}

/**
 * Confirmed transactions, newest first. Leaves out those of pruned blocks, and those from before an unchecked snapshot.
 * Uses the total number of transactions up to each block, so nothing must be counted.
 */
export async function transactionPage(chain: Chain, { page, limit }: PageRequest): Promise<Page<TransactionView>> {
  const totalCount = chain.tip.chainTransactionCount;
  const { base } = chain.snapshot.backgroundValidation ?? {};
  const lastMissingBlock = base ?? (chain.pruning.last > 0 ? chain.at(chain.pruning.last) : undefined);
  const missingCount = lastMissingBlock?.chainTransactionCount ?? 0;
  const [items, views] = [[] as TransactionView[], new TransactionViews(chain)];
  let nextNumber = totalCount - 1 - (page - 1) * limit;
  while (nextNumber >= missingCount && items.length < limit) {
    const entry = blockContaining(chain, nextNumber);
    const block = entry && (await chain.block(entry));
    if (!entry || !block) break;
    const first = entry.chainTransactionCount - entry.transactionCount;
    const positions = countDown(nextNumber - first, limit - items.length);
    items.push(...(await views.confirmed(block, entry, positions)));
    nextNumber = first - 1;
  }
  return { items, page, limit, total: totalCount - missingCount };
}

/** The block that contains the transaction with this number. Numbers start with 0 in genesis. */
function blockContaining(chain: Chain, number: number): ChainEntry | undefined {
  let low = 0;
  let high = chain.tip.height;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((chain.at(middle)?.chainTransactionCount ?? 0) > number) high = middle;
    else low = middle + 1;
  }
  return chain.at(low);
}

/** At most `count` numbers from `first` downwards, none below 0. */
const countDown = (first: number, count: number): number[] =>
  Array.from({ length: Math.max(0, Math.min(count, first + 1)) }, (_, index) => first - index);
