/** Creates a node's parts, gives each the others that it uses, and closes them in reverse order. */
import { availableParallelism } from "node:os";
import { dirname, join, resolve } from "node:path";
import { type Logger, listenHost, type PodIdentity, privateFolder, requestGuard } from "@coracle/pod";
import type { Registry } from "prom-client";
import { scriptOfAddress } from "../address/address.ts";
import { openChain } from "../chain/open-chain.ts";
import { startPruning } from "../chain/prune/automatic.ts";
import { pruneMode } from "../chain/prune/mode.ts";
import type { Chain } from "../chain/types.ts";
import { COOKIE_NAME } from "../cli/rpc-client.ts";
import type { Network } from "../consensus/params.ts";
import { networks } from "../consensus/params.ts";
import { type ConsensusRules, consensusRules } from "../consensus/rules.ts";
import { createVerifier } from "../consensus/verifier.ts";
import { BlockchainError } from "../errors.ts";
import { openFilters } from "../indexes/open-filters.ts";
import type { FilterIndex } from "../indexes/types.ts";
import { openMempool } from "../mempool/open-mempool.ts";
import type { Mempool } from "../mempool/types.ts";
import { scriptVerifier } from "../mempool/verify.ts";
import { openMiner } from "../miner/open-miner.ts";
import type { Miner } from "../miner/types.ts";
import { tcpTransports } from "../p2p/net/tcp.ts";
import { openNetwork, type PeerNetwork } from "../p2p/network.ts";
import { NETWORK_DEFAULTS } from "../p2p/options.ts";
import type { RpcContext } from "../rpc/context.ts";
import { createInvoke } from "../rpc/invoke.ts";
import { createRest } from "../rpc/rest/rest.ts";
import { rpcMethods } from "../rpc/rpc-methods.ts";
import { openAccess } from "../rpc/server/access.ts";
import { type RpcServer, startRpcServer } from "../rpc/server/server.ts";
import { walletMethods } from "../rpc/wallet-methods.ts";
import type { Wallets } from "../wallet/api.ts";
import { miningAddress } from "../wallet/mining-address.ts";
import { noWallets } from "../wallet/no-wallets.ts";
import { walletBlocks, walletChain, walletPool } from "../wallet/node-ports.ts";
import { DEFAULT_WALLET, openWallets } from "../wallet/wallets.ts";
import type { WebServer } from "../web/server.ts";
import { Notifier } from "../zmq/notifier.ts";
import { notificationsOf } from "../zmq/settings.ts";
import { externalHost, type HostPort, hostPort, nodesToDial } from "./addresses.ts";
import { readBans, writeBans } from "./ban-file.ts";
import { CleanupStack } from "./cleanup-stack.ts";
import { type NodeClock, nodeClock } from "./clock.ts";
import { miningPolicy, miningSetting, noMining } from "./mining.ts";
import { followDiscovery, startDiscovery } from "./peers.ts";
import type { NodeSettings } from "./settings.ts";
import { followSnapshot, trustedHash } from "./snapshot.ts";
import type { NodeTuning } from "./tuning.ts";
import { VERSION } from "./version.ts";

/** The file beside the wallet with the address that was created for mining. */
const MINING_ADDRESS_FILE = "mining_address.txt";
/** Longer than any node runs. */
const UNLOCK_SECONDS = 100_000_000;

export interface OpenNodeOptions {
  readonly settings: NodeSettings;
  readonly logger: Logger;
  readonly identity: PodIdentity;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly metrics?: Registry | undefined;
  readonly tuning?: NodeTuning;
  /** Called by the JSON-RPC method `stop`. */
  readonly onStop: () => void;
}

export interface BlockchainNode {
  readonly chain: Chain;
  readonly mempool: Mempool;
  readonly miner: Miner;
  readonly network: PeerNetwork;
  readonly wallets: Wallets;
  readonly rpc: RpcServer;
  readonly web: WebServer | undefined;
  /** Resolves once everything that must last is on disk. Idempotent. */
  stop(): Promise<void>;
}

/** Resolves once the node serves. Rejects with what was wrong, and then leaves nothing open. */
export async function openNode(options: OpenNodeOptions): Promise<BlockchainNode> {
  const cleanup = new CleanupStack(options.logger);
  try {
    return { ...(await openParts(options, cleanup)), stop: () => cleanup.close() };
  } catch (error) {
    await cleanup.close();
    throw error;
  }
}

