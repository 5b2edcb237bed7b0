/** Starts one member of a kvstore: its store, replicated log and Redis server. The caller supplies the election. */
import { join } from "node:path";
import {
  type LeaderElection,
  type OpenReplicatedLog,
  openReplicatedLog,
  type PeerDirectory,
  type ReplicatedLogOptions,
} from "@coracle/lease-log";
import { type Logger, logSink, privateFolder } from "@coracle/pod";
import { DEFAULT_REQUEST_LIMITS, type RequestLimits } from "../resp/limits.ts";
import type { Locate } from "../sentinel/group.ts";
import type { Sentinel } from "../sentinel/sentinel.ts";
import { queriesWith } from "../server/commands/commands.ts";
import { ScanCursors } from "../server/cursors.ts";
import { passwordsOf } from "../server/passwords.ts";
import { startServer } from "../server/server.ts";
import { openTlsTerminator } from "../server/tls-terminator.ts";
import { workLimitsOf } from "../server/work-limits.ts";
import { LongWrites } from "../server/writes/long-writes.ts";
import { WireBus } from "../shards/bus.ts";
import type { Topology } from "../shards/topology.ts";
import { createDiskGuard } from "../store/disk-guard.ts";
import { openStore } from "../store/store.ts";
import { COMMANDS_VERSION } from "../store/versions.ts";
import { handOverAfterHang, keepDiskChecked, reapExpired } from "./maintenance.ts";
import type { Replica } from "./running-replica.ts";
import { startSentinel } from "./sentinel.ts";
import { mibToBytes, type ServerSettings } from "./settings.ts";
import type { ShardBackend } from "./sharding/move-blockers.ts";
import { MemberShards } from "./sharding/shard-member.ts";

export interface ReplicaOptions {
  readonly id: string;
  readonly settings: ServerSettings;
  readonly host: string;
  readonly arbiter: LeaderElection;
  /** Undefined for a member that runs alone, which opens no port for others. */
  readonly peers: PeerDirectory | undefined;
  /** How members prove who they are. Without it, everyone who reaches the port counts as a member. */
  readonly proof?: ReplicatedLogOptions["proof"];
  /** Without it, the member can't have shards. */
  readonly topology?: Topology | undefined;
  readonly logger: Logger;
  readonly clientAddress: (id: string) => string | undefined;
  /** The addresses for Sentinel's clients. Default: only this member's, as the client has reached it. */
  readonly locate?: Locate;
  readonly metrics?: Parameters<typeof openReplicatedLog>[0]["metrics"];
  readonly timing?: Parameters<typeof openReplicatedLog>[0]["timing"];
}

const NO_PEERS: PeerDirectory = { peers: () => [], subscribe: () => () => undefined };

/**
 * How long after a change of the primary a Service may still send its clients to another member. Kubernetes takes
 * seconds to update it on a busy cluster, and a Lease may have to end first.
 */
const SETTLING_MS = 30_000;

/** Room for the framing around the longest value. */
const COMMAND_MARGIN_BYTES = 1024 * 1024;

