/** Completes the core's status with what only the driver knows. */
import type { LogStatus } from "../types.ts";
import type { Storage } from "./storage.ts";

/** What a member says of itself once its log has failed. */
export const HALTED = { role: "replica", primary: undefined, inSync: [], replicas: [], staleMs: Infinity } as const;

export const withLagBytes = (
  replicas: LogStatus["replicas"],
  storage: Pick<Storage, "bytesAfter">,
): LogStatus["replicas"] =>
  replicas.map((replica) => ({
    ...replica,
    lagBytes: replica.lagEntries === 0 ? 0 : storage.bytesAfter(replica.durableIndex),
  }));
