/** Creates a node's parts, gives each the others that it uses, and closes them in reverse order. */

import { dirname, join, resolve } from "node:path";
import { syncPath } from "@coracle/base/files";
import { createPace, type Pace, partOf } from "@coracle/base/integrity";
import { type Logger, listenHost, privateFolder, requestGuard } from "@coracle/pod";
import { scriptOfAddress } from "../address/address.ts";
import { startPruning } from "../chain/prune/automatic.ts";
import type { Chain } from "../chain/types.ts";
import type { FilterIndex } from "../indexes/types.ts";
import type { Mempool } from "../mempool/types.ts";
import { openMiner } from "../miner/open-miner.ts";
import type { Miner } from "../miner/types.ts";
import { tcpTransports } from "../p2p/net/tcp.ts";
import { openNetwork, type PeerNetwork } from "../p2p/network.ts";
import { NETWORK_DEFAULTS } from "../p2p/options.ts";
import type { RpcContext } from "../rpc/context.ts";
import { COOKIE_NAME } from "../rpc/cookie.ts";
import { createInvoke } from "../rpc/invoke.ts";
import { createRest } from "../rpc/rest/rest.ts";
import { rpcMethods } from "../rpc/rpc-methods.ts";
import { openAccess } from "../rpc/server/access.ts";
import { type RpcServer, startRpcServer } from "../rpc/server/server.ts";
import { walletMethods } from "../rpc/wallet-methods.ts";
import type { Wallets } from "../wallet/api.ts";
import { MINING_ADDRESS_FILE, miningAddress } from "../wallet/mining-address.ts";
import { walletBlocks } from "../wallet/node-ports.ts";
import type { WebServer } from "../web/server.ts";
import { Notifier } from "../zmq/notifier.ts";
import { notificationsOf } from "../zmq/settings.ts";
import { externalHost, type HostPort, hostPort, nodesToDial } from "./addresses.ts";
import { readBans, writeBans } from "./ban-file.ts";
import { CleanupStack } from "./cleanup-stack.ts";
import { type NodeClock, nodeClock } from "./clock.ts";
import { dropFutureBlocks } from "./future-blocks.ts";
import { gatedInvoke, gatedRest } from "./gated-rpc.ts";
import { miningPolicy, miningSetting, noMining } from "./mining.ts";
import { openFilterIndex, openState, openStores, unlock } from "./open-stores.ts";
import { type NodeData, nodeDir, type OpenNodeOptions } from "./options.ts";
import { followDiscovery, startDiscovery } from "./peers.ts";
import { answeringProbesIfSlow, peerAddresses, probedAddresses } from "./repair/probe-server.ts";
import { followSnapshot } from "./snapshot.ts";
import { VERSION } from "./version.ts";

export interface BlockchainNode extends NodeData {
  readonly mempool: Mempool;
  readonly miner: Miner;
  readonly network: PeerNetwork;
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
  const { settings, logger, identity, metrics } = options;
  const clock = clockOf(options);
  const ownAddress = hostPort(settings.nodeAddr);
  const dir = nodeDir(options);
  await privateFolder(dir);
  const probed = identity.inKubernetes ? probedAddresses(options) : [];
  const { chain, mempool, wallets, filters } = await answeringProbesIfSlow(probed, () =>
    openStores(options, dir, clock, cleanup),
  );
  // The miner is opened before the network, but asks it whether the node is syncing.
  const late: { network?: PeerNetwork } = {};
  const isSyncing = (): boolean => late.network?.isSyncing ?? false;
  const miner = await openMining(options, { chain, mempool, wallets, clock, isSyncing }, cleanup);
  cleanup.add("pruning", pruneWhatNobodyNeeds(chain, wallets, filters, logger));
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
  const scrub = async (pace: Pace): Promise<void> => {
    const chainShare = filters ? 0.9 : 1;
    await chain.integrity.scrub(partOf(pace, 0, chainShare));
    await filters?.scrub(partOf(pace, chainShare, 1));
  };
  await options.gate?.untilOpen({ chain, wallets, scrub });
  const noMiner = noMining(settings, settings.network);
  const parts = { chain, mempool, miner, network, wallets, noMining: noMiner, now: () => clock.wallMs() };
  // Loaded only where it is needed: it is most of the code, and a miner starts faster without it.
  const web = settings.nodeIsWebServer
    ? await (await import("../web/open-web.ts")).openWeb({ parts, settings, logger, version: VERSION, metrics })
    : undefined;
  if (web) cleanup.add("the web server", () => web.stop());
  if (settings.nodeIsMiner && miningPolicy(settings, settings.network)) {
    miner.start();
    cleanup.add("the watch for future blocks", dropFutureBlocks(chain, network, clock, logger));
  }
  cleanup.add("the background miner", () => miner.stop());
  logger.info("node started", { node: identity.name, network: chain.network.name, height: chain.tip.height });
  return { chain, mempool, miner, network, wallets, rpc, web, scrub };
}

