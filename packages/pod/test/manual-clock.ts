import { ManualClock } from "@coracle/testing";

/** Its monotonic time begins at 0, far from its wall time, so that a mix-up of the two shows. */
export const manualClock = (): ManualClock => new ManualClock(0, 1_700_000_000_000);
