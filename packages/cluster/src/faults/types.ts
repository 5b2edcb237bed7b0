/** The types of the functions that inject faults: the components that they can use, and their result. */
import type { ProcessControl } from "../kubelet/types.ts";
import type { AddressPlan } from "../machinery/address-plan.ts";
import type { ApiRegistry } from "../machinery/api-registry.ts";
import type { Clock, Registry } from "../machinery/types.ts";
import type { ApiFaults } from "./api-faults.ts";
import type { DnsFaults } from "./dns-faults.ts";
import type { InProcessFaults } from "./in-process-faults.ts";

/** What a fault affected, and how to undo it. */
export interface ActiveFault {
  readonly affected: readonly string[];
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
}

/** The name and uid of the fault that is being injected. */
export interface FaultRef {
  readonly name: string;
  readonly uid: string;
}
