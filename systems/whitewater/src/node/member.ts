/** Starts a member once it belongs to a cluster: Raft log, store, client ports, and the membership reconciler. */

import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { FinalLogOffer, InstallReceiver } from "@coracle/backup/member";
import { joinHostPort } from "@coracle/base/address";
import { freeBytesOn } from "@coracle/base/disk";
import { compiledUrl } from "@coracle/base/threads";
import { type Discovery, type Logger, listenHost, logSink, trustedNetworks, type Witness } from "@coracle/pod";
import { type Member, openRaft, type Raft, type RaftMember, type RaftMetrics, type RaftOptions } from "@coracle/raft";
import { type Auth, createAuth } from "../auth/auth.ts";
import type { Tokens } from "../auth/tokens.ts";
import { type EtcdServer, type ServeEtcdOptions, serveEtcd } from "../etcd/serve.ts";
import { CATCH_UP } from "../http/closed-route.ts";
import type { RunningMember } from "../http/context.ts";
import { dialRaft } from "../http/dial.ts";
import { RESTORE_ROOM } from "../http/restore-messages.ts";
import { followTls, readTls, type TlsFiles } from "../http/tls.ts";
import { PREPARED_RESTORE } from "../install/commit.ts";
import { MemberInstaller } from "../install/installer.ts";
import { whileOpen } from "../kv/closed.ts";
import { createKv } from "../kv/kv.ts";
import { memoryLimits, processMemory, storeOptionsOf } from "../kv/memory.ts";
import { contentSizeOf, type Room } from "../kv/restore-room.ts";
import type { Kv } from "../kv/types.ts";
import { hasMember } from "../membership/acceptor.ts";
import { inOwnNamespace } from "../membership/copied-address.ts";
import type { DesiredReplicas } from "../membership/desired-replicas.ts";
import { featureReplies, isFeatureProbe, membersWithoutFeature } from "../membership/features.ts";
import type { ClusterView } from "../membership/member-record.ts";
import { membershipStatusOf } from "../membership/membership-status.ts";
import { parseMemberIdentity } from "../membership/parse.ts";
import type { PodLocations } from "../membership/pod-locations.ts";
import { Reconciler, type ReconcilerOptions } from "../membership/reconciler.ts";
import { raftDir } from "../membership/record-file.ts";
import type { InitialCluster, MemberIdentity } from "../membership/types.ts";
import { refuse } from "../refusals.ts";
import { withTime } from "../store/command-time.ts";
import { createStore } from "../store/store.ts";
import type { Store } from "../store/types.ts";
import { catchUp, untilStateIsSound } from "./catch-up.ts";
import { type ClientGate, gateClients } from "./client-gate.ts";
import type { ClientTls } from "./client-tls.ts";
import type { DiskGuard } from "./disk-guard.ts";
import { ETCD_PORT, EtcdPorts } from "./etcd-ports.ts";
import { handOverIfLeading } from "./hand-over.ts";
import type { OwnPod } from "./identity.ts";
import { KEEP_LOG, keepLogOnAllMembers } from "./keep-log.ts";
import type { PeerAuth } from "./peer-auth.ts";
import { progressInterval } from "./progress-interval.ts";
import { releaseFreedMemory } from "./release-memory.ts";
import { mibToBytes, type ServerSettings } from "./settings.ts";
import { beginRestoredHistory } from "./witness.ts";

const BUSY_DIAL = compiledUrl("../http/busy-dial.js", import.meta.url);

export interface MemberOptions {
  readonly self: OwnPod;
  readonly identity: MemberIdentity;
  readonly initialCluster: InitialCluster;
  readonly settings: ServerSettings;
  readonly host: string | undefined;
  readonly tls: TlsFiles | undefined;
  readonly clientTls: ClientTls | undefined;
  /** Undefined for simple tokens. */
  readonly tokens: Tokens | undefined;
  /** Undefined if the members share no secret. */
  readonly peerAuth: PeerAuth | undefined;
  readonly locations: PodLocations;
  readonly discovery: Pick<Discovery, "peers" | "staleMs" | "source">;
  readonly desiredReplicas: DesiredReplicas;
  readonly relativeOrdinalOf: ReconcilerOptions["ordinalOf"];
  readonly disk: DiskGuard;
  readonly witness: Pick<Witness, "whyClosed" | "hasLostData" | "waitsForAllVoters" | "recordId">;
  readonly metrics?: RaftMetrics;
  /** What etcd's port needs to serve HTTP. */
  readonly web: Required<Pick<ServeEtcdOptions, "guard" | "metrics" | "callStats">>;
  /** Called once the files are read. If it rejects, the member does not start. */
  readonly onOpened: (raft: RaftMember) => Promise<void>;
  readonly logger: Logger;
}

