/** Ends pods in different ways. */
import { type PodFault, replacePods, wipePod } from "@coracle/drill";
import type { Members } from "./members.ts";
import type { Act } from "./scenario.ts";

/** The process that replaces the leader under the same name must not continue the old term. */
export const endLeader =
  (fault: PodFault): Act =>
  async ({ site, watch, leader }) => {
    await fault(site, leader.pod);
    await site.waitFor("a new term", async () => ((await watch.members.leader())?.epoch ?? 0) > leader.epoch);
    return undefined;
  };

export const wipe = endLeader(async (site, pod) => void (await wipePod(site, pod)));

/** Deletes these pods at once, without grace. */
export const deleteAll =
  (which: keyof Pick<Members, "all" | "nodes">): Act =>
  async ({ site, watch }) => {
    const pods = watch.members[which].map(({ pod }) => pod);
    await replacePods(site, pods, 0);
    return undefined;
  };
