/**
 * `kvstore server` in a pod. A Lease decides which member is the primary, and the pod's labels and readiness follow
 * from that.
 */

import { WITNESS_PATH } from "@coracle/base/integrity";
import { connectKube, type KubeClient, resources } from "@coracle/kube";
import { commitRecorder, guardFirstStart } from "@coracle/lease-log";
import {
  createElection,
  discover,
  electionTiming,
  followSharedSecret,
  keepRoleLabel,
  kubeLease,
  type Logger,
  listenHost,
  podIdentity,
  registerCapacityMetrics,
  runPod,
  type SharedSecret,
  serveHealth,
  volumeOwners,
  waitIfScaledAway,
} from "@coracle/pod";
import { parseSecrets } from "@coracle/wire";
import { runEvery } from "../shared-timers.ts";
import { locateInCluster } from "./addresses.ts";
import { serveCompaction } from "./compaction.ts";
import { startAnewWhenEmptied } from "./ephemeral-data.ts";
import { followExternalAddresses } from "./external-addresses.ts";
import { FirstLoadGate } from "./first-load.ts";
import { liveness, readiness } from "./health.ts";
import { exitingOnSigterm, replicaPhase } from "./lifecycle.ts";
import { registerDesiredMembers, registerMetrics } from "./metrics.ts";
import { PeerAuthRollout } from "./peer-auth.ts";
import { PreferredPrimary } from "./preferred-primary.ts";
import { startReplica } from "./replica.ts";
import type { ReplicaOptions } from "./replica-options.ts";
import { announceRoles } from "./roles.ts";
import type { Replica } from "./running-replica.ts";
import { SecondCopy } from "./second-copy.ts";
import type { ServerSettings } from "./settings.ts";
import { Sharding, type ShardingOptions } from "./sharding/sharding.ts";
import { closeForRestore, restoreGateOf, witnessReport } from "./witness.ts";

/** How soon a member that abstains from the election tries again. At a start, its reasons pass in seconds. */
const START_RETRY_MS = 100;

export async function runInKubernetes(configured: ServerSettings, logger: Logger): Promise<void> {
  const identity = podIdentity();
  const host = listenHost(configured.host);
  const health = await serveHealth({ port: configured.healthPort });
  health.hold("starting");
  registerCapacityMetrics(health.metrics, { prefix: "kvstore", dataDir: configured.dataDir });
  const kube = await connectKube();
  const pods = configured.replicationEnabled ? discover({ kube, logger, port: configured.replicationPort }) : undefined;
  const secret = sharedSecret(configured, kube, identity.namespace, logger);
  const external = externalAddresses(configured, kube, identity.namespace, logger);
  const sharding = await Sharding.join({ kube, identity, settings: configured, pods, health, logger });
  // Each shard elects its primary with a Lease of its own.
  const settings = { ...configured, leaseName: sharding.leaseName };
  const peers = pods && sharding.topology.peers;
  const peerAuth = new PeerAuthRollout({
    id: identity.name,
    set: identity.set ?? identity.name,
    secret,
    election: () => election,
    firstOrdinal: sharding.firstOrdinal,
    peers: () => peers?.peers() ?? [],
    logger,
  });
  const { secondCopy, firstStart, readSize } = safeguardsOf({ kube, identity, settings, logger }, sharding);
  const firstLoad = new FirstLoadGate({ kube, settings: configured, ownLeaseName: settings.leaseName, logger });
  let replica: Replica | undefined;
  const election = createElection({
    access: kubeLease(kube, { name: settings.leaseName, namespace: identity.namespace }),
    identity,
    timing: electionTiming(settings.leaseTtlSeconds * 1000),
    // After a crash, let another member lead only in sync mode: in async mode, only this disk may have all writes.
    predecessor: settings.replicationMode === "sync" ? "release" : "succeed",
    candidacy: (record) => {
      if (!replica) return { abstain: "still starting", retryMs: START_RETRY_MS };
      const reason = abstention(settings, preferred) ?? peerAuth.abstention(record) ?? sharding.abstention(record);
      if (reason !== undefined) return { abstain: reason, retryMs: START_RETRY_MS };
      const own = closeForRestore(record, firstStart(record, replica.log.candidacy(record)));
      const candidacy = secondCopy.annotate(record, own);
      return sharding.annotate(record, peerAuth.annotate(record, firstLoad.annotate(record, candidacy)));
    },
    logger,
  });
  const metrics = registerMetrics(health.metrics);
  // The others would refuse a member that has not read the secret yet.
  await secret.looked();
  const drainMs = (settings.switchoverDrainSeconds ?? 0) * 1000;
  const options: ReplicaOptions = {
    id: identity.name,
    settings,
    host,
    arbiter: election,
    peers,
    topology: sharding.topology,
    proof: peerAuth.proof,
    readSize,
    firstLoad,
    restoreGate: restoreGateOf(election),
    logger,
    clientAddress: addressesOf(settings, identity.namespace),
    locate: locateInCluster(
      addressesOf(settings, identity.namespace),
      settings.sentinelPort ?? 0,
      () => pods?.peers() ?? [{ id: identity.name, host: identity.ip ?? "" }],
    ),
    externalAddress: external?.addressOf,
    drainMs,
    // A new pod has no such label, and a process that stops in order removes it.
    followsCrash: () => pods?.peers().find(({ id }) => id === identity.name)?.labels?.role !== undefined,
    health,
    metrics: metrics.log,
  };
  const started = await exitingOnSigterm(() => startReplica(options));
  replica = started;
  const preferred = new PreferredPrimary({
    id: identity.name,
    set: identity.set ?? identity.name,
    election,
    log: started.log,
    env: { MASTER_ORDINAL: settings.masterOrdinal, MASTER_ORDINAL_FILE: settings.masterOrdinalFile },
    inShard: sharding.inShard,
    logger,
  });
  metrics.observe(started);
  serveCompaction(health, started, logger);
  registerDesiredMembers(health.metrics, settings.replicationEnabled ? readSize : async () => 1);
  health.ready("role", readiness(started, settings.readyLagMs));
  health.live("disk", liveness(settings.dataDir));
  const witness = { name: settings.leaseName, shard: sharding.topology.shard };
  health.serveJson(WITNESS_PATH, () => {
    const { lostData, awaits } = started.log.status();
    return witnessReport({ ...witness, lease: election.observed, dataId: started.log.dataId }, lostData, awaits);
  });
  announceRoles(started.log, logger);
  const label = keepRoleLabel({
    kube,
    identity,
    election,
    ...sharding.labelOptions(started),
    followerValue: "replica",
    handover: { isServing: () => started.server.switchover?.isOn === true, pods: () => pods?.peers() ?? [], drainMs },
    among: process.env.LABEL_SELECTOR,
    logger,
  });
  started.shards?.subscribe(() => label.refresh());
  await runPod({
    logger,
    health,
    drainMs: 0,
    phases: [
      { name: "health", stop: () => health.stop() },
      { name: "peers", stop: () => pods?.stop() },
      { name: "external-addresses", stop: () => external?.stop() },
      { name: "secret", stop: () => secret.stop() },
      { name: "label", stop: () => label.stop() },
      firstLoad.phase(),
      { name: "election", start: () => election.start(), stop: () => election.stop() },
      replicaPhase(started),
      {
        name: "forced-deletion",
        // Only a deletion without grace removes a pod that still runs.
        stop() {
          if (pods?.peers().every(({ id }) => id !== identity.name)) started.server.switchover?.forgoRelay();
        },
      },
      sharding.phase(election, started),
      secondCopy.phase(election),
      commitRecorder(election, started.log, runEvery),
      ...(settings.ephemeralData ? [startAnewWhenEmptied(kube, started.log, settings, logger)] : []),
      { name: "admission", start: () => peerAuth.start(), stop: () => peerAuth.stop() },
      { name: "preferred-primary", start: () => preferred.start(), stop: () => preferred.stop() },
      // A later shard in a shared StatefulSet goes as a whole.
      waitIfScaledAway({
        kube,
        identity,
        logger,
        inSync: () => (sharding.firstOrdinal > 0 ? [] : started.log.status().inSync),
      }),
    ],
  });
}

