/** Asks whether a damaged node could get its chain again. */
import { genesisHashOf } from "@coracle/evm";
import { connectFeed, type FeedAddress, type FeedClient } from "../feed/connect.ts";
import type { Network } from "../network/network.ts";
import type { HasSource } from "./guard.ts";

export const amongFeeds =
  (addresses: readonly FeedAddress[], { chainId, genesis }: Network): HasSource =>
  async (oldest) => {
    const network = { chainId, genesisHash: genesisHashOf(genesis) };
    const clients = addresses.map((address) => connectFeed(address, network));
    const answers = await Promise.all(clients.map((client) => hasBlocks(client, oldest).catch(() => false)));
    await Promise.all(clients.map((client) => client.stop()));
    return answers.includes(true);
  };

async function hasBlocks(client: FeedClient, oldest: number | undefined): Promise<boolean> {
  const { height, blocks } = await client.blocks(BigInt(oldest ?? 1));
  return oldest === undefined ? height > 0n : blocks.length > 0;
}
