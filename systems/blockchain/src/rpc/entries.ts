/** Looks up the block that a JSON-RPC parameter names by hash or height. */
import { isPruned } from "../chain/prune/mode.ts";
import type { ChainEntry, ChainView } from "../chain/types.ts";
import { RpcError } from "./errors.ts";
import { param } from "./method.ts";

interface WithChain {
  readonly chain: ChainView;
}

export function entryOf({ chain }: WithChain, hash: Buffer): ChainEntry {
  const entry = chain.entry(hash);
  if (entry === undefined) throw new RpcError("invalidAddressOrKey", "Block not found");
  return entry;
}

/** Finds a block by its hash, or by its height on the active chain. */
export function entryNamed(context: WithChain, hashOrHeight: unknown, name: string): ChainEntry {
  if (typeof hashOrHeight !== "number") return entryOf(context, param.hash("").read(hashOrHeight, name));
  const height = param.integer("").read(hashOrHeight, name);
  if (height < 0) throw new RpcError("invalidParameter", `Target block height ${height} is negative`);
  const entry = context.chain.at(height);
  if (entry) return entry;
  const { tip } = context.chain;
  throw new RpcError("invalidParameter", `Target block height ${height} after current tip ${tip.height}`);
}

/** Why a known block can't be shown, in Bitcoin Core's words. */
export function missingBlock(entry: ChainEntry): RpcError {
  if (isPruned(entry)) return new RpcError("misc", "Block not available (pruned data)");
  return new RpcError("misc", entry.hasBlock ? "Block can't be read" : "Block not found on disk");
}
