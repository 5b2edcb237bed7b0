/** Ends pods, and deletes volumes. */
import { type PodFault, replacePods, wipePod } from "@coracle/drill";
import type { Act } from "./scenario.ts";

export const ofOne =
  (fault: PodFault): Act =>
  async ({ site, node }) => {
    await fault(site, node.pod);
    return undefined;
  };

export const outage: Act = async ({ site, nodes }) => {
  const pods = nodes.map(({ pod }) => pod);
  await replacePods(site, pods, 0);
  return undefined;
};

/** Deletes only the volume with the chain. The wallet's keys exist nowhere else. */
export const wipe = ofOne(async (site, pod) => void (await wipePod(site, pod, (claim) => claim.includes("-data-"))));
