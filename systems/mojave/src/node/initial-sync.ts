/**
 * The initial sync of a node with an empty disk. With few blocks, it executes them all. Otherwise it downloads a
 * snapshot ("copy") of a peer's chain. A copy has only one state, so an archive node takes one only if no peer has
 * block 1.
 */
import { pause } from "@coracle/base/async";
import { EMPTY } from "@coracle/evm";
import type { Logger } from "@coracle/pod";
import { MojaveError, messageOf } from "../errors.ts";
import { connectFeed, type FeedAddress, type FeedClient } from "../feed/connect.ts";
import type { CopyHead } from "../feed/protocol.ts";
import type { Sealer } from "../leader/key-history.ts";
import { firstHeight } from "../records/first-height.ts";
import { recordNames } from "../records/names.ts";
import { type BlockOptions, rememberKeyHistory, requireSealer, SEALER } from "./sealers.ts";

export interface InitialSyncOptions extends BlockOptions {
  readonly bootnodes: readonly FeedAddress[];
  /** With fewer blocks than this, the node executes them instead of copying. Default: 10,000. */
  readonly manyBlocks?: number | undefined;
  readonly isArchive?: boolean | undefined;
  readonly logger: Logger;
}

export interface InitialSync {
  /** Resolves once the copied blocks' signatures (seals) have arrived. The node can follow the chain meanwhile. */
  readonly seals: Promise<void>;
}

const MANY_BLOCKS = 10_000;
const PAUSE_MS = 1000;

/**
 * Resolves once new blocks can be added to the chain's head.
 *
 * The newest block of a copy must have the sequencers' seal, and hashes must lead from it to everything else, including
 * the state. So the node trusts that the sequencers executed the earlier blocks correctly, just as it trusts them for
 * the order of blocks.
 */
export async function initialSync(options: InitialSyncOptions, signal: AbortSignal): Promise<InitialSync> {
  const { chain, bootnodes, manyBlocks = MANY_BLOCKS, logger } = options;
  if (chain.head.number > 0n) return { seals: Promise.resolve() };
  const network = { chainId: chain.reader.chainId, genesisHash: chain.genesisHash };
  const clients = bootnodes.map((address) => connectFeed(address, network));
  const stop = () => Promise.all(clients.map((client) => client.stop()));
  signal.addEventListener("abort", stop, { once: true });
  let lastSource: FeedClient | undefined;
  // A copy destroys the genesis state. So once one has begun and failed, only another copy can help.
  let hasCopyBegun = false;
  while (!signal.aborted && chain.head.number === 0n) {
    const others = clients.filter((client) => client !== lastSource);
    const found = await firstToAnswer(others.length > 0 ? others : clients);
    lastSource = found?.client;
    if (found && found.height < manyBlocks && !hasCopyBegun) break;
    if (found && options.isArchive && !hasCopyBegun) {
      if (await anyHasFirstBlock(clients)) break;
      logger.warn("no source has the first block, so this archive begins with the state of a copy");
    }
    try {
      await found?.client.copy((head, chunks) => {
        const sealer = requireSealer(options, head.number, head.hash, head.seal);
        hasCopyBegun = true;
        logger.info("begins with a copy of the chain", { height: `${head.number}` });
        return restore(options, head, sealer, chunks);
      });
    } catch (error) {
      if (!signal.aborted) logger.warn("no copy of the chain came", { reason: messageOf(error) });
    }
    if (chain.head.number === 0n) await pause(PAUSE_MS, signal);
  }
  const seals = lastSource && chain.head.number > 0n ? fetchSeals(options, lastSource) : Promise.resolve();
  return {
    seals: seals.finally(() => {
      signal.removeEventListener("abort", stop);
      return stop();
    }),
  };
}

const firstToAnswer = (clients: readonly FeedClient[]) =>
  Promise.any(clients.map(async (client) => ({ client, height: (await client.blocks(1n)).height }))).catch(
    () => undefined,
  );

const anyHasFirstBlock = (clients: readonly FeedClient[]): Promise<boolean> =>
  Promise.any(
    clients.map(async (client) => {
      if ((await client.blocks(1n)).blocks.length === 0) throw new MojaveError("missing", "The source has pruned it.");
      return true;
    }),
  ).catch(() => false);

async function restore(
  { chain, records }: BlockOptions,
  { number, hash, seal }: CopyHead,
  sealer: Sealer,
  chunks: AsyncIterable<Uint8Array>,
): Promise<void> {
  await chain.restore(chunks, hash);
  records.write([
    [SEALER, sealer.first],
    [recordNames.seal(number), seal],
  ]);
  rememberKeyHistory(records, sealer);
}

/**
 * Fetches the seals of copied blocks. With them, other nodes can follow this one from the first block on. Without them,
 * they can follow it only from here on, which is no reason to stop.
 */
async function fetchSeals({ chain, records, logger }: InitialSyncOptions, client: FeedClient): Promise<void> {
  let number = firstHeight(chain);
  try {
    while (number <= chain.head.number) {
      const seals = await client.seals(number);
      if (seals.length === 0) throw new MojaveError("missing", "The source does not have it.");
      const changes = seals.slice(0, Number(chain.head.number - number) + 1).map((seal) => {
        requireSealer({ chain, records }, number, chain.reader.hashAt(number) ?? EMPTY, seal);
        return [recordNames.seal(number++), seal] as const;
      });
      records.write(changes);
      await records.flush();
    }
  } catch (error) {
    logger.warn("a seal did not come with the copy", { height: `${number}`, reason: messageOf(error) });
  }
}
