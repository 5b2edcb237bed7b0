/** Faults for `coracle drill` that delete pods and their volumes. */
import { type PodFault, replacePods, wipePod } from "@coracle/drill";
import { type DrillNode, isAnswer } from "./nodes.ts";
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
export const wipe: FaultStep = async ({ context, nodes, node }) => {
  const others = nodes.filter(({ name }) => name !== node.name);
  // The only unpruned node is spared: a pruned one can fetch the chain from it, but not the other way round.
  const isNeeded = !(await Promise.all(others.map(isUnpruned))).includes(true);
  const { pod } = (isNeeded && others[0]) || node;
  await wipePod(context, pod, (claim) => /^(miner|webserver)-data-/.test(claim));
  return undefined;
};

async function isUnpruned(node: DrillNode): Promise<boolean> {
  const info = await node.call<{ readonly pruneheight?: number }>("getblockchaininfo");
  return isAnswer(info) && !info.pruneheight;
}
