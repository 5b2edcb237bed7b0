/**
 * Faults as objects of the API: `faults.coracle.dev/v1`. They are cluster-scoped, so that none can be overlooked in a
 * namespace.
 */
import type { RunningProgram } from "../kubelet/process/container-programs.ts";
import type { PodRef } from "../kubelet/types.ts";
import type { ApiRegistry } from "../machinery/api-registry.ts";
import type { Clock, MutableMeta, Registry } from "../machinery/types.ts";
import type { AddressPlan } from "../network/types.ts";
import type { ApiFaults } from "./api-faults.ts";
import type { DnsFaults } from "./dns-faults.ts";
import type { FaultSpec } from "./kinds.ts";
import type { LiveFaults } from "./live-faults.ts";

export const faultResource = "faults.faults.coracle.dev";
export const faultApiVersion = "faults.coracle.dev/v1";
/** Is "true" on the NetworkPolicy of a partition that resets open connections. */
export const resetAnnotation = "faults.coracle.dev/reset";

/**
 * `Active`: the fault is in effect. `Over`: it has done its work, or its time is over; it stays listed for another
 * minute. `Failed`: it could not be injected.
 */
export type FaultPhase = "Active" | "Over" | "Failed";

export interface FaultStatus {
  readonly phase: FaultPhase;
  /** What was affected when the fault was injected: pods as `namespace/name`, nodes by name. */
  readonly affected?: readonly string[];
  /** Why it was not injected. With `force`, why it may have no effect. */
  readonly message?: string;
  /** RFC 3339. */
  readonly startTime?: string;
  readonly endTime?: string;
}

export interface Fault {
  apiVersion?: string;
  kind?: string;
  metadata?: MutableMeta;
  spec?: FaultSpec;
  status?: FaultStatus;
}

/** What a fault affected, and how to undo it. */
export interface Injected {
  readonly affected: readonly string[];
  /** Absent if the fault ends immediately, such as a kill. Idempotent. */
  readonly undo?: () => Promise<void> | void;
}

/** The parts of the cluster that faults can use. */
export interface FaultWorld {
  readonly registry: Registry & Pick<ApiRegistry, "descriptors">;
  readonly clock: Clock;
  readonly plan: AddressPlan;
  readonly machines: Machines;
  readonly api: ApiFaults;
  readonly dns: DnsFaults;
  readonly live: LiveFaults;
}

/** The kubelet's functions for faults. They return false if the pod is not running here. */
export interface Machines {
  /** Sends SIGKILL to the programs of one or all containers of the pod. */
  killPod(pod: PodRef, container?: string): boolean;
  /** Sends SIGSTOP to every process of the pod. */
  freezePod(pod: PodRef): boolean;
  /** Sends SIGCONT to every process of the pod. */
  thawPod(pod: PodRef): boolean;
  /** The mounts of all running containers of the pod. */
  mountsOf(pod: PodRef): readonly { readonly hostPath: string; readonly mountPath: string }[];
  /** The programs of all running containers of the pod. `unknown` if this machine does not list processes. */
  programsOf(pod: PodRef): readonly RunningProgram[] | "not-running" | "unknown";
  /** Stops a node with all its processes, like a power failure. */
  stopNode(name: string): Promise<void>;
  startNode(name: string): Promise<void>;
}

/** The name and uid of the fault that is being injected. */
export interface Named {
  readonly name: string;
  readonly uid: string;
}