export interface WhitewaterMember extends RunningMember, ClusterView, Pick<ClientGate, "whyClosed" | "isStandby"> {
  readonly etcdPort: number;
  /** Whether the leader sees all members active and promoted; undefined if no leader answers. */
  isClusterComplete(): Promise<boolean | undefined>;
  /** If this member leads, hands leadership over; then closes everything. */
  stop(): Promise<void>;
}

/** Without a shared secret, connections are still encrypted, so that nobody can listen in. */
const NO_PROOF: RaftOptions["proof"] = { secrets: () => [], isRequired: () => false };

const JOIN_TIMEOUT_MS = 400;
/** The method's name on the wire, which earlier versions use too. */
const JOIN_REQUEST = "wish";
const IS_CLUSTER_COMPLETE = "is-whole";
/** Maximum time for which connections of etcd's clients are held while this member catches up. */
const CATCH_UP_MS = 60_000;

export async function startMember(options: MemberOptions): Promise<WhitewaterMember> {
  const { settings, clientTls, peerAuth, discovery, desiredReplicas, disk, logger } = options;
  const memory = memoryLimits(processMemory(mibToBytes(settings.memoryLimitMib)));
  const store = createStore(storeOptionsOf(memory));
  let ownPort = settings.etcdPort;
  const raft: RaftMember = await openRaft({
    ...raftOptions(options, store, {
      raft: () => raft,
      reconciler: () => reconciler,
      etcdPort: () => ownPort,
      installer: () => installer,
    }),
    limits: memory.log,
  });
  const reconciler = new Reconciler({
    raft,
    discovery,
    desiredReplicas,
    graceMs: settings.removeAfter,
    maxVoters: settings.maxVoters,
    ordinalOf: options.relativeOrdinalOf,
    // A pod's peers file is never updated, so it lists pods that were scaled away. Trust it only for the founders.
    trustsListing:
      discovery.source === "file" && options.self.inKubernetes
        ? (name) => (options.relativeOrdinalOf(name) ?? 0) < settings.initialClusterSize
        : undefined,
    logger,
    now: () => performance.now(),
  });
  await options.onOpened(raft).catch(async (error: unknown) => {
    await raft.abandon();
    throw error;
  });
  await raft.start();
  const stopped = new AbortController();
  const proposing = withTimes(disk.guarded(raft));
  const missingData = options.witness.whyClosed;
  const kv = createKv({
    raft: proposing,
    store,
    quotaBytes: mibToBytes(settings.quotaMib),
    memory,
    onFull: (reason) => logger.error("raises the alarm NOSPACE: delete keys, compact, then disarm it", { reason }),
    // An expiry raises the revision, with which old disks could reach the witness's record.
    mayExpire: () => missingData() === undefined,
    beforeRestore: (id, signal) => beginRestoredHistory(raft, options.witness, id, signal),
    keptHistoryMs: settings.autoCompactionRetention,
    maxRequestBytes: settings.maxRequestKib * 1024,
  });
  const ungated = createAuth({
    kv,
    store,
    raft: { ...proposing, propose: whileOpen(proposing, store).propose },
    tokens: options.tokens,
    tokenTtlMs: settings.authTokenTtl * 1000,
    bcryptCost: settings.bcryptCost,
    checkMembers: () => checkMembersSupportUsers(raft),
    onWrongPassword: (user, address) => logger.warn("a wrong password", { user, address }),
  });
  const { auth, whyClosed, awaitsBackup, isStandby } = gateClients(ungated, {
    store,
    raft,
    settings,
    missingData,
    isInstalling: (): boolean => installReceiver.isHolding,
    logger,
    signal: stopped.signal,
  });
  const room = () => roomOf(options, store);
  const hasLostData = () => options.witness.hasLostData?.() === true;
  const gate = { whyClosed, hasLostData, awaitsBackup };
  const freeBytes = async () => (await freeBytesOn(settings.dataDir)) - mibToBytes(settings.diskReserveMib);
  const installer = new MemberInstaller({
    raft,
    store,
    restores: kv.restores,
    room,
    freeBytes,
    signal: stopped.signal,
    ...gate,
  });
  const installReceiver = await InstallReceiver.open({
    id: options.self.name,
    dir: join(settings.dataDir, "install"),
    secrets: peerAuth?.proof.secrets ?? (() => []),
    installer,
  });
  const ports = new EtcdPorts(raft);
  const etcd = await serveEtcd({
    kv,
    auth,
    raft,
    host: listenHost(options.host),
    port: settings.etcdPort,
    maxRequestBytes: settings.maxRequestKib * 1024,
    maxWatches: memory.maxWatches,
    limits: { maxKeptBytes: memory.clientBytes },
    progressIntervalMs: progressInterval(settings.watchProgressNotifyInterval),
    clientUrls: ({ id, address }) => [
      `${clientTls ? "https" : "http"}://${hostOf(address)}:${ports.of(id) ?? ownPort}`,
    ],
    ...options.web,
    // After the timeout it serves even without a leader, so that its data can still be backed up.
    ready: catchUp(raft, AbortSignal.timeout(CATCH_UP_MS)).then(() => untilStateIsSound(raft, stopped.signal)),
    onFault: (error) => logger.error("an etcd call failed unexpectedly", { error }),
    isTrusted: trustedNetworks(settings.trustedNetworks),
    clientCertAuth: settings.clientCertAuth,
    ...(clientTls && { tls: clientTls.adapt(readTls(clientTls.files)) }),
  });
  const unfollowTls =
    clientTls && followTls(clientTls.files, logger, (renewed) => etcd.setTls(clientTls.adapt(renewed)));
  ownPort = etcd.port;
  disk.start(raft);
  reconciler.start();
  releaseFreedMemory({ store, raft, logger, signal: stopped.signal });
  peerAuth?.follow(raft);
  return {
    raft,
    kv,
    auth,
    store,
    finalLog: new FinalLogOffer(),
    keepLogAfter: keepLogOnAllMembers(raft),
    room,
    installReceiver,
    damage: () => (raft.integrity.isStateSound ? undefined : raft.integrity.problem()),
    etcdPort: etcd.port,
    whyClosed,
    isStandby,
    missingData,
    replicas: desiredReplicas.replicas,
    hasLeader: () => raft.status().leader !== undefined,
    isClusterComplete: () => askIfClusterComplete(raft, reconciler),
    membershipStatusOf: (id) => membershipStatusOf(raft, id),
    requestJoin: (identity) => forwardJoinRequest(raft, reconciler, identity, logger),
    stop: async () => {
      stopped.abort();
      reconciler.stop();
      disk.stop();
      ports.stop();
      unfollowTls?.();
      await installReceiver.stop();
      await stopServing(etcd, auth, kv, raft);
    },
  };
}

