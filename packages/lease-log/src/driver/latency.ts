import { LatencyProbes } from "@coracle/base/slow-members";
import type { WireEndpoint } from "@coracle/wire";
import type { Core } from "../core/core.ts";
import type { Settings } from "./settings.ts";

/** The probes that tell the core which members are slow. */
export function latencyProbes(settings: Settings, core: Core, endpoint: WireEndpoint): LatencyProbes {
  const { id, dir, clock, logger, peers, stateMachine } = settings;
  const members = () => peers.peers().map((peer) => peer.id);
  const group = () => ({ members: members(), leader: core.role.primary, lastIndex: core.last });
  const busyWritingMs = () => stateMachine.busyWritingMs ?? 0;
  return new LatencyProbes({ id, dir, clock, logger, endpoint, group, busyWritingMs });
}
