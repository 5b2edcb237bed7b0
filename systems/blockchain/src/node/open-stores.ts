/** Opens what a node keeps on its disk: chain, mempool, wallets and block filters. */

import { availableParallelism } from "node:os";
import { dirname, join, resolve } from "node:path";
import { sizeOfFolder } from "@coracle/base/disk";
import { createPace } from "@coracle/base/integrity";
import { privateFolder } from "@coracle/pod";
import { openChain } from "../chain/open-chain.ts";
import { pruneMode } from "../chain/prune/mode.ts";
import type { Chain } from "../chain/types.ts";
import type { Network } from "../consensus/params.ts";
import { networks } from "../consensus/params.ts";
import { type ConsensusRules, consensusRules } from "../consensus/rules.ts";
import { createVerifier } from "../consensus/verifier.ts";
import { BlockchainError } from "../errors.ts";
import type { FilterFollower } from "../indexes/filter-follower.ts";
import { openFilters } from "../indexes/open-filters.ts";
import { openMempool } from "../mempool/open-mempool.ts";
import type { Mempool } from "../mempool/types.ts";
import { scriptVerifier } from "../mempool/verify.ts";
import type { Wallets } from "../wallet/api.ts";
import { noWallets } from "../wallet/no-wallets.ts";
import { walletChain, walletPool } from "../wallet/node-ports.ts";
import { DEFAULT_WALLET, openWallets } from "../wallet/wallets.ts";
import type { CleanupStack } from "./cleanup-stack.ts";
import type { NodeClock } from "./clock.ts";
import { chainFolderOf, type OpenNodeOptions } from "./options.ts";
import { trustedHash } from "./snapshot.ts";

/** Longer than any node runs. */
const UNLOCK_SECONDS = 100_000_000;
/** Up to this size, the rows and coins of a chain are checked before it is used, besides its files. */
const SMALL_CHAIN_BYTES = 8 * 2 ** 20;

export interface Stores {
  readonly chain: Chain;
  readonly mempool: Mempool;
  readonly wallets: Wallets;
  readonly filters: FilterFollower | undefined;
}

export async function openStores(
  options: OpenNodeOptions,
  dir: string,
  clock: NodeClock,
  cleanup: CleanupStack,
): Promise<Stores> {
  const { chain, mempool } = await openState(options, dir, clock, cleanup);
  const wallets = await openWalletFile(options, chain, mempool, clock, cleanup);
  const filters = await openFilterIndex(options, dir, chain, cleanup);
  return { chain, mempool, wallets, filters };
}

export async function openState(
  options: OpenNodeOptions,
  dir: string,
  clock: NodeClock,
  cleanup: CleanupStack,
): Promise<Pick<Stores, "chain" | "mempool">> {
  const { settings, logger, damage, tuning = {} } = options;
  const threads = settings.verificationThreads || Math.max(1, availableParallelism() - 1);
  const verifier = createVerifier({ threads });
  cleanup.add("the verification threads", () => verifier.close());
  const { softForks } = tuning;
  const network = { ...networks[settings.network], ...(softForks && { softForks }) };
  const rules = withClockJumpConfirmation(consensusRules(network, verifier), clock, network);
  const prune = pruneMode(settings.prune);
  const folder = join(dir, chainFolderOf(options));
  const snapshotHash = trustedHash(settings);
  const chain = await openChain({ dir: folder, network, rules, logger, clock, prune, snapshotHash, damage });
  cleanup.add("the chain", () => chain.close());
  const { startCheck = "usual" } = damage ?? {};
  if (startCheck === "full" || (startCheck === "usual" && (await sizeOfFolder(folder)) <= SMALL_CHAIN_BYTES))
    await chain.integrity.scrub(createPace(1));
  const scripts = scriptVerifier(verifier);
  const { savesMempool = true, policy = {} } = tuning;
  const mempool = await openMempool({ chain, ...(savesMempool && { dir }), policy, scripts, logger, clock });
  cleanup.add("the mempool", () => mempool.close());
  return { chain, mempool };
}

/**
 * After a forward jump, the node's clock lags until the jump is confirmed (see steady-clock.ts). A header with valid
 * proof of work that is too new only for the lagging time confirms it.
 */
const withClockJumpConfirmation = (
  rules: ConsensusRules,
  clock: NodeClock,
  { maxFutureSeconds }: Network,
): ConsensusRules => ({
  ...rules,
  checkHeader(header, parent, nowSeconds) {
    const verdict = rules.checkHeader(header, parent, nowSeconds);
    if (verdict?.blame !== "future" || !clock.confirm(header.time * 1000, maxFutureSeconds * 1000)) return verdict;
    return rules.checkHeader(header, parent, Math.floor(clock.wallMs() / 1000));
  },
});

async function openWalletFile(
  { settings, logger, tuning }: OpenNodeOptions,
  chain: Chain,
  mempool: Mempool,
  clock: NodeClock,
  cleanup: CleanupStack,
): Promise<Wallets> {
  if (tuning?.hasWallets === false) return noWallets;
  const path = resolve(settings.walletFile);
  // Leave the working folder's mode alone: it may hold other things, and the wallet file is private anyway.
  if (dirname(path) !== process.cwd()) await privateFolder(dirname(path));
  const wallets = await openWallets(path, {
    network: chain.network,
    chain: walletChain(chain),
    pool: {
      ...walletPool(mempool, tuning?.walletDefaults?.rejectsLongChains),
      ...(tuning?.sendsPayments === false && { submit: async () => undefined }),
    },
    now: () => clock.wallMs(),
    onError: (message, error) => logger.error(message, { error }),
    ...tuning?.walletDefaults,
  });
  cleanup.add("the wallets", () => wallets.close());
  for (const name of tuning?.loadedWallets ?? [])
    if (!wallets.get(name) && wallets.names().includes(name)) await wallets.load(name);
  if (settings.walletPassphrase) await unlock(wallets, settings.walletPassphrase);
  return wallets;
}

/** If the settings have a passphrase, the node's own wallet is encrypted on disk and unlocked while the node runs. */
export async function unlock(wallets: Wallets, passphrase: string): Promise<void> {
  // The default wallet stays unloaded while it needs blocks that this node doesn't have.
  if (wallets.names().includes(DEFAULT_WALLET) && !wallets.get(DEFAULT_WALLET)) return;
  const wallet = await wallets.defaultWallet();
  if (!wallet.info().encrypted) await wallet.encrypt(passphrase);
  await wallet.unlock(passphrase, UNLOCK_SECONDS);
}

export async function openFilterIndex(
  { settings, logger, damage }: OpenNodeOptions,
  dir: string,
  chain: Chain,
  cleanup: CleanupStack,
): Promise<FilterFollower | undefined> {
  if (settings.peerblockfilters && !settings.blockfilterindex)
    throw new BlockchainError("bad-config", "Cannot set -peerblockfilters without -blockfilterindex.");
  if (!settings.blockfilterindex) return undefined;
  const filters = await openFilters(chain, dir, logger, damage);
  cleanup.add("the block filters", () => filters.close());
  if ((filters.best?.height ?? 0) < chain.pruning.last)
    throw new BlockchainError(
      "bad-config",
      "BLOCKFILTERINDEX needs blocks that this node has pruned. Set it to false, or delete the chain's folder: the " +
        "node then fetches all blocks again.",
    );
  return filters;
}