/** Opens a node that only fetches the chain, into `dir`. It has the wallets, so that pruning keeps their payments. */
export async function openReplacement(
  original: OpenNodeOptions,
  dir: string,
  cleanup: CleanupStack,
): Promise<Pick<BlockchainNode, "chain" | "network">> {
  const options = withoutSideFiles(original);
  const clock = clockOf(options);
  await privateFolder(dir);
  await syncPath(dirname(dir));
  const { chain, mempool, wallets, filters } = await answeringProbesIfSlow(peerAddresses(options), () =>
    openStores(options, dir, clock, cleanup),
  );
  cleanup.add("pruning", pruneWhatNobodyNeeds(chain, wallets, filters, options.logger));
  const ownAddress = hostPort(options.settings.nodeAddr);
  const network = await joinNetwork(options, ownAddress, nodeDir(options), { chain, mempool, filters, clock }, cleanup);
  return { chain, network };
}

/** Opens a chain in `dir` that prunes as the node's own does, and has no peers. */
export async function openOffline(options: OpenNodeOptions, dir: string, cleanup: CleanupStack): Promise<Chain> {
  await privateFolder(dir);
  const { chain, wallets, filters } = await openStores(withoutSideFiles(options), dir, clockOf(options), cleanup);
  cleanup.add("pruning", pruneWhatNobodyNeeds(chain, wallets, filters, options.logger));
  return chain;
}

/** Checks all of a node's databases, however large they are. Rejects with `damaged`. */
export async function checkDatabases(original: OpenNodeOptions): Promise<void> {
  const options: OpenNodeOptions = { ...withoutSideFiles(original), damage: { startCheck: "full" } };
  const cleanup = new CleanupStack(options.logger);
  try {
    const { chain } = await openState(options, nodeDir(options), clockOf(options), cleanup);
    const filters = await openFilterIndex(options, nodeDir(options), chain, cleanup);
    await filters?.scrub(createPace(1));
  } finally {
    await cleanup.close();
  }
}

/** Leaves the saved mempool to the node that will serve, and waits for no snapshot, whose file may be long gone. */
const withoutSideFiles = (options: OpenNodeOptions): OpenNodeOptions => ({
  ...options,
  settings: { ...options.settings, snapshot: undefined, snapshotHash: undefined },
  tuning: { ...options.tuning, savesMempool: false },
});

function clockOf({ tuning }: OpenNodeOptions): NodeClock {
  const clock = nodeClock();
  if (tuning?.mockTimeSeconds) clock.setMockTime(tuning.mockTimeSeconds);
  return clock;
}

function pruneWhatNobodyNeeds(
  chain: Chain,
  wallets: Wallets,
  filters: FilterIndex | undefined,
  logger: Logger,
): () => Promise<void> {
  chain.holdBlocks(walletBlocks(wallets));
  if (filters) chain.holdBlocks({ neededFrom: () => filters.neededFrom });
  return startPruning(chain, logger);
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
  { settings, logger, onStop, gate, tuning = {} }: OpenNodeOptions,
  dir: string,
  parts: Pick<RpcContext, "chain" | "mempool" | "miner" | "network" | "wallets" | "filters" | "notifier">,
  clock: NodeClock,
  cleanup: CleanupStack,
): Promise<RpcServer> {
  if (settings.rpcUser && !settings.rpcPassword?.trim())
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
    invoke: gatedInvoke(invoke, gate),
    rest: settings.rest ? gatedRest(createRest(parts, invoke), gate) : undefined,
    logger,
    guard,
    clients: rpcClients,
    idleMs: rpcIdleMs,
  });
  logger.debug("JSON-RPC listens", { port: rpc.port });
  cleanup.add("JSON-RPC", () => rpc.stop());
  return rpc;
}
