/**
 * How the pods of a StatefulSet become exactly one cluster, and how its membership follows the set from then on. A seat
 * is one member's id, name and address; a roster is a cluster's id and its first seats.
 *
 * Every disk gets an id when it is created, and a member's id is its disk's id. So a lost disk becomes a new member,
 * and a seat that was promised to one disk can never be taken by another. The first cluster is agreed on as in Paxos,
 * but by all of the first N disks instead of a majority. Each one promises, each one accepts the roster, and each
 * writes that down before it answers. A disk that comes later finds the record on some other disk, unless all N were
 * lost together. Once a cluster exists, nobody forms another one: a disk without a seat asks that cluster for one.
 *
 * Invariants:
 * 1. A disk belongs to at most one cluster, forever.
 * 2. A cluster is formed only after every one of the first N disks has accepted its roster, and only by disks that have
 *    promised nothing newer since.
 * 3. A disk that belongs to a cluster makes no more promises, and accepts nothing more.
 * 4. A disk takes a seat only if a member of that cluster has reported the cluster in a round that began after the
 *    disk's own last promise.
 */

/** One member of a cluster. `id` is the id of its disk. */
export interface Seat {
  readonly id: string;
  readonly name: string;
  /** `host:port`. */
  readonly address: string;
}

/** Where a pod can be reached, as it reports itself. */
export interface Whereabouts {
  readonly name: string;
  /** `host:port`, with a host name if the pod has one. */
  readonly address: string;
  /**
   * The same address by IP. It works while DNS does not know the name yet, or still returns an old address. Left out if
   * `address` already contains it.
   */
  readonly at?: string;
}

export interface Roster {
  readonly clusterId: string;
  /** The first members. */
  readonly seats: readonly Seat[];
}

/** Ordered by round, then by the proposer's disk. */
export interface Ballot {
  readonly round: number;
  readonly disk: string;
}

export interface Vote {
  readonly ballot: Ballot;
  readonly roster: Roster;
}

/** Everything about forming a cluster that a disk remembers. */
export interface DiskRecord {
  readonly disk: string;
  readonly promised: Ballot;
  readonly accepted?: Vote;
  /** The cluster that this disk belongs to, with its first roster. */
  readonly cluster?: Roster;
}

export type Ask =
  | { readonly kind: "standing" }
  | { readonly kind: "prepare"; readonly ballot: Ballot }
  | { readonly kind: "accept"; readonly vote: Vote }
  /** Form the cluster: all have accepted it. */
  | { readonly kind: "form"; readonly vote: Vote }
  /** Asks for a seat in the cluster of the receiver, or for a new address for an existing seat. */
  | { readonly kind: "join" };

export interface Question {
  readonly from: Seat;
  /** See `Whereabouts`. */
  readonly at?: string;
  readonly ask: Ask;
}

/**
 * Whether the pod that asks is a member. `removed` (it was one, and never will be again with this id) and `absent` are
 * used only if a majority has just confirmed them.
 */
export type Verdict = "member" | "removed" | "absent" | "unknown";

/** A pod's state, after it has done what was asked. */
export interface Report {
  readonly self: Seat;
  /** See `Whereabouts`. */
  readonly at?: string;
  /** How many pods form the first cluster, according to this pod's settings. */
  readonly size: number;
  readonly promised: Ballot;
  readonly accepted?: Vote;
  readonly cluster?: Roster & { readonly hasLeader: boolean; readonly you: Verdict };
  /** The pods that it knows, for pods whose own list of peers is old. */
  readonly known: readonly Whereabouts[];
}

export const NO_BALLOT: Ballot = { round: 0, disk: "" };

/**
 * Returns the question for this pod. Promises are asked only of the pods that form the first cluster; the others are
 * only asked for their state.
 */
export const askOf = (name: string, call: Ask, first: readonly string[]): Ask =>
  call.kind === "join" || first.includes(name) ? call : { kind: "standing" };

export const compareBallots = (a: Ballot, b: Ballot): number =>
  a.round - b.round || Number(a.disk > b.disk) - Number(a.disk < b.disk);
