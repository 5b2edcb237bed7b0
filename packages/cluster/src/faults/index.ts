/**
 * Faults for code outside the cluster: the kinds with their parameters, and the types of their objects. Quick to load,
 * for the command line. To run a cluster, import the package itself.
 */

export {
  FAULT_API_VERSION,
  type FaultStatus,
  INEFFECTIVE_FAULTS_PATH,
  type IneffectiveFaults,
} from "../machinery/fault-spec/api.ts";
export type { Parameter, Parameters } from "../machinery/fault-spec/parameter.ts";
export { commonParameters, type FaultKind, type FaultSpec, faultKinds } from "../machinery/fault-spec/table.ts";
export type { Fault } from "../machinery/types.ts";
export { faultApiVersion } from "./deprecated.ts";
export { faultTable, findFaultRow } from "./kinds.ts";
export { nodeFaultName } from "./nodes.ts";
