/** The node's clock. `setmocktime` can stop it at any time, for tests. */
import { systemClock } from "@coracle/pod";
import type { NetClock } from "../p2p/clock.ts";
import { type SteadyClock, steadyClock } from "./steady-clock.ts";

export interface NodeClock extends SteadyClock {
  /** The clock of the P2P network, whose timeouts follow `setmocktime` too. */
  readonly network: NetClock;
  /** In seconds since 1970. Undefined returns to the real time. */
  setMockTime(seconds: number | undefined): void;
}

export function nodeClock(): NodeClock {
  const steady = steadyClock(systemClock);
  let mockMs: number | undefined;
  const startMs = Date.now() - performance.now();
  return {
    ...steady,
    network: {
      now: () => mockMs ?? startMs + performance.now(),
      wall: () => mockMs ?? steady.wallMs(),
      get isSet() {
        return mockMs !== undefined;
      },
    },
    wallMs: () => mockMs ?? steady.wallMs(),
    setMockTime(seconds) {
      mockMs = seconds === undefined ? undefined : seconds * 1000;
    },
  };
}
