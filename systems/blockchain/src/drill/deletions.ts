/** Faults for `coracle drill` that delete pods and their volumes. */
import { type PodFault, replacePods, wipePod } from "@coracle/drill";
import type { FaultStep } from "./scenario.ts";

export const onOneNode =
  (fault: PodFault): FaultStep =>
  async ({ context, node }) => {
    await fault(context, node.pod);
    return undefined;
  };

export const outage: FaultStep = async ({ context, nodes }) => {
  const pods = nodes.map(({ pod }) => pod);
  await replacePods(context, pods, 0);
  return undefined;
};

/** Deletes only the volume with the chain. The wallet's keys exist nowhere else. */
export const wipe = onOneNode(
  async (context, pod) => void (await wipePod(context, pod, (claim) => claim.includes("-data-"))),
);