function safeguardsOf(
  { kube, identity, settings, logger }: Omit<ShardingOptions, "pods" | "health">,
  { topology }: Sharding,
) {
  const { name: id, set = id, namespace } = identity;
  const selector = settings.replicationEnabled ? process.env.LABEL_SELECTOR : undefined;
  const readReplicas = async () => (await kube.get(resources.statefulSets, set, { namespace })).spec?.replicas ?? 0;
  const readSize = async (): Promise<number> => {
    const { layout } = topology;
    if (!layout) return readReplicas();
    // A shard's own StatefulSet can be scaled down like a store without shards. Earlier Roles don't let it be read.
    const replicas = layout.statefulSetPerShard ? await readReplicas().catch(() => undefined) : undefined;
    return Math.min(layout.membersPerShard, replicas ?? layout.membersPerShard);
  };
  const ownersInShard = async () => (await volumeOwners(kube, identity, selector)).filter((pod) => topology.isOwn(pod));
  return {
    readSize,
    secondCopy: new SecondCopy({
      isAutomatic: settings.minInSync === 0 && settings.replicationEnabled,
      readSize,
      logger,
    }),
    firstStart: guardFirstStart({ id, peers: topology.peers, volumeOwners: ownersInShard }),
  };
}

const externalAddresses = (
  { externalServices }: ServerSettings,
  kube: KubeClient,
  namespace: string,
  logger: Logger,
) =>
  externalServices ? followExternalAddresses(kube, logger, { namespace, labelSelector: externalServices }) : undefined;

function sharedSecret(
  { membersSecret: name }: ServerSettings,
  kube: KubeClient,
  namespace: string,
  logger: Logger,
): SharedSecret {
  if (name === undefined)
    return { values: () => [], state: () => "absent", looked: async () => undefined, stop: () => undefined };
  return followSharedSecret({ kube, name, namespace, parse: parseSecrets, logger });
}

/** Without replication only one pod may become the primary. Any other would start with an empty kvstore of its own. */
function abstention(settings: ServerSettings, preferred: PreferredPrimary): string | undefined {
  if (!settings.replicationEnabled && !preferred.isWanted)
    return "REPLICATION_ENABLED is false and MASTER_ORDINAL names another pod";
  return preferred.abstention();
}

const addressesOf =
  ({ serviceName, clusterDomain, port }: ServerSettings, namespace: string) =>
  (id: string): string =>
    `${id}.${serviceName}.${namespace}.svc.${clusterDomain}:${port}`;