/** Resolves once the member accepts connections as a replica. After that, the election may make it the primary. */
export async function startReplica(options: ReplicaOptions): Promise<Replica> {
  const { id, settings, host, arbiter: election, peers, logger } = options;
  const limits = limitsOf(settings);
  const cursors = new ScanCursors();
  const workLimits = workLimitsOf(settings.maxCommandMib);
  const query = queriesWith(cursors, workLimits);
  await privateFolder(settings.dataDir);
  const reserveBytes = mibToBytes(settings.diskReserveMib);
  const disk = createDiskGuard(settings.dataDir, reserveBytes, () => ({ ...store.use, logBytes: log.sizeBytes }));
  const store = await openStore({ dir: join(settings.dataDir, "state"), query, disk, warn: logger.warn.bind(logger) });
  const longWrites = new LongWrites(store, workLimits);
  const closers: (() => Promise<void> | void)[] = [() => store.close(), () => longWrites.stop()];
  let log: OpenReplicatedLog;
  /** Whether connected clients regard this member as the primary. On losing that role, it closes their connections. */
  let isServingAsPrimary = false;
  let logChangedAt = performance.now();
  try {
    const gate = openTlsTerminator(settings, logger);
    closers.push(() => gate?.certificate.stop());
    const passwords = passwordsOf(settings.password, settings.passwordsFile);
    log = await openReplicatedLog({
      id,
      dir: join(settings.dataDir, "log"),
      arbiter: election,
      listen: peers !== undefined,
      peers: peers ?? NO_PEERS,
      proof: options.proof,
      tls: settings.membersTls ? undefined : false,
      stateMachine: store,
      longEntries: longWrites,
      mode: settings.replicationMode,
      minInSync: settings.minInSync,
      failsafe: settings.failsafe,
      fastFailover: settings.fastFailover,
      commandsVersion: COMMANDS_VERSION,
      isFull: () => disk.refusal(false) !== undefined || store.problem?.code === "disk-full",
      isShort: () => disk.isShort,
      hasRoomFor: (sizeBytes) => disk.fits(sizeBytes, store.use.sizeBytes + log.sizeBytes),
      cluster: settings.leaseName,
      host,
      port: settings.replicationPort,
      logger: logSink(logger),
      limits: { maxCommandBytes: limits.maxRequestBytes + COMMAND_MARGIN_BYTES },
      metrics: options.metrics,
      timing: options.timing,
    });
    longWrites.onHang = () => void handOverAfterHang(log, logger);
    closers.push(await keepDiskChecked(disk, logger));
    await log.start();
    const shards = shardsOf(options, { store, log, disk });
    const server = await startServer({
      backend: {
        store,
        log,
        disk,
        shards,
        // Answer no reads as a replica until all clients that connected to the primary have been disconnected.
        get reads() {
          return isServingAsPrimary ? "never" : settings.readFromReplica;
        },
        maxStalenessMs: settings.maxStalenessMs,
        get isSettling() {
          return performance.now() - logChangedAt < SETTLING_MS;
        },
        clientAddress: options.clientAddress,
      },
      cursors,
      workLimits,
      longWrites,
      logger,
      host,
      port: settings.port,
      maxClients: settings.maxClients,
      eviction: settings,
      idleTimeoutMs: settings.idleTimeoutSeconds * 1000,
      limits,
      passwords,
      gate,
    });
    // Closers run in reverse, so the server still runs while the log hands over, and can redirect clients.
    let sentinel: Sentinel | undefined;
    closers.push(
      () => server.stop(),
      () => sentinel?.stop(),
      log.subscribe(({ role }) => {
        logChangedAt = performance.now();
        const isPrimary = role === "primary";
        if (isServingAsPrimary && !isPrimary) server.retireClients();
        isServingAsPrimary = isPrimary;
      }),
      () => log.stop(),
      reapExpired(store, log, logger, () => server.isDataFrozen),
      () => shards?.stop(),
    );
    await shards?.start(server);
    const parts = { log, peers: peers ?? NO_PEERS, shards, gate, server, storePasswords: passwords };
    sentinel = await startSentinel(options, parts);
    return {
      store,
      log,
      disk,
      server,
      gate,
      sentinel,
      shards,
      replicationPort: log.port,
      stop: once(() => closeAll(closers)),
    };
  } catch (error) {
    await closeAll(closers);
    throw error;
  }
}

function shardsOf(
  { id, host, settings, topology, proof, logger }: ReplicaOptions,
  backend: ShardBackend,
): MemberShards | undefined {
  if (!topology) return undefined;
  const bus = new WireBus({
    ...{ id, host, port: settings.busPort, logger },
    // Only connections between replicas tell whether a shard's members have proven themselves.
    proof: proof && { ...proof, dialled: undefined },
    tls: settings.membersTls ? undefined : false,
    maxMessageBytes: limitsOf(settings).maxRequestBytes + COMMAND_MARGIN_BYTES,
  });
  return new MemberShards({ ...backend, id, topology, bus, logger });
}

function limitsOf(settings: ServerSettings): RequestLimits {
  const maxBulkBytes = mibToBytes(settings.maxValueMib);
  return { ...DEFAULT_REQUEST_LIMITS, maxBulkBytes, maxRequestBytes: 2 * maxBulkBytes };
}

async function closeAll(closers: readonly (() => Promise<void> | void)[]): Promise<void> {
  for (const close of closers.toReversed()) await close();
}

function once(action: () => Promise<void>): () => Promise<void> {
  let done: Promise<void> | undefined;
  return () => {
    done ??= action();
    return done;
  };
}
