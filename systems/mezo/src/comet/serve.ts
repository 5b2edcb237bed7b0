/** Runs CometBFT's RPC on the current thread. */
import type { Backend } from "@coracle/evm";
import { BlockIndex } from "./block-index.ts";
import { Blocks } from "./blocks.ts";
import { Dispatch } from "./dispatch.ts";
import type { Environment, NodeInfo } from "./environment.ts";
import { BlockFeed } from "./feed.ts";
import { GenesisDocument } from "./genesis-document.ts";
import { Searches } from "./searches.ts";
import { type CometServer, listen, type ServerOptions } from "./server.ts";
import { consensusClient } from "./source.ts";
import { type SubscriptionLimits, Subscriptions } from "./subscriptions.ts";

export interface CometOptions {
  readonly dir: string;
  readonly nodeInfo: NodeInfo;
  readonly server: ServerOptions;
  readonly subscriptions: SubscriptionLimits;
  /** The maximum number of requests in a batch. 0 means no limit. */
  readonly maxBatch: number;
}

/** `failed` is called if the index can't be updated, because later answers would be wrong. */
export async function serveOnThisThread(
  backend: Pick<Backend, "chain" | "pool" | "subscribe" | "extension">,
  { dir, nodeInfo, server, subscriptions: limits, maxBatch }: CometOptions,
  failed: (error: unknown) => void,
): Promise<CometServer> {
  const { chain, pool, extension } = backend;
  const blocks = new Blocks(consensusClient(extension as NonNullable<typeof extension>), chain);
  const index = new BlockIndex(dir);
  const feed = new BlockFeed(blocks, index, nodeInfo.hasIndex);
  const subscriptions = new Subscriptions(blocks, nodeInfo.chainId, limits);
  feed.subscribe((blockEvent) => subscriptions.publish(blockEvent));
  const genesis = new GenesisDocument(nodeInfo.genesisFile);
  const environment: Environment = {
    nodeInfo,
    blocks,
    chain,
    pool,
    index,
    feed,
    genesis,
    searches: new Searches(),
    subscriptions,
  };
  const listener = await listen(new Dispatch(environment, maxBatch), server, (client) =>
    subscriptions.removeAll(client),
  );
  const follow = (): void => void feed.catchUp().catch(failed);
  const unsubscribe = backend.subscribe((event) => event.type === "head" && follow());
  follow();
  return {
    ...listener,
    close: async () => {
      unsubscribe();
      await listener.close();
      await feed.stop();
      await index.close();
    },
  };
}
