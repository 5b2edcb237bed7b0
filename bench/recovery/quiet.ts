import { setTimeout as sleep } from "node:timers/promises";
import { timed } from "../harness/measure.ts";

const WINDOW_MS = 3000;
/** The members' periodic scrubs stay below this. */
const MARGIN_CORES = 0.2;
const MAX_WINDOWS = 400;

export async function coresInUse(readCpu: () => number, windowMs = WINDOW_MS): Promise<number> {
  const { cpuSeconds, seconds } = await timed(() => sleep(windowMs), readCpu);
  return cpuSeconds / seconds;
}

/** Waits for the work that a step has left to the background. */
export async function untilQuiet(readCpu: () => number, idleCores: number): Promise<void> {
  for (let window = 0; window < MAX_WINDOWS; window++)
    if ((await coresInUse(readCpu)) < idleCores + MARGIN_CORES) return;
  throw new RangeError("The processes do not become quiet.");
}
