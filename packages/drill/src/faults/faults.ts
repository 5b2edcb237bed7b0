/** The table of all faults that `coracle drill` can inject, by name. */
import { failoverFaults } from "./failovers.ts";
import { heavy } from "./heavy.ts";
import { injectedFaults } from "./injected.ts";
import { objectFaults } from "./objects.ts";
import { partitionFaults } from "./partition.ts";
import { kill, killPod, pause } from "./process.ts";
import { reshard } from "./reshard.ts";
import { sequenceFaults } from "./sequences.ts";
import { snapshot } from "./snapshot.ts";
import { storageFaults } from "./storage.ts";
import { switchover } from "./switchover.ts";
import type { Fault } from "./types.ts";

export const faults = {
  kill,
  "kill-pod": killPod,
  pause,
  heavy,
  reshard,
  ...partitionFaults,
  ...objectFaults,
  ...injectedFaults,
  ...storageFaults,
  ...sequenceFaults,
  ...failoverFaults,
  snapshot,
  switchover,
} satisfies Readonly<Record<string, Fault>>;

export type FaultName = keyof typeof faults;

/** Whether one of these may delete a disk, although its name does not say so. */
export const mayWipe = (names: readonly FaultName[]): boolean => names.some((name) => faults[name].mayWipe);

export const faultNames = Object.keys(faults) as readonly FaultName[];
