/**
 * Enforces NetworkPolicy inside the pod. It is consulted before every connection in either direction, and again for
 * open ones when the policy changes.
 */
import { type Flow, noPolicy, type PolicyTable, permits, resets } from "../policy/decide.ts";
import { followFile } from "./follow-file.ts";

export interface PolicyGuard {
  permits(flow: Flow): boolean;
  /** Whether an open connection is reset. Other forbidden ones stall. */
  resets(flow: Flow): boolean;
  /** False for all addresses while there are no policies. */
  isPod(address: string): boolean;
  /** Calls `listener` whenever the policy has changed. */
  onChange(listener: () => void): void;
}

const permitAll: PolicyGuard = { permits: () => true, resets: () => false, isPod: () => false, onChange: () => {} };

/** Follows the policy file. Without a file, everything is allowed. A pod may always connect to itself. */
export function followPolicy(file: string | undefined, podIp: string, signal?: AbortSignal): PolicyGuard {
  if (!file) return permitAll;
  const table = followFile<PolicyTable>(file, noPolicy, signal);
  return {
    permits: (flow) => flow.peer === podIp || permits(table.current(), podIp, flow),
    resets: (flow) => resets(table.current(), podIp, flow),
    isPod: (address) => table.current().podAddresses?.includes(address) ?? false,
    onChange: table.onChange,
  };
}
