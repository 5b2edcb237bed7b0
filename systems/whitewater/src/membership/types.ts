/**
 * How the pods of a StatefulSet become exactly one cluster, and how its membership follows the set from then on.
 *
 * Every disk gets an id when it is created, and a member's id is its disk's id. So a lost disk becomes a new member,
 * and no disk can take over the membership or the votes of another one. The first cluster is agreed on as in
 * Paxos, but by all of the first N disks instead of a majority. Each one promises, each one accepts the first members,
 * and each writes that down before it answers. A disk that comes later finds the record on some other disk, unless all
 * N were lost together. Once a cluster exists, nobody forms another one: a disk that is no member asks to join it.
 *
 * Invariants:
 * 1. A disk belongs to at most one cluster, forever.
 * 2. A cluster is formed only after every one of the first N disks has accepted its members, and only by disks that
 *    have promised nothing newer since.
 * 3. A disk that belongs to a cluster makes no more promises, and accepts nothing more.
 * 4. A disk joins a cluster only if a member of that cluster has reported the cluster in a round that began after the
 *    disk's own last promise.
 */

/** One member of a cluster. `id` is the id of its disk. */
export interface MemberIdentity {
  readonly id: string;
  readonly name: string;
  /** `host:port`. */
  readonly address: string;
}

/** Where a pod can be reached, as it reports itself. */
export interface PodLocation {
  readonly name: string;
  /** `host:port`, with a host name if the pod has one. */
  readonly address: string;
  /** `address` as IP and port, for while DNS lacks the name or is stale. Omitted if `address` is an IP already. */
  readonly at?: string;
}

export interface InitialCluster {
  readonly clusterId: string;
  /** The first members. The field has this name on the wire and on disk. */
  readonly seats: readonly MemberIdentity[];
}

/** Ordered by round, then by the proposer's disk. */
export interface Ballot {
  readonly round: number;
  readonly disk: string;
}

export interface Vote {
  readonly ballot: Ballot;
  /** The cluster that is proposed. */
  readonly roster: InitialCluster;
}

/** Everything about forming a cluster that a disk remembers. */
export interface BootstrapState {
  readonly disk: string;
  readonly promised: Ballot;
  readonly accepted?: Vote;
  /** The cluster that this disk belongs to, with its first members. */
  readonly cluster?: InitialCluster;
}

export type BootstrapAction =
  /** Asks only for the pod's state. */
  | { readonly kind: "standing" }
  | { readonly kind: "prepare"; readonly ballot: Ballot }
  | { readonly kind: "accept"; readonly vote: Vote }
  /** Form the cluster: all have accepted it. */
  | { readonly kind: "form"; readonly vote: Vote }
  /** Asks to join the receiver's cluster, or to record a member's new address. */
  | { readonly kind: "join" };

export interface BootstrapRequest {
  readonly from: MemberIdentity;
  /** The sender's IP and port, as in `PodLocation`. */
  readonly at?: string;
  readonly ask: BootstrapAction;
}

/**
 * Whether the pod that asks is a member. `removed` (it was one, and never will be again with this id) and `absent` are
 * used only if a majority has just confirmed them.
 */
export type MembershipStatus = "member" | "removed" | "absent" | "unknown";

/** A pod's state, after it has done what was asked. */
export interface PodReport {
  readonly self: MemberIdentity;
  /** This pod's IP and port, as in `PodLocation`. */
  readonly at?: string;
  /** How many pods form the first cluster, according to this pod's settings. */
  readonly size: number;
  readonly promised: Ballot;
  readonly accepted?: Vote;
  /** The cluster that this pod belongs to. `you` is the status in it of the pod that asked. */
  readonly cluster?: InitialCluster & { readonly hasLeader: boolean; readonly you: MembershipStatus };
  /** The pods that it knows, for pods whose own list of peers is old. */
  readonly known: readonly PodLocation[];
}

export const NO_BALLOT: Ballot = { round: 0, disk: "" };

/** The action to send to the pod `name`. Only founders take part in Paxos; the others are asked for their state. */
export const actionFor = (name: string, action: BootstrapAction, founderNames: readonly string[]): BootstrapAction =>
  action.kind === "join" || founderNames.includes(name) ? action : { kind: "standing" };

export const compareBallots = (a: Ballot, b: Ballot): number =>
  a.round - b.round || Number(a.disk > b.disk) - Number(a.disk < b.disk);