async function openParts(options: OpenNodeOptions, cleanup: CleanupStack): Promise<Omit<BlockchainNode, "stop">> {
  const { settings, logger, identity, metrics, tuning = {} } = options;
  const clock = nodeClock();
  if (tuning.mockTimeSeconds) clock.setMockTime(tuning.mockTimeSeconds);
  const ownAddress = hostPort(settings.nodeAddr);
  const dir = resolve(settings.treeDir, settings.blocksTree);
  await privateFolder(dir);
  const { chain, mempool } = await openState(options, dir, clock, cleanup);
  const wallets = await openWalletFile(options, chain, mempool, clock, cleanup);
  // The miner is opened before the network, but asks it whether the node is syncing.
  const late: { network?: PeerNetwork } = {};
  const isSyncing = (): boolean => late.network?.isSyncing ?? false;
  const miner = await openMining(options, { chain, mempool, wallets, clock, isSyncing }, cleanup);
  const filters = await openFilterIndex(options, dir, chain, cleanup);
  chain.holdBlocks(walletBlocks(wallets));
  if (filters) chain.holdBlocks({ neededFrom: () => filters.neededFrom });
  cleanup.add("pruning", startPruning(chain, logger));
  const network = await joinNetwork(options, ownAddress, dir, { chain, mempool, filters, clock }, cleanup);
  late.network = network;
  const reload = async (): Promise<void> => {
    await wallets.reload();
    if (settings.walletPassphrase) await unlock(wallets, settings.walletPassphrase);
  };
  cleanup.add("the snapshot", followSnapshot({ chain, path: settings.snapshot, reload, logger }));
  const notifications = notificationsOf(settings);
  const notifier = await Notifier.open({ notifications, chain, mempool, isSyncing, logger });
  cleanup.add("ZeroMQ", () => notifier.close());
  const served = { chain, mempool, miner, network, wallets, filters, notifier };
  const rpc = await serveRpc(options, dir, served, clock, cleanup);
  const noMiner = noMining(settings, settings.network);
  const parts = { chain, mempool, miner, network, wallets, noMining: noMiner, now: () => clock.wallMs() };
  // Loaded only where it is needed: it is most of the code, and a miner starts faster without it.
  const web = settings.nodeIsWebServer
    ? await (await import("../web/open-web.ts")).openWeb({ parts, settings, logger, version: VERSION, metrics })
    : undefined;
  if (web) cleanup.add("the web server", () => web.stop());
  if (settings.nodeIsMiner && miningPolicy(settings, settings.network)) miner.start();
  cleanup.add("the background miner", () => miner.stop());
  logger.info("node started", { node: identity.name, network: chain.network.name, height: chain.tip.height });
  return { chain, mempool, miner, network, wallets, rpc, web };
}

