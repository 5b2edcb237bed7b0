/** The types of the functions that inject faults: the components that they can use, and their result. */
import type { ProcessControl } from "../kubelet/types.ts";
import type { AddressPlan } from "../machinery/address-plan.ts";
import type { ApiRegistry } from "../machinery/api-registry.ts";
import type { PodDamage } from "../machinery/fault-spec/api.ts";
import type { Clock, Registry } from "../machinery/types.ts";
import type { ApiFaults } from "./api-faults.ts";
import type { DnsFaults } from "./dns-faults.ts";
import type { InProcessFaults } from "./in-process-faults.ts";
import type { FaultVolumes } from "./storage/volumes.ts";

/** What a fault affected, and how to undo it. */
export interface ActiveFault {
  readonly affected: readonly string[];
  readonly damage?: readonly PodDamage[];
  /** Resolves if the fault has no effect any more, which ends it. */
  readonly over?: Promise<void>;
  /** Absent if the fault ends immediately, such as a kill. Idempotent. */
  readonly undo?: () => Promise<void> | void;
}

/** The parts of the cluster that faults can use. */
export interface FaultEnvironment {
  readonly registry: Registry & Pick<ApiRegistry, "descriptors">;
  readonly clock: Clock;
  readonly plan: AddressPlan;
  readonly processes: ProcessControl;
  readonly api: ApiFaults;
  readonly dns: DnsFaults;
  readonly live: InProcessFaults;
  readonly volumes: FaultVolumes;
  /** A folder whose files pods can write to. */
  readonly journalDir: string;
}

/** The fault that is being injected. */
export interface FaultRef {
  readonly name: string;
  readonly uid: string;
  /** Aborts when the fault is cleared. `wait` and `arm` then reject. */
  readonly signal: AbortSignal;
  /** Resolves after `timeoutMs`, or as soon as `isDue`. */
  wait(timeoutMs: number, isDue?: () => boolean): Promise<void>;
  /** Like `wait`, in the phase `Armed`, which the user can end early. */
  arm(timeoutMs: number, isDue?: () => boolean): Promise<void>;
}
