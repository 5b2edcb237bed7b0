/** The sharding facade for kubernetes.ts: finds the pod's shard, and supplies its Lease name, labels and supervisor. */

import { type KubeClient, resources } from "@coracle/kube";
import {
  type Candidacy,
  type Discovery,
  type Election,
  type HealthServer,
  kubeLease,
  type LeaseRecord,
  type Logger,
  type Phase,
  type PodIdentity,
  type RoleLabelOptions,
} from "@coracle/pod";
import { messageOf } from "../../errors.ts";
import { exitingOnSigterm } from "../lifecycle.ts";
import type { Replica } from "../running-replica.ts";
import type { ServerSettings } from "../settings.ts";
import { type JoinedShard, joinShard } from "./join.ts";
import { annotationsOf, layoutIn, leaseOf } from "./layout.ts";
import { registerShardMetrics } from "./metrics.ts";
import { whyDataIsUnshardable } from "./move-blockers.ts";
import { firstOrdinalOf, firstSetOf, parsePodName } from "./pod-names.ts";
import { PodTopology, PRIMARY_ROLES } from "./pod-topology.ts";
import { ShardSupervisor } from "./supervisor.ts";

export interface ShardingOptions {
  readonly kube: KubeClient;
  readonly identity: PodIdentity;
  readonly settings: ServerSettings;
  /** All pods of the store; undefined without replication. */
  readonly pods: Discovery | undefined;
  readonly health: HealthServer;
  readonly logger: Logger;
}

const NO_PODS = { peers: () => [], subscribe: () => () => undefined };
const LABEL_TIMEOUT_MS = 3000;

export class Sharding {
  readonly topology: PodTopology;
  readonly leaseName: string;
  readonly #options: ShardingOptions;
  readonly #set: string;

  /** Resolves once the pod's shard is known and, if there are shards, the other pods too. */
  static async join(options: ShardingOptions): Promise<Sharding> {
    const { kube, identity, settings, pods, health, logger } = options;
    const { name, namespace } = identity;
    const set = firstSetOf(identity.set ?? name, settings.leaseName);
    const podName = parsePodName(set, name) ?? { ordinal: 0 };
    const leaseOfShard = (shard: number) => kubeLease(kube, { name: leaseOf(settings.leaseName, shard), namespace });
    return exitingOnSigterm(async () => {
      const joined = await joinShard({ set, ...podName, settings, leaseOfShard, health, logger });
      health.hold("starting");
      // Wait for the first list of pods.
      if (joined.layout) await pods?.[Symbol.asyncIterator]().next();
      return new Sharding(options, set, joined);
    });
  }

  private constructor(options: ShardingOptions, set: string, { shard, layout }: JoinedShard) {
    const { settings, identity, pods = NO_PODS } = options;
    const { serviceName, clusterDomain, port: clientPort, busPort } = settings;
    const hostnameOf = (id: string): string => `${id}.${serviceName}.${identity.namespace}.svc.${clusterDomain}`;
    this.#options = options;
    this.#set = set;
    this.topology = new PodTopology({ shard, layout, set, pods, clientPort, busPort, hostnameOf });
    this.leaseName = leaseOf(settings.leaseName, shard);
  }

  get firstOrdinal(): number {
    const { shard, layout } = this.topology;
    return layout ? firstOrdinalOf(shard, layout) : 0;
  }

  /** Maps MASTER_ORDINAL to the pod at the same position in this member's shard. */
  readonly inShard = (ordinal: number): number => {
    const { layout } = this.topology;
    return layout ? this.firstOrdinal + (ordinal % layout.membersPerShard) : ordinal;
  };

  /** Why this member may not become the primary now; undefined if it may. */
  abstention(record: LeaseRecord | undefined): string | undefined {
    if (this.topology.layout || layoutIn(record?.annotations) || !this.topology.seesOtherShards) return undefined;
    return "other pods are members of shards, but neither the Lease nor this disk knows of them: set SHARDS, and restart this pod";
  }

  /** Adds the layout to a candidacy for a Lease of shard 0 that lacks it. */
  annotate(record: LeaseRecord | undefined, candidacy: Candidacy): Candidacy {
    const { shard, layout } = this.topology;
    if (shard > 0 || !layout || layoutIn(record?.annotations) || "abstain" in candidacy) return candidacy;
    return { ...candidacy, annotations: { ...candidacy.annotations, ...annotationsOf(layout) } };
  }

  /** Options for the pod's role label. Each shard labels its own primary. */
  labelOptions({ shards }: Pick<Replica, "shards">): Pick<RoleLabelOptions, "leaderValue" | "isInGroup" | "idle"> {
    const { topology } = this;
    const isIdle = (): boolean => topology.shard > 0 && !(shards?.isOn && shards.ownedSlots > 0);
    return {
      leaderValue: PRIMARY_ROLES.serving,
      isInGroup: (pod) => topology.isOwn(pod) || topology.peers.peers().some(({ id }) => id === pod),
      idle: { value: PRIMARY_ROLES.idle, isIdle },
    };
  }

  /** Follows the Leases, and reports on the shards at `/shards` and in the metrics. */
  phase(election: Election, { log, shards, store }: Pick<Replica, "log" | "shards" | "store">): Phase {
    const { kube, identity, settings, health, logger } = this.#options;
    const { name: id, namespace } = identity;
    const { topology } = this;
    const label = (labels: object) =>
      kube.patch(resources.pods, id, { metadata: { labels } }, { namespace, timeoutMs: LABEL_TIMEOUT_MS });
    const member = {
      id,
      set: this.#set,
      settings,
      log,
      shards,
      whyUnshardable: () => whyDataIsUnshardable({ store, log, maySplitStrings: settings.splitStrings }, 0),
    };
    const supervisor = new ShardSupervisor({ ...member, topology, election, label, logger });
    const stopping = new AbortController();
    health.serveJson("/shards", () => supervisor.report());
    registerShardMetrics(health.metrics, topology, () => supervisor.report());
    return {
      name: "shards",
      start: (pod) => {
        election.subscribe(({ observed }) => topology.onOwnLease(observed));
        if (topology.shard > 0) void this.#followFirstLease(stopping.signal);
        supervisor.start((reason) => void pod.stop(reason));
      },
      stop: () => {
        supervisor.stop();
        stopping.abort();
      },
    };
  }

  /** Watches shard 0's Lease, which holds the layout. The watch reconnects by itself. */
  async #followFirstLease(signal: AbortSignal): Promise<void> {
    const { kube, identity, settings, logger } = this.#options;
    const access = kubeLease(kube, { name: settings.leaseName, namespace: identity.namespace });
    try {
      for await (const lease of access.watch?.(signal) ?? [])
        this.topology.onShardZeroLease(lease?.metadata?.annotations);
    } catch (error) {
      if (!signal.aborted) logger.error("the Lease of shard 0 is no longer followed", { reason: messageOf(error) });
    }
  }
}
