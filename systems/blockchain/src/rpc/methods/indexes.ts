/** JSON-RPC methods for the indexes, and for the block filters in one of them. */
import type { ChainEntry } from "../../chain/types.ts";
import type { FilterIndex } from "../../indexes/types.ts";
import { hashText } from "../../primitives/hash.ts";
import { type RpcContext, type RpcMethod, rpc } from "../context.ts";
import { entryOf } from "../entries.ts";
import { RpcError } from "../errors.ts";
import { optional, param, withDefault } from "../method.ts";

export const filterType = withDefault(param.string("basic, the only type"), "basic");

/** Throws what Bitcoin Core says if there are no such filters. */
export function filtersOf({ filters }: Pick<RpcContext, "filters">, type: string): FilterIndex {
  if (type !== "basic") throw new RpcError("invalidAddressOrKey", "Unknown filtertype");
  if (!filters) throw new RpcError("misc", "Index is not enabled for filtertype basic");
  return filters;
}

async function blockFilter(context: RpcContext, hash: Buffer, type: string): Promise<object> {
  const index = filtersOf(context, type);
  const entry = entryOf(context, hash);
  const isReady = await index.caughtUp();
  const [filters, rows] = await Promise.all([index.filters([entry]), index.rows([entry])]);
  if (filters?.[0] && rows?.[0]) return { filter: filters[0].toString("hex"), header: hashText(rows[0].header) };
  if (!context.chain.isActive(entry))
    throw new RpcError("invalidAddressOrKey", "Filter not found. Block was not connected to active chain.");
  throw isReady
    ? new RpcError("internal", "Filter not found. This error is unexpected and indicates index corruption.")
    : stillIndexing();
}

export const stillIndexing = (): RpcError =>
  new RpcError("misc", "Filter not found. Block filters are still in the process of being indexed.");

function indexes({ chain, filters, listsTransactionIndex }: RpcContext, indexName: string | undefined): object {
  const view = (isSynced: boolean, best: ChainEntry | undefined): object => ({
    synced: isSynced,
    best_block_height: best?.height ?? 0,
  });
  const all = {
    // `txindex` is written with the tip, so it is always synced. A pruned node omits it, since it is incomplete.
    ...(listsTransactionIndex && chain.pruning.mode.kind === "off" && { txindex: view(true, chain.tip) }),
    ...(filters && { "basic block filter index": view(filters.isSynced, filters.best) }),
  };
  return Object.fromEntries(Object.entries(all).filter(([name]) => !indexName || name === indexName));
}

export const indexMethods: readonly RpcMethod[] = [
  rpc(
    "getblockfilter",
    "Blockchain",
    "the filter of a block, and its header (BIP 157)",
    { blockhash: param.hash("block"), filtertype: filterType },
    (context, { blockhash, filtertype }) => blockFilter(context, blockhash, filtertype),
  ),
  rpc(
    "getindexinfo",
    "Util",
    "sync status of the indexes",
    { index_name: optional(param.string("only this one")) },
    (context, { index_name: indexName }) => indexes(context, indexName),
  ),
];
