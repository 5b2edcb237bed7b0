/** The interface through which the Redis Sentinel port learns about the members of its replication group. */
import type { PeerDirectory, ReplicatedLog } from "@coracle/lease-log";

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** The client that asks. Addresses depend on it, since not every client can resolve the cluster's names. */
export interface Caller {
  /** Its IP address. */
  readonly address: string;
  /** The name or address at which it has reached this member, as far as that shows. */
  readonly reachedHost: string;
  /** It has come to the port for clients outside the cluster. */
  readonly isExternal?: boolean;
}

/** The address at which the caller reaches a member's client port or Sentinel port. */
export type Locate = (id: string, port: "client" | "sentinel", caller: Caller) => Address | undefined;

export interface Group {
  /** The name by which clients ask for the primary. */
  readonly masterName: string;
  readonly log: Pick<ReplicatedLog, "status" | "subscribe" | "canRead" | "readBarrier">;
  readonly peers: PeerDirectory;
  readonly locate: Locate;
  /** Clients such as Predis send reads to every replica that is named, so those that refuse reads are not named. */
  readonly replicasAnswerReads: boolean;
  /** Why no single primary has all keys; undefined if one has. */
  refusal(): string | undefined;
  /** Makes the primary hand over to an in-sync replica. Rejects with the reason if it doesn't. */
  switchover(): Promise<void>;
}