const roomOf = ({ settings, disk }: MemberOptions, store: Store): Room => ({
  present: contentSizeOf(store),
  quotaBytes: mibToBytes(settings.quotaMib),
  memory: processMemory(mibToBytes(settings.memoryLimitMib)),
  diskBytes: Math.min(disk.freeBytes(), Number.MAX_SAFE_INTEGER) - mibToBytes(settings.diskReserveMib),
});

const withTimes = <T extends Pick<Raft, "propose">>(raft: T): T => ({
  ...raft,
  propose: (command, signal) => raft.propose(withTime(command, Date.now()), signal),
});

/** Getters for what peers' requests need. These objects are created later, but before the first request. */
interface PeerRequestTargets {
  readonly raft: () => RaftMember;
  readonly reconciler: () => Reconciler;
  readonly etcdPort: () => number;
  readonly installer: () => MemberInstaller;
}

const raftOptions = (
  options: MemberOptions,
  store: Store,
  { raft, reconciler, etcdPort, installer }: PeerRequestTargets,
): RaftOptions => {
  const { identity, initialCluster, settings, tls, peerAuth, locations, logger } = options;
  // Members that advertise their addresses may be in several namespaces on purpose.
  const ownAddress = settings.advertise === undefined ? identity.address : undefined;
  return {
    id: identity.id,
    clusterId: initialCluster.clusterId,
    dir: raftDir(settings.dataDir),
    stateMachine: store,
    bootstrap: hasMember(initialCluster, identity.id) ? initialCluster.seats : undefined,
    connect: ({ id, host, port }, signal) =>
      dial(memberOf(raft(), id), inOwnNamespace(joinHostPort(host, port), ownAddress), locations, tls, signal),
    busyConnect: { url: BUSY_DIAL.href, data: { tls, ownAddress } },
    onRequest: async (_from, method, payload) => {
      if (isFeatureProbe(method)) return Buffer.from(featureReplies[method]);
      if (method === RESTORE_ROOM) return Buffer.from(JSON.stringify(roomOf(options, store)));
      if (method === PREPARED_RESTORE) return Buffer.from(installer().restore.prepared);
      if (method === CATCH_UP) await raft().readBarrier();
      if (method === ETCD_PORT) return Buffer.from(String(etcdPort()));
      if (method === IS_CLUSTER_COMPLETE) return Buffer.from(reconciler().isClusterComplete() ? "yes" : "no");
      if (method === KEEP_LOG) raft().log.keepAfter(Number(Buffer.from(payload).toString()));
      if (method === JOIN_REQUEST)
        await requestJoinAndWait(reconciler(), parseMemberIdentity(JSON.parse(Buffer.from(payload).toString())));
      return new Uint8Array();
    },
    proof: peerAuth?.proof ?? NO_PROOF,
    tls: settings.membersTls ? undefined : false,
    timing: {
      electionMs: settings.electionMs,
      heartbeatMs: settings.heartbeatMs,
      startWaitMs: Math.max(1, settings.startWait),
    },
    waitsForAllVoters: options.witness.waitsForAllVoters,
    selfRepair: true,
    ignoreDamage: settings.ignoreDamage,
    skipEntries: settings.skipEntries?.match(/[^\s,]+/g) ?? [],
    logger: logSink(logger.child({ part: "raft" })),
    ...(options.metrics && { metrics: options.metrics }),
  };
};

