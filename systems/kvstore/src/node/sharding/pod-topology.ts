/**
 * Discovers each shard's members and primary from Kubernetes pods and Leases. The primaries of other shards are known
 * from their pods' labels: a watch on every Lease would send every renewal to every member.
 */
import { inSyncOf, type PeerDirectory } from "@coracle/lease-log";
import type { Discovery, LeaseRecord, Peer } from "@coracle/pod";
import type { Endpoint, ShardGroup, ShardMember, Topology } from "../../shards/topology.ts";
import type { JoinedShard } from "./join.ts";
import { type Annotations, type Layout, layoutIn, minReplicasIn, SHARD_LABEL } from "./layout.ts";
import { parsePodName, shardOf } from "./pod-names.ts";

/** A primary's `role` label. One without slots is `idle`, so that `kvstore-master` sends no plain clients there. */
export const PRIMARY_ROLES = { serving: "master", idle: "idle" } as const;

/** An annotation of a pod: where clients reach it, as HOST:PORT, if not at the pod's own address. */
const ADDRESS_ANNOTATION = "coracle.dev/announce-address";

export interface PodTopologyOptions extends JoinedShard {
  readonly set: string;
  readonly pods: Pick<Discovery, "peers" | "subscribe">;
  readonly clientPort: number;
  readonly busPort: number;
  readonly hostnameOf: (id: string) => string;
}

export class PodTopology implements Topology {
  readonly shard: number;
  readonly #options: PodTopologyOptions;
  readonly #listeners = new Set<() => void>();
  readonly #labelledPrimaries = new Set<string>();
  #layout: Layout | undefined;
  #ownLease: Pick<LeaseRecord, "holder" | "annotations"> | undefined;
  #groups: readonly ShardGroup[] = [];
  #peers: readonly Peer[] = [];
  #minReplicas: number | undefined;
  #lastStateJson = "";

  constructor(options: PodTopologyOptions) {
    this.#options = options;
    this.shard = options.shard;
    this.#layout = options.layout;
    options.pods.subscribe(() => this.#update());
    this.#update();
  }

  /** Undefined while the store has no shards. Once set, it stays set. */
  get layout(): Layout | undefined {
    return this.#layout;
  }

  /** The last number that shard 0's Lease was seen with. */
  get minReplicas(): number | undefined {
    return this.#minReplicas;
  }

  /** The members with which this one replicates. */
  readonly peers: PeerDirectory = { peers: () => this.#peers, subscribe: (listener) => this.subscribe(listener) };

  wanted(): number | undefined {
    return this.#layout?.shards;
  }

  needed(): number {
    const { shards = 1, membersPerShard = Infinity } = this.#layout ?? {};
    return Math.max(shards, Math.ceil((this.#minReplicas ?? 0) / membersPerShard));
  }

  groups(): readonly ShardGroup[] {
    return this.#groups;
  }

  subscribe(listener: () => void): () => void {
    const entry = (): void => listener();
    this.#listeners.add(entry);
    return () => void this.#listeners.delete(entry);
  }

  /** Whether a pod's name belongs to this member's shard. */
  isOwn(id: string): boolean {
    return this.#shardOf(id) === this.shard;
  }

  /** Whether a pod says that it runs in another shard than this member. */
  get seesOtherShards(): boolean {
    return this.#options.pods.peers().some(({ labels }) => Number(labels?.[SHARD_LABEL] ?? this.shard) !== this.shard);
  }

  onOwnLease(record: Pick<LeaseRecord, "holder" | "annotations"> | undefined): void {
    this.#ownLease = record;
    if (this.shard === 0) this.onShardZeroLease(record?.annotations);
    else this.#update();
  }

  onShardZeroLease(annotations: Annotations | undefined): void {
    const leaseLayout = layoutIn(annotations);
    this.#minReplicas = minReplicasIn(annotations) ?? this.#minReplicas;
    // The layout is in shard 0's Lease. Once it is known, only its number of shards may change.
    if (leaseLayout) this.#layout = { ...(this.#layout ?? leaseLayout), shards: leaseLayout.shards };
    this.#update();
  }

  #shardOf(id: string): number | undefined {
    const name = parsePodName(this.#options.set, id);
    if (name) return shardOf(name, this.#layout);
    return this.#layout ? undefined : 0;
  }

  #update(): void {
    const pods = this.#options.pods.peers();
    // A pod that now belongs to another shard stays a peer while it is in sync. It may be the only one with all data.
    const inSync = inSyncOf(this.#ownLease?.annotations)?.members ?? [];
    const peers = pods.filter(({ id }) => this.isOwn(id) || inSync.includes(id));
    const shards = new Set(pods.flatMap(({ id }) => this.#shardOf(id) ?? []));
    const groups = [...shards].sort((a, b) => a - b).map((shard) => this.#groupOf(shard, pods));
    const stateJson = JSON.stringify([this.#layout, groups, peers]);
    if (stateJson === this.#lastStateJson) return;
    [this.#lastStateJson, this.#groups, this.#peers] = [stateJson, groups, peers];
    for (const listener of [...this.#listeners]) listener();
  }

  #groupOf(shard: number, all: readonly Peer[]): ShardGroup {
    const pods = all.filter(({ id }) => this.#shardOf(id) === shard);
    const hasJoined = ({ labels }: Peer): boolean => shard === 0 || labels?.[SHARD_LABEL] === String(shard);
    const members = pods.map((pod) => this.#memberOf(pod, hasJoined(pod)));
    if (shard === this.shard) return { shard, primary: this.#ownLease?.holder, members };
    // A new primary labels itself before it removes its predecessor's label.
    const previousPrimary = this.#groups.find((group) => group.shard === shard)?.primary;
    const labelled = pods.filter((pod) => hasJoined(pod) && isLabelledPrimary(pod)).map(({ id }) => id);
    const newcomer = labelled.find((id) => !this.#labelledPrimaries.has(id));
    for (const { id } of pods) this.#labelledPrimaries.delete(id);
    for (const id of labelled) this.#labelledPrimaries.add(id);
    return { shard, primary: newcomer ?? labelled.find((id) => id === previousPrimary) ?? labelled[0], members };
  }

  #memberOf({ id, host, ready, terminating, annotations }: Peer, hasJoined: boolean): ShardMember {
    const { clientPort, busPort, hostnameOf } = this.#options;
    return {
      id,
      client: announcedIn(annotations) ?? { host, port: clientPort },
      hostname: hostnameOf(id),
      bus: { host, port: busPort },
      isReady: hasJoined && ready === true && terminating !== true,
    };
  }
}

const isLabelledPrimary = ({ labels }: Peer): boolean =>
  labels?.role === PRIMARY_ROLES.serving || labels?.role === PRIMARY_ROLES.idle;

export function announcedIn(annotations: Peer["annotations"]): Endpoint | undefined {
  const [, host, port] = /^([\w.:-]{1,253}):(\d{1,5})$/.exec(annotations?.[ADDRESS_ANNOTATION] ?? "") ?? [];
  return host === undefined ? undefined : { host, port: Number(port) };
}
