import type { WireOptions } from "@coracle/wire";
import type { Settings } from "../options.ts";

/** How a member with these settings connects to the others. */
export function wireOptionsOf(settings: Settings): Omit<WireOptions, "handlers"> {
  const { id, clusterId, listen, connect, busyConnect, tls, proof, random, timing, limits, wire } = settings;
  const busy = { everyMs: timing.heartbeatMs, maxMs: timing.maxStallMs, connect: busyConnect };
  return {
    protocol: "raft/1",
    cluster: clusterId,
    id,
    listen: listen !== undefined,
    ...listen,
    connect,
    tls,
    proof,
    busy: connect && !busyConnect ? undefined : busy,
    random,
    flush: "turn",
    limits: { ...wire, maxFrameBytes: wire.maxFrameBytes ?? limits.maxCommandBytes + limits.maxAppendBytes + 65_536 },
  };
}