const hostOf = (address: string): string => address.slice(0, address.lastIndexOf(":"));

/** Refuses unless all members support users and roles: a silent one may be old, and log entries can't be undone. */
async function checkMembersSupportUsers(raft: Raft): Promise<void> {
  const outdated = await membersWithoutFeature(raft, "knows-users");
  if (outdated.length === 0) return;
  const reasons = outdated
    .map(({ name, isUnreachable }) => `${name} ${isUnreachable ? "does not answer" : "is older"}`)
    .join(", ");
  throw refuse("users-not-known", {}, reasons);
}

/** Hands leadership over first, so that clients find the next leader while this member still answers. */
async function stopServing(etcd: EtcdServer, auth: Auth, kv: Kv, raft: Raft): Promise<void> {
  await handOverIfLeading(raft);
  await etcd.stop();
  await auth.stop();
  kv.stop();
  await raft.stop();
}

/** A leader of an earlier version answers with nothing, which counts as yes. */
async function askIfClusterComplete(raft: Raft, reconciler: Reconciler): Promise<boolean | undefined> {
  const { role, leader } = raft.status();
  if (role === "leader") return reconciler.isClusterComplete();
  if (leader === undefined) return undefined;
  return raft.request(leader, IS_CLUSTER_COMPLETE, new Uint8Array(), AbortSignal.timeout(1000)).then(
    (answer) => Buffer.from(answer).toString() !== "no",
    () => undefined,
  );
}

/** Passes a join request to the leader, which decides. If it gets lost, the pod repeats it. */
async function forwardJoinRequest(
  raft: Raft,
  reconciler: Reconciler,
  identity: MemberIdentity,
  logger: Logger,
): Promise<void> {
  const { role, leader } = raft.status();
  if (role === "leader") return requestJoinAndWait(reconciler, identity);
  if (leader === undefined) return;
  const signal = AbortSignal.timeout(JOIN_TIMEOUT_MS);
  await raft.request(leader, JOIN_REQUEST, Buffer.from(JSON.stringify(identity)), signal).catch((error: unknown) => {
    logger.debug("a join request could not be passed on", { joiner: identity, error });
  });
}

/** Waits briefly for the reconciler to grant the request, so that the pod learns of it in the same answer. */
async function requestJoinAndWait(reconciler: Reconciler, identity: MemberIdentity): Promise<void> {
  const controller = new AbortController();
  const timeout = delay(JOIN_TIMEOUT_MS, undefined, { signal: controller.signal, ref: false }).catch(() => undefined);
  await Promise.race([reconciler.requestJoin(identity), timeout]);
  controller.abort();
}

const memberOf = (raft: Raft, id: string): Member | undefined =>
  raft.status().members.find((member) => member.id === id);

/** Tries each known address of the pod, the newest first. The one in the log may be outdated if the pod has moved. */
async function dial(
  member: Member | undefined,
  recordedAddress: string,
  locations: PodLocations,
  tls: TlsFiles | undefined,
  signal: AbortSignal,
): ReturnType<typeof dialRaft> {
  const addresses = new Set([...(member ? locations.addressesOf(locations.podOf(member)) : []), recordedAddress]);
  let failure: unknown;
  for (const address of addresses) {
    try {
      return await dialRaft(address, tls, signal);
    } catch (error) {
      failure = error;
    }
    signal.throwIfAborted();
  }
  throw failure;
}
