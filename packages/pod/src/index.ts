/**
 * What every pod needs: who it is, who its peers are, who leads, and how to start, report and stop.
 *
 * ```ts
 * const pod = podIdentity();
 * const logger = createLogger({ fields: { pod: pod.name } });
 * const config = loadConfig({ port: setting.integer({ help: "client port", default: 5555, min: 1, max: 65_535 }) });
 * const kube = await connectKube();
 * const health = await serveHealth();
 * const election = createElection({
 *   access: kubeLease(kube, { name: "example", namespace: pod.namespace }),
 *   identity: pod,
 *   timing: electionTimingFromEnv(),
 *   logger,
 * });
 * const label = keepRoleLabel({ kube, identity: pod, election, leaderValue: "master", logger });
 * const peers = discover({ kube, logger, port: config.port });
 * election.subscribe(({ term }) => logger.info(term ? "leading" : "following", { epoch: term?.epoch }));
 * await runPod({
 *   logger,
 *   health,
 *   phases: [
 *     { name: "health", stop: () => health.stop() },
 *     { name: "peers", stop: () => peers.stop() },
 *     { name: "label", stop: () => label.stop() },
 *     { name: "election", start: () => election.start(), stop: () => election.stop() },
 *   ],
 * });
 * ```
 */

export { createSerialQueue } from "@coracle/base/async";
export {
  clusterDomain,
  type GuardedRequest,
  type RefusedRequest,
  type RequestGuard,
  type RequestGuardOptions,
  requestGuard,
  type SourceCheck,
  trustedNetworks,
} from "@coracle/base/request-guard";
export { type PodClock, systemClock } from "./clock.ts";
export { describeConfig } from "./config/describe.ts";
export { loadConfig } from "./config/load.ts";
export { flagName } from "./config/names.ts";
export { setting } from "./config/settings.ts";
export { TRUSTED_NETWORKS_SETTING } from "./config/trusted-networks.ts";
export type { ConfigOf, ConfigSources, ConfigSpec, Setting } from "./config/types.ts";
export { handToAnnotation, incarnationAnnotation, type KeptSecretOptions, keptSecret, oneByOne } from "./deprecated.ts";
export { type DiscoverOptions, discover } from "./discovery/discover.ts";
export type { SrvResolver } from "./discovery/dns.ts";
export type { Discovery, DiscoverySource, Peer } from "./discovery/types.ts";
export { volumeOwners } from "./discovery/volumes.ts";
export { type KubeLeaseOptions, kubeLease } from "./election/access.ts";
export { createElection } from "./election/election.ts";
export { HAND_TO_ANNOTATION, INCARNATION_ANNOTATION, leaseExists } from "./election/lease.ts";
export { type LeaseObject, memoryLease } from "./election/memory-lease.ts";
export type { ElectionOptions, LeaseAccess } from "./election/options.ts";
export { electionTiming, electionTimingFromEnv } from "./election/timing.ts";
export type {
  Candidacy,
  EarlyRules,
  Election,
  ElectionListener,
  ElectionState,
  ElectionTiming,
  LeaseRecord,
  Term,
} from "./election/types.ts";
export { type EnsureSecretOptions, ensureSecret } from "./ensure-secret.ts";
export { ElectionError, PodError, type PodErrorCode } from "./errors.ts";
export { type CapacityOptions, registerCapacityMetrics, type UsedRatio } from "./health/capacity-metrics.ts";
export { installationLabels } from "./health/installation-labels.ts";
export { registerRpcMetrics } from "./health/rpc-metrics.ts";
export { createHealth, serveHealth } from "./health/server.ts";
export { registerSlowMemberMetric } from "./health/slow-member-metric.ts";
export type { HealthCheck, HealthOptions, HealthReport, HealthServer } from "./health/types.ts";
export { type PodIdentity, podIdentity } from "./identity.ts";
export { monitorIntegrity } from "./integrity/monitor.ts";
export type { IntegrityMonitor, IntegrityOptions, IntegritySource } from "./integrity/types.ts";
export { runPod } from "./lifecycle/run-pod.ts";
export { type ScaledAwayOptions, waitIfScaledAway } from "./lifecycle/scaled-away.ts";
export { serviceLagMs } from "./lifecycle/service-lag.ts";
export type { Phase, PodProcess, PodRuntime, RunPodOptions } from "./lifecycle/types.ts";
export { listenHost } from "./listen-host.ts";
export { createLogger, silentLogger } from "./logging/logger.ts";
export { logSink } from "./logging/sink.ts";
export type { LogFields, Logger, LoggerOptions, LogLevel } from "./logging/types.ts";
export { closeToOthers, privateFolder, setPrivateUmask } from "./private-files.ts";
export { keepRoleLabel, type RoleLabelOptions } from "./role-label.ts";
export { followSharedSecret, type SharedSecret, type SharedSecretOptions } from "./shared-secret.ts";
export { kubeWitness, type WitnessAccess } from "./witness/access.ts";
export { compareWithWitness, type StoreState, type WitnessVerdict } from "./witness/compare.ts";
export type { DiskState } from "./witness/record.ts";
export type { Witness, WitnessedData, WitnessOptions } from "./witness/types.ts";
export { createWitness } from "./witness/witness.ts";
