/** Creates the fields of `NetState`, the P2P message handlers' shared state, that stay the same objects throughout. */
import { randomBytes } from "node:crypto";
import { BoundedMap, BoundedSet } from "./bounded.ts";
import type { NetState } from "./net-state.ts";
import type { NetworkTiming, ResolvedNetworkOptions } from "./options.ts";
import { LatestBlock } from "./relay/latest-block.ts";
import { TransactionRequests } from "./relay/requests.ts";
import { BlockDownloads } from "./sync/downloads.ts";
import { HeaderSync } from "./sync/header-sync.ts";

type ChangingFields =
  "peers" | "knownPeers" | "services" | "listenPort" | "isSyncing" | "punish" | "disconnect" | "schedule";

const MAX_RECENT_REJECTS = 50_000;
const MAX_BLOCK_SOURCES = 1000;

export const fixedState = (options: ResolvedNetworkOptions, timing: NetworkTiming): Omit<NetState, ChangingFields> => ({
  chain: options.chain,
  mempool: options.mempool,
  filters: options.filters,
  logger: options.logger,
  clock: options.clock,
  headerSync: new HeaderSync(timing.headers),
  downloads: new BlockDownloads(timing.downloads),
  requests: new TransactionRequests(),
  latestBlock: new LatestBlock(),
  recentRejects: new BoundedSet(MAX_RECENT_REJECTS),
  processing: new Set(),
  blockSources: new BoundedMap(MAX_BLOCK_SOURCES),
  compactCache: { latest: undefined },
  nonce: randomBytes(8).readBigUInt64LE(),
  userAgent: options.userAgent,
  externalHost: options.externalHost,
  takesTransactions: options.takesTransactions,
  minimumWork: options.minimumWork,
  maxLowWorkHeaders: options.maxLowWorkHeaders,
  mempoolAnnounceDelayMs: timing.mempoolAnnounceDelayMs,
});
