/** A drill's rolling restarts and scaling, and outages of components that block production does not need. */
import { blocksDuring, findWorkload, restartWorkloads, stopWorkload } from "@coracle/drill";
import type { FaultStep } from "./scenario.ts";

const SEQUENCERS = "mojave-sequencer-deployment";

/** Restarts one sequencer after the other, as an upgrade does. */
export const restart: FaultStep = ({ context }) => restartWorkloads(context, [SEQUENCERS]);

/** Adds one sequencer, then removes it. */
export const scale: FaultStep = async ({ context }) => {
  const { replicas, scaleTo, rolledOut } = await findWorkload(context, SEQUENCERS);
  try {
    await scaleTo(replicas + 1);
    await rolledOut(`${replicas + 1} sequencers to be ready`);
    context.log(`${replicas + 1} sequencers are ready`);
  } finally {
    await scaleTo(replicas);
  }
  await rolledOut(`${replicas} sequencers to be left`);
  return undefined;
};

/** Stops a workload. Blocks must continue without it, and its own work waits. */
export const unavailable =
  (name: string): FaultStep =>
  async ({ context, watch }) =>
    blocksDuring(context, watch.history, await stopWorkload(context, name));
