/** Former names of exports. They keep working. */
import { FAULT_API_VERSION } from "../machinery/fault-spec/api.ts";

/** @deprecated Use `FAULT_API_VERSION`. */
export const faultApiVersion = FAULT_API_VERSION;
