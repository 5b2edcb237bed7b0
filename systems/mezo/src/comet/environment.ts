/** What the routes of CometBFT's RPC need to answer requests. */
import type { ChainReader, PoolAccess } from "@coracle/evm";
import { MezoError } from "../errors.ts";
import type { BlockIndex } from "./block-index.ts";
import type { Blocks } from "./blocks.ts";
import type { BlockFeed } from "./feed.ts";
import type { GenesisDocument } from "./genesis-document.ts";
import type { Searches } from "./searches.ts";
import type { Subscriber, Subscriptions } from "./subscriptions.ts";

/** The version of CometBFT that mezod uses. Clients derive the format of answers from it. */
export const RPC_VERSION = "0.38.21";

/** Facts that never change while the node runs. */
export interface NodeInfo {
  readonly chainId: string;
  readonly nodeId: string;
  readonly moniker: string;
  readonly version: string;
  /** The public key that verifies this node's votes, in hex. */
  readonly publicKey: string;
  /** The address for peers, as `tcp://HOST:PORT`. */
  readonly listenAddress: string;
  readonly rpcAddress: string;
  readonly peers: readonly string[];
  /** Whether `tx_index.indexer` in config.toml is `kv`. */
  readonly hasIndex: boolean;
  readonly genesisFile: string;
  /** How long `broadcast_tx_commit` waits, in milliseconds. */
  readonly commitMs: number;
}

export interface Environment {
  readonly nodeInfo: NodeInfo;
  readonly blocks: Blocks;
  readonly chain: ChainReader;
  readonly pool: PoolAccess;
  readonly index: BlockIndex;
  readonly feed: BlockFeed;
  readonly genesis: GenesisDocument;
  readonly searches: Searches;
  readonly subscriptions: Subscriptions;
}

/** A client that can receive events, which only WebSocket clients can. */
export interface EventClient extends Subscriber {
  readonly client: object;
}

/**
 * Returns the requested height, or the latest one. Throws MezoError `usage` with CometBFT's text if this node does not
 * have that height.
 */
export async function heightFrom({ blocks }: Pick<Environment, "blocks">, given?: number, ahead = 0): Promise<number> {
  const { height, firstHeight } = await blocks.status();
  const latest = height + ahead;
  if (given === undefined) return latest;
  if (given <= 0) throw new MezoError("usage", `height must be greater than 0, but got ${given}`);
  if (given > latest)
    throw new MezoError(
      "usage",
      `height ${given} must be less than or equal to the current blockchain height ${latest}`,
    );
  if (given < firstHeight)
    throw new MezoError("usage", `height ${given} is not available, lowest height is ${firstHeight}`);
  return given;
}