async function openState(
  { settings, logger, tuning = {} }: OpenNodeOptions,
  dir: string,
  clock: NodeClock,
  cleanup: CleanupStack,
): Promise<{ readonly chain: Chain; readonly mempool: Mempool }> {
  const threads = settings.verificationThreads || Math.max(1, availableParallelism() - 1);
  const verifier = createVerifier({ threads });
  cleanup.add("the verification threads", () => verifier.close());
  const { softForks } = tuning;
  const network = { ...networks[settings.network], ...(softForks && { softForks }) };
  const rules = withClockJumpConfirmation(consensusRules(network, verifier), clock, network);
  const prune = pruneMode(settings.prune);
  const folder = join(dir, tuning.chainFolder ?? "chain");
  const snapshotHash = trustedHash(settings);
  const chain = await openChain({ dir: folder, network, rules, logger, clock, prune, snapshotHash });
  cleanup.add("the chain", () => chain.close());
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
async function unlock(wallets: Wallets, passphrase: string): Promise<void> {
  // The default wallet stays unloaded while it needs blocks that this node doesn't have.
  if (wallets.names().includes(DEFAULT_WALLET) && !wallets.get(DEFAULT_WALLET)) return;
  const wallet = await wallets.defaultWallet();
  if (!wallet.info().encrypted) await wallet.encrypt(passphrase);
  await wallet.unlock(passphrase, UNLOCK_SECONDS);
}

interface MiningDependencies {
  readonly chain: Chain;
  readonly mempool: Mempool;
  readonly wallets: Wallets;
  readonly clock: NodeClock;
  readonly isSyncing: () => boolean;
}

async function openMining(
  { settings, identity, logger, tuning }: OpenNodeOptions,
  { chain, mempool, wallets, clock, isSyncing }: MiningDependencies,
  cleanup: CleanupStack,
): Promise<Miner> {
  const policy = miningPolicy(settings, settings.network);
  const miner = openMiner({
    chain,
    mempool,
    workers: settings.miningThreads,
    cpuShare: settings.miningCpuPercent / 100,
    ...(policy && { policy }),
    minFeeRate: tuning?.blockMinFeeRate,
    isSyncing,
    logger,
    clock,
  });
  cleanup.add("the miner", () => miner.close());
  if (!settings.nodeIsMiner) return miner;
  const file = join(dirname(resolve(settings.walletFile)), MINING_ADDRESS_FILE);
  const configured = miningSetting(settings, identity.ordinal);
  const { address, source } = await miningAddress(configured, file, wallets, chain.network);
  logger.info("mines to", { address, source });
  miner.setScript(scriptOfAddress(address, chain.network));
  return miner;
}

async function openFilterIndex(
  { settings, logger }: OpenNodeOptions,
  dir: string,
  chain: Chain,
  cleanup: CleanupStack,
): Promise<FilterIndex | undefined> {
  if (settings.peerblockfilters && !settings.blockfilterindex)
    throw new BlockchainError("bad-config", "Cannot set -peerblockfilters without -blockfilterindex.");
  if (!settings.blockfilterindex) return undefined;
  const filters = await openFilters(chain, dir, logger);
  cleanup.add("the block filters", () => filters.close());
  if ((filters.best?.height ?? 0) < chain.pruning.last)
    throw new BlockchainError(
      "bad-config",
      "BLOCKFILTERINDEX needs blocks that this node has pruned. Set it to false, or delete the chain's folder: the " +
        "node then fetches all blocks again.",
    );
  return filters;
}

interface ServedComponents {
  readonly chain: Chain;
  readonly mempool: Mempool;
  readonly filters: FilterIndex | undefined;
  readonly clock: NodeClock;
}

async function joinNetwork(
  { settings, logger, identity, env, tuning }: OpenNodeOptions,
  ownAddress: HostPort,
  dir: string,
  { chain, mempool, filters, clock }: ServedComponents,
  cleanup: CleanupStack,
): Promise<PeerNetwork> {
  const banPath = join(dir, tuning?.banFile ?? "bans.json");
  const network = await openNetwork({
    chain,
    mempool,
    filters: settings.peerblockfilters ? filters : undefined,
    transports: tcpTransports,
    clock: clock.network,
    logger,
    host: listenHost(ownAddress.host),
    port: ownAddress.port,
    externalHost: externalHost(ownAddress, identity.ip),
    encrypts: settings.v2transport,
    maxInbound: settings.maxInboundPeers,
    maxOutbound: settings.maxOutboundPeers,
    banMs: settings.banSeconds * 1000,
    bans: await readBans(banPath, logger),
    onBansChanged: (bans) => writeBans(banPath, bans, logger),
    ...tuning?.peers,
  });
  cleanup.add("the peer network", () => network.stop());
  const fixed = nodesToDial(settings.nodeConnectNodes, settings.centralNode, ownAddress);
  const discovery = startDiscovery(env, ownAddress.port, logger);
  cleanup.add("discovery", () => discovery?.stop());
  cleanup.add("following discovery", followDiscovery(network, discovery, fixed, identity));
  return network;
}

async function serveRpc(
  { settings, logger, onStop, tuning = {} }: OpenNodeOptions,
  dir: string,
  parts: Pick<RpcContext, "chain" | "mempool" | "miner" | "network" | "wallets" | "filters" | "notifier">,
  clock: NodeClock,
  cleanup: CleanupStack,
): Promise<RpcServer> {
  if (settings.rpcUser && !settings.rpcPassword)
    logger.warn("RPC_USER has no RPC_PASSWORD, so that user can't log in; the cookie can", { user: settings.rpcUser });
  const { cookiePath = join(dir, COOKIE_NAME), rpcUsers, rpcClients, rpcIdleMs, hasWallets = true } = tuning;
  const access = await openAccess(cookiePath, settings.rpcUser, settings.rpcPassword, rpcUsers);
  cleanup.add("the RPC cookie", () => access.close());
  const context = {
    ...parts,
    userAgent: tuning.peers?.userAgent ?? NETWORK_DEFAULTS.userAgent,
    startedAtMs: Date.now(),
    listsTransactionIndex: tuning.listsTransactionIndex ?? true,
    now: () => clock.wallMs(),
    setMockTime: settings.network === "regtest" ? clock.setMockTime : undefined,
    stop: onStop,
  };
  const invoke = createInvoke(context, rpcMethods(hasWallets ? walletMethods : []));
  const { rpcHost, rpcPort: port, allowedHosts: hosts, allowedOrigins: origins } = settings;
  const guard = requestGuard({ hosts, origins });
  const rpc = await startRpcServer({
    host: listenHost(rpcHost),
    port,
    access,
    invoke,
    rest: settings.rest ? createRest(parts, invoke) : undefined,
    logger,
    guard,
    clients: rpcClients,
    idleMs: rpcIdleMs,
  });
  logger.debug("JSON-RPC listens", { port: rpc.port });
  cleanup.add("JSON-RPC", () => rpc.stop());
  return rpc;
}
