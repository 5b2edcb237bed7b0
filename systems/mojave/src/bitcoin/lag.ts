/**
 * Finds signs that a Bitcoin node lacks the network's newest blocks. Stricter than `Bitcoin.tip`: lag only delays a running
 * rollup, but hides paid withdrawals from a restore or an old disk.
 */
import { type ChainInfo, TEST_CHAINS } from "./client.ts";
import { BitcoinError } from "./errors.ts";
import { type BitcoinAddress, rpcOf } from "./rpc.ts";

/** About one gap in 400 between blocks is longer. */
const MAX_FRESH_TIP_MINUTES = 60;
export const CATCH_UP = "Let it catch up, or set BITCOIN_URL to another";

/**
 * Why the node may be behind, and what to do. Undefined if nothing suggests so.
 *
 * `assumeCurrent` is the operator's word: `true`, or the hash of the network's newest block. A hash is void once the node
 * has another block, so it does no harm if it is forgotten in a manifest.
 */
export async function findLag(
  address: BitcoinAddress,
  assumeCurrent: string | boolean = false,
): Promise<string | undefined> {
  const call = rpcOf(address);
  const { chain, blocks, headers, time, bestblockhash } = (await call("getblockchaininfo", [])) as ChainInfo;
  if (headers > blocks) return `it has ${blocks} of ${headers} blocks. ${CATCH_UP}`;
  if (TEST_CHAINS.includes(chain) || assumeCurrent === true || assumeCurrent === bestblockhash) return undefined;
  const peers = await call("getconnectioncount", []).catch((error: unknown) => {
    // Providers, and nodes with rpcwhitelist, may refuse this method.
    if (!(error instanceof BitcoinError) || error.code === "unreachable") throw error;
  });
  if (peers === 0)
    return `it has no peers. ${CATCH_UP}. If it is its network's only node, set BITCOIN_ASSUME_CURRENT=true`;
  const minutes = Math.floor((Date.now() / 1000 - time) / 60);
  if (minutes <= MAX_FRESH_TIP_MINUTES) return undefined;
  return `its newest block, ${blocks}, is ${minutes} minutes old. A long gap between blocks looks the same, and ends by itself. To go on now, set BITCOIN_ASSUME_CURRENT to the newest block's hash, from another source than this node`;
}
