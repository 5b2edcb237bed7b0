/** One member of the system, as reported by a discovery source. */
export interface Peer {
  /** The pod's name, which stays the same when its address changes; `host:port` if the source knows only an address. */
  readonly id: string;
  /** Host name or address to dial. Resolve a name for every connection, because pods change their addresses. */
  readonly host: string;
  readonly port: number;
  /** Whether the pod is ready, if the source knows. */
  readonly ready?: boolean;
  /** True if the pod has been told to stop. Don't open new connections to it. */
  readonly terminating?: boolean;
  /** The pod's labels, if the source knows them. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The pod's annotations, if it has any and the source knows them. */
  readonly annotations?: Readonly<Record<string, string>>;
}

export type DiscoverySource = "dns" | "api" | "file";

/**
 * Finds the peers of this system, this pod included. If a peer is missing, that is only a hint and does not remove it
 * from the group: the protocol above decides on membership.
 *
 * Invariants: (1) every set is complete and ordered by id; (2) a set equal to the last one is never reported; (3) while
 * the source is away, the last set stays and the search goes on; (4) the loops never reject: failures are logged and
 * retried with back-off.
 */
export interface Discovery extends AsyncIterable<readonly Peer[]> {
  readonly source: DiscoverySource;
  /** The last complete set; empty before the first answer. */
  peers(): readonly Peer[];
  /** Called after every change; returns the cancel function. */
  subscribe(listener: () => void): () => void;
  /** Milliseconds since the source last answered; Infinity if it never did. */
  staleMs(): number;
  /** Ends the search and every iteration. Idempotent. */
  stop(): Promise<void>;
}
