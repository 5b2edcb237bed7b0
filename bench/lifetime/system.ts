/** What the driver must know of a system. */
import type { Cluster } from "./cluster.ts";
import type { Moment } from "./journal.ts";
import type { Manifest, Variables } from "./manifests.ts";
import type { Resource } from "./resources.ts";
import type { Law } from "./verdict.ts";

/** The system's users. A method that rejects, as during a failover, is called again. */
export interface Workload {
  /** Adds data until there is this much: megabytes in a store, blocks in a chain. */
  growTo(size: number): Promise<void>;
  /** Writes a little, and leaves the amount of live data as it is. */
  step(): Promise<void>;
  /** Resolves with what is wrong with the data, if anything. */
  check(): Promise<string | undefined>;
  /** Of a chain. */
  height?(): Promise<number>;
  /** If the steps make a chain's blocks: from this height on they make few, so that a long operation adds little. */
  aimAt?(height: number): void;
  /** Of a store: writes something that a restore of an earlier backup must undo. Resolves with a test for it. */
  mark?(): Promise<() => Promise<boolean>>;
}

/** How often a chain makes blocks: as with its manifests, or as in the rest of a run. */
export type Pace = "usual" | "fast";

export interface System {
  readonly name: string;
  readonly namespace: string;
  /** Only a store has one: the megabytes that it holds throughout. A chain is run for a number of blocks. */
  readonly liveMegabytes?: number;
  /** The checkout's manifests, with few members and with settings that make time pass faster. */
  manifests(cluster: Cluster): Promise<Manifest[]> | Manifest[];
  readonly agentSettings: Variables;
  connect(cluster: Cluster): Promise<Workload>;
  /** Of a chain that makes blocks by itself. It may restart pods: it is called only next to a restore, which does too. */
  setPace?(cluster: Cluster, pace: Pace): Promise<void>;
  /** The pause between two steps of the workload. */
  readonly stepMs: number;
  /** The pod that is restarted, killed and given new disks. The others live on, so that nothing hides their leaks. */
  readonly victim: string;
  /** For `coracle replace-disk`. */
  readonly replaceFlags?: readonly string[];
  /** The StatefulSet that grows by a pod and shrinks again. */
  readonly scaled: string;
  /** If each member has a StatefulSet of its own: that one, without pods. It exists only meanwhile. */
  spare?(cluster: Cluster): Manifest[];
  /** If the system has a leader: the pod that leads while the victim does not. */
  readonly leader?: string;
  readonly lease?: { readonly name: string; readonly statefulSet: string };
  /** The program and arguments with which a member at this address is copied, without Kubernetes. */
  ownBackup?(address: string, dir: string): [program: string, ...args: string[]];
  readonly canCompact?: boolean;
  /** Other users for a run with `--size`, and what its page says of them. */
  readonly forSizes?: Pick<System, "connect"> & { readonly note: string };
  /** Where they differ from the usual ones: for all members, or by a member's name. */
  readonly laws: Partial<Record<Resource, Law | ((member: string) => Law)>>;
  /** How long a member would have run with the manifests' settings to get this far. Default: as long as the run. */
  ageSeconds?(moment: Moment, member: string): number;
}
