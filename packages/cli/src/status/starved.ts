import { STARVED_SHARE } from "@coracle/base/cpu-pressure";
import type { DataStatus } from "../integrity/status.ts";

/** For `coracle status`. */
export const starvedWarnings = (members: readonly DataStatus[]): string[] =>
  members.flatMap(({ member, cpuWaitShare = 0 }) =>
    cpuWaitShare < STARVED_SHARE
      ? []
      : `${member} is starved of CPU time: it waited for a core ${Math.round(100 * cpuWaitShare)} % of the last 30 s. ` +
        "Raise its CPU request or limit, or move it to a node with free cores.",
  );
