/** A drill's pod faults: ending the leader, wiping its disk, and deleting many pods at once. */
import { type PodFault, replacePods, wipePod } from "@coracle/drill";
import type { Members } from "./members.ts";
import type { FaultStep } from "./scenario.ts";

/** The process that replaces the leader under the same name must not continue the old term. */
export const endLeader =
  (fault: PodFault): FaultStep =>
  async ({ context, watch, leader }) => {
    await fault(context, leader.pod);
    await context.waitFor("a new term", async () => ((await watch.members.leader())?.epoch ?? 0) > leader.epoch);
    return undefined;
  };

export const wipe = endLeader(async (context, pod) => void (await wipePod(context, pod)));

/** Deletes these pods at once, without grace. */
export const deleteAll =
  (which: keyof Pick<Members, "all" | "nodes">): FaultStep =>
  async ({ context, watch }) => {
    const pods = watch.members[which].map(({ pod }) => pod);
    await replacePods(context, pods, 0);
    return undefined;
  };
