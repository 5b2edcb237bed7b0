/** Addresses as the API shows them, with data from the chain's index and the mempool. */
import { scriptOfAddress } from "../../address/address.ts";
import type { Chain, HistoryItem } from "../../chain/types.ts";
import type { Network } from "../../consensus/params.ts";
import { BlockchainError, messageOf } from "../../errors.ts";
import type { Wallets } from "../../wallet/api.ts";
import type { AddressView, Page, PageRequest, TransactionView } from "../views.ts";
import { changeOf, type PoolIndex } from "./pool-index.ts";
import { TransactionViews } from "./transactions.ts";

/**
 * The deepest item that can be requested: lists are read from their start, so later pages cost too much.
 * @limit blockchain: items that the web API can page through, in the mempool or an address's history | later pages get
 * status 400
 */
const MAX_ITEM = 10_000;
const BATCH = 1000;

export interface AddressSources {
  readonly chain: Chain;
  readonly pool: PoolIndex;
  readonly wallets: Wallets;
}

/** Throws BlockchainError("bad-address"). */
export function scriptOf(address: string, network: Network): Buffer {
  try {
    return scriptOfAddress(address, network);
  } catch (cause) {
    throw new BlockchainError("bad-address", `${address} is not an address here: ${messageOf(cause)}`, { cause });
  }
}

export function addressView({ chain, pool, wallets }: AddressSources, address: string): AddressView {
  const script = scriptOf(address, chain.network);
  const { balance, coinCount, transactionCount } = chain.scriptSummary(script);
  const waiting = pool.of(script);
  const walletAddress = wallets.loaded().flatMap((wallet) => wallet.address(address) ?? [])[0];
  return {
    address,
    balance,
    unconfirmed_balance: waiting.reduce((total, entry) => total + changeOf(entry, script), 0),
    utxo_count: coinCount,
    transaction_count: transactionCount + waiting.length,
    label: walletAddress?.label ?? null,
    mine: walletAddress !== undefined,
  };
}

/** Throws BlockchainError("bad-request") for pages that would cost too much. */
export function checkDepth({ page, limit }: PageRequest): void {
  if (page * limit > MAX_ITEM)
    throw new BlockchainError("bad-request", `pages of this list end at its ${MAX_ITEM}th item`);
}

export async function addressPage(
  { chain, pool }: AddressSources,
  address: string,
  { page, limit }: PageRequest,
): Promise<Page<TransactionView>> {
  checkDepth({ page, limit });
  const script = scriptOf(address, chain.network);
  const waiting = pool.of(script);
  const views = new TransactionViews(chain);
  const first = (page - 1) * limit;
  const items = await views.waiting(waiting.slice(first, first + limit));
  const skipped = Math.max(0, first - waiting.length);
  const { part, count = chain.scriptSummary(script).transactionCount } = await historyPage(
    chain,
    script,
    skipped,
    limit - items.length,
  );
  for (const { txid } of part) {
    // Its block may have left the chain meanwhile.
    const found = await chain.transaction(txid);
    if (found) items.push(...(await views.found(found)));
  }
  return { items, page, limit, total: waiting.length + count };
}

interface HistoryPage {
  readonly part: readonly HistoryItem[];
  /** The length of the whole history, if this part has its end. The script's summary also counts pruned transactions. */
  readonly count: number | undefined;
}

/** Newest first. */
async function historyPage(chain: Chain, script: Buffer, skip: number, count: number): Promise<HistoryPage> {
  const found: HistoryItem[] = [];
  let cursor: string | undefined;
  do {
    const page = await chain.scriptHistory(script, {
      limit: Math.min(BATCH, skip + count - found.length),
      reverse: true,
      ...(cursor !== undefined && { cursor }),
    });
    found.push(...page.items);
    cursor = page.cursor;
  } while (cursor !== undefined && found.length < skip + count);
  return { part: found.slice(skip, skip + count), count: cursor === undefined ? found.length : undefined };
}
